/** Reads from the caches what each Pod holds, and what is waiting for a Pod. */

import type { PersistentWorkspace } from "#api/kinds/persistent-workspace.ts";
import type { Run } from "#api/kinds/run.ts";
import type { Runtime } from "#api/kinds/runtime.ts";
import { keyOf, objectKey } from "#api/meta.ts";
import { functions } from "#api/resources.ts";
import { largestOf, type Size, sizeFor, sizeOfPod, templateSize } from "#api/runtimes/sizes.ts";
import { savesWorkspaces, sizingOf } from "#api/runtimes/spec.ts";
import { restoreBytesOf } from "#api/workspaces/disk-space.ts";
import { evictionThresholdOf } from "#api/workspaces/eviction.ts";
import { hasJobEnded } from "#api/workspaces/job-end.ts";
import { hasIsolatedPod } from "#api/workspaces/pod.ts";
import { expectsSave } from "#api/workspaces/save.ts";
import type { Informers } from "#controllers/informers.ts";
import { requestOfJob } from "#controllers/persistent-workspace/destination.ts";
import { isOfFailedJob } from "#controllers/persistent-workspace/failed-jobs.ts";
import { isOfJob, isOfRunningJob } from "#controllers/persistent-workspace/jobs.ts";
import { cordonTimeOf } from "#controllers/pods.ts";
import { workloadOf } from "#controllers/scheduler/workload.ts";
import type { Pod } from "#kube/builtin.ts";
import type { ReconcileTimer } from "#kube/reconcile-time.ts";
import { parseTime } from "#util/time.ts";
import { type Backlog, Backlogs } from "./backlog.ts";
import { concat, fitsInto, type Request } from "./demand.ts";
import type { Start } from "./growth.ts";
import type { ObservedScaling, ScaledPod } from "./observed-scaling.ts";
import { measureWorkspaceDemand } from "./workspace-demand.ts";

/** The work that is waiting for a Runtime. */
export interface Demand {
  /** Has entries only for the sizes that work is waiting for. */
  readonly bySize: ReadonlyMap<Size, Pick<ObservedScaling, "waiting" | "isBinding"> & { readonly count: number }>;
  readonly waitingRuns: number;
  readonly waitingForPods: number;
}

const isSaved = ({ status }: PersistentWorkspace) => status?.save?.archive !== undefined;

const isUnassigned = ({ status }: Run) => status?.assignedPodUID === undefined;

/** The cache omits the mode of a function, but a function is `Ready` as soon as it has started. */
const isTask = ({ spec, status }: Run) =>
  spec.mode?.session === undefined && (status?.phase === "Scheduled" || status?.phase === "Running");

const isReplica = ({ metadata }: Run) =>
  metadata.ownerReferences?.some(({ kind, controller }) => controller && kind === functions.kind) ?? false;

const countRuns = (backlogs: readonly Backlog[]) => backlogs.reduce((sum, { runs }) => sum + runs.size, 0);

export function poolUsage(informers: Informers) {
  const backlogs = new Backlogs();
  /** The number of Pending Runs of each Runtime that has any. */
  const pendingRuns = new Map<string, number>();
  for (const run of informers.runs.values()) runChanged(undefined, run);
  informers.runs.onChange(runChanged);

  function runChanged(old: Run | undefined, next: Run | undefined): void {
    backlogs.runChanged(old, next);
    countPending(old, -1);
    countPending(next, 1);
  }

  function countPending(run: Run | undefined, change: number): void {
    if (run === undefined || (run.status?.phase ?? "Pending") !== "Pending") return;

    const key = objectKey(run.metadata.namespace, run.spec.runtime);
    const count = (pendingRuns.get(key) ?? 0) + change;
    if (count > 0) pendingRuns.set(key, count);
    else pendingRuns.delete(key);
  }

  /** The assigned Runs are read in every pass, but each version of a Run is converted only once. */
  const requests = new WeakMap<Run, Request>();
  function requestOf(run: Run): Request {
    const request = requests.get(run) ?? workloadOf(run, 0);
    requests.set(run, request);
    return request;
  }

  function firstRequestOf(run: Run): Request {
    const request = requestOf(run);
    const restoreBytes = restoreBytesOf(
      informers.workspaces.get(objectKey(run.metadata.namespace, run.spec.workspace?.name)),
    );
    return restoreBytes === 0 ? request : { ...request, diskBytes: (request.diskBytes ?? 0) + restoreBytes };
  }

  const isBound = ({ status }: PersistentWorkspace) => status?.phase === "Bound";
  const isUsed = (workspace: PersistentWorkspace) => informers.runs.byIndex("workspace", keyOf(workspace)).length > 0;
  const isLive = (workspace: PersistentWorkspace) =>
    isBound(workspace) && (!isOfJob(workspace) || !hasJobEnded(workspace) || isUsed(workspace));
  const isEvictable = (workspace: PersistentWorkspace) =>
    evictionThresholdOf(workspace) !== undefined && !isUsed(workspace);
  const hasFiles = (workspace: PersistentWorkspace) => workspace.status?.phase !== "Lost" && !isSaved(workspace);
  const needsSave = (workspace: PersistentWorkspace) =>
    !hasIsolatedPod(workspace) &&
    savesWorkspaces(informers.runtimes.get(objectKey(workspace.metadata.namespace, workspace.spec.runtime))?.spec);

  function startOf(run: Run): Start {
    const { metadata, spec, status } = run;
    const workspace = informers.workspaces.get(objectKey(metadata.namespace, spec.workspace?.name));
    const boundAt = workspace && isOfJob(workspace) ? parseTime(workspace.status?.boundTime) : undefined;
    // The first Run of a job exists before the job has a Pod.
    const isLaterStep = boundAt !== undefined && (parseTime(metadata.creationTimestamp) ?? 0) > boundAt;
    // A step keeps its job's slot between two attempts.
    const lastAttemptStart = status?.attempts?.at(-1)?.startTime;
    return {
      run: status?.phase === "Scheduled" ? undefined : parseTime(status?.startTime ?? lastAttemptStart),
      job: isLaterStep ? boundAt : undefined,
      task: isTask(run) ? metadata.uid : undefined,
    };
  }

  function poolPod(pod: Pod): ScaledPod {
    const key = keyOf(pod);
    const { uid } = pod.metadata;
    const runs = informers.runs.byIndex("pod", key).filter(({ status }) => status?.assignedPodUID === uid);
    const find = (test: (workspace: PersistentWorkspace) => boolean) =>
      informers.workspaces
        .byIndex("pod", key)
        .find((workspace) => workspace.status?.boundPodUID === uid && test(workspace));
    const hasWorkspace = (test: (workspace: PersistentWorkspace) => boolean) => find(test) !== undefined;
    const bookedRuns = () =>
      informers.workspaces
        .byIndex("pod", key)
        .filter((workspace) => isOfRunningJob(workspace) && !isSaved(workspace))
        .flatMap((workspace) => informers.runs.byIndex("workspace", keyOf(workspace)).find(isUnassigned) ?? []);
    return {
      pod,
      activeRuns: runs.length,
      hasTask: runs.some(isTask),
      runs: runs.map(requestOf),
      // These are evaluated only on demand, because thousands of workspaces may be waiting for their TTL.
      get booked() {
        return bookedRuns().map(requestOf);
      },
      get holdsWorkspace() {
        return hasWorkspace(
          (workspace) =>
            isLive(workspace) &&
            !isSaved(workspace) &&
            (isUsed(workspace) || isOfRunningJob(workspace) || needsSave(workspace)),
        );
      },
      get holder() {
        if (runs[0] !== undefined) return `Run ${runs[0].metadata.name}`;

        const workspace = find((candidate) => isLive(candidate) && !isSaved(candidate));
        return workspace && `workspace ${workspace.metadata.name}`;
      },
      get hasLiveWorkspace() {
        // A node can be uncordoned without a drain, so only an eviction takes its saved workspaces.
        return hasWorkspace(
          (workspace) => isLive(workspace) && (!isSaved(workspace) || cordonTimeOf(pod) !== undefined),
        );
      },
      get hasProtectedWorkspace() {
        return hasWorkspace((workspace) => hasFiles(workspace) && !isEvictable(workspace));
      },
      get hasBoundWorkspace() {
        return hasWorkspace((workspace) => hasFiles(workspace) && isBound(workspace));
      },
      get hasFailedJob() {
        return hasWorkspace((workspace) => isBound(workspace) && isOfFailedJob(workspace, informers));
      },
      get isTaken() {
        return (
          sizeOfPod(pod) !== templateSize &&
          hasWorkspace((workspace) => isOfRunningJob(workspace) && !isSaved(workspace))
        );
      },
      get isPinned() {
        return !runs.every(isTask) || hasWorkspace((workspace) => isBound(workspace) && !isOfJob(workspace));
      },
      hasOnlyReplicas: runs.length > 0 && runs.every(isReplica),
      get starts() {
        return [...runs, ...bookedRuns().filter(({ status }) => status?.attempts !== undefined)].map(startOf);
      },
    };
  }

  function measureDemand(runtime: Runtime, time: ReconcileTimer): Demand {
    const sizing = sizingOf(runtime.spec);
    const largest = largestOf(sizing);
    const fits = ({ requests }: Pick<Request, "requests">) => fitsInto(largest, requests);
    const bySize = <T extends Pick<Request, "requests">>(work: readonly T[]) =>
      Map.groupBy(work.filter(fits), ({ requests }) => sizeFor(requests, sizing));

    const { firstRuns, immediate } = measureWorkspaceDemand(informers, runtime, time.now);
    // A job on a cordoned node moves only when there is a Pod for it.
    const staying = informers.workspaces.byIndex("runtime", keyOf(runtime)).filter(expectsSave);
    const moving = bySize(staying.map((workspace) => requestOfJob(workspace, informers)));
    const first = bySize(firstRuns.map(firstRequestOf));
    const backlog = bySize(backlogs.of(runtime, time));

    const demandFor = (size: Size) => ({
      waiting: {
        [Symbol.iterator]: () =>
          concat(
            moving.get(size) ?? [],
            first.get(size) ?? [],
            ...(backlog.get(size) ?? []).map(({ runs }) => runs.values()),
          ),
      },
      count: (first.get(size)?.length ?? 0) + countRuns(backlog.get(size) ?? []),
      isBinding: first.has(size) || (size === templateSize && immediate > 0),
    });
    const sizes = [...moving.keys(), ...first.keys(), ...backlog.keys(), ...(immediate > 0 ? [templateSize] : [])];
    const standalone = countRuns([...backlog.values()].flat());
    return {
      bySize: new Map(sizes.map((size) => [size, demandFor(size)])),
      waitingRuns: pendingRuns.get(keyOf(runtime)) ?? 0,
      waitingForPods: standalone + [...first.values()].flat().length + immediate,
    };
  }

  return { poolPod, measureDemand };
}
