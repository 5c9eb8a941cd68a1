import { callerOf } from "#api/artifacts/expiry.ts";
import type { Batch } from "#api/kinds/batch.ts";
import type { PersistentWorkspace } from "#api/kinds/persistent-workspace.ts";
import type { Run } from "#api/kinds/run.ts";
import type { Workflow } from "#api/kinds/workflow.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { isIgnoredAfterRestore } from "#api/kubernetes/restored.ts";
import { labels } from "#api/labels.ts";
import { type KubeObject, objectKey } from "#api/meta.ts";
import {
  actions,
  batches,
  functions,
  persistentWorkspaces,
  runs,
  runtimes,
  sessionSnapshots,
  workflowActions,
  workflowRuns,
  workflows,
} from "#api/resources.ts";
import { isTerminal } from "#api/runs/spec.ts";
import { annotatedGroups, inheritedGroups } from "#api/workflows/concurrency-groups.ts";
import { continuedUid } from "#api/workflows/continuation.ts";
import { hasEnded } from "#api/workflows/phases.ts";
import { originUids } from "#api/workflows/reuse.ts";
import { isTrial } from "#api/workflows/trials.ts";
import { hasJobEnded } from "#api/workspaces/job-end.ts";
import { hasIsolatedPod } from "#api/workspaces/pod.ts";
import { dependsOnStore } from "#api/workspaces/save.ts";
import type { Archive } from "#archive/port.ts";
import { leases, type Pod, pods, type ReplicaSet, replicaSets } from "#kube/builtin.ts";
import { createInformer } from "#kube/informer.ts";
import type { Recorder } from "#kube/recorder.ts";
import type { Client } from "#kube/resource.ts";
import type { Clock, Logger, Random } from "#system/ports.ts";
import { usedBy } from "#workflows/templates/collect-templates.ts";
import type { DeletionTracker } from "./decision-log/deletions.ts";
import { reservationOf } from "./pods.ts";
import type { Tally } from "./tally.ts";

export interface ControllerDeps {
  readonly client: Client;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  /** Records Events for users. Absent if Events are not needed. */
  readonly recorder?: Recorder;
  /** Collects metrics. Absent if metrics are not scraped. */
  readonly tally?: Tally;
  readonly onPass?: (controller: string, ms: number) => void;
  /** Absent if the archive is disabled. */
  readonly archive?: Archive | undefined;
  readonly archiver?: ArchiverState;
  /** Absent if deletions by other clients are not logged. */
  readonly deletions?: DeletionTracker;
}

export interface ArchiverState {
  /** Whether the configured database, or its absence, differs from the archive that the cluster has recorded. */
  isMismatched(): boolean;
  /** Whether the record of an archived run may lack its latest labels and annotations. */
  isUpdating(run: WorkflowRun): boolean;
}

/**
 * The caches that the controllers of one process share. Index values are `namespace/name`, except for owners, which are
 * UIDs.
 */
export type Informers = Readonly<ReturnType<typeof createInformers>>;

/** Returns the UID of the controller owner, as a list of at most one item. */
export const controllerOf = (object: KubeObject): string[] =>
  (object.metadata.ownerReferences ?? []).filter((reference) => reference.controller).map((reference) => reference.uid);

const inNamespace = (object: KubeObject, name: string | undefined): string[] =>
  name === undefined ? [] : [objectKey(object.metadata.namespace, name)];

/** Returns the concurrency groups of a run and its jobs. */
export const groupsOf = (run: WorkflowRun): string[] => [
  ...new Set(run.status?.concurrency?.flatMap(({ group }) => inNamespace(run, group))),
];

/**
 * Returns the IDs of the jobs whose files are only in an artifact store. A successful job no longer needs its files.
 */
export function savedJobsOf(run: WorkflowRun | undefined): string[] {
  const jobs = run?.status?.jobs ?? {};
  return Object.keys(jobs).filter((id) => jobs[id]?.savedFiles !== undefined && jobs[id].phase !== "Succeeded");
}

const groupsUntil = (hasFinished: boolean, object: KubeObject): string[] =>
  hasFinished || object.metadata.deletionTimestamp !== undefined
    ? []
    : inheritedGroups(object.metadata).flatMap((group) => inNamespace(object, group));

/** Returns the concurrency groups in which a child of a WorkflowRun can still execute. */
export const executionGroups = {
  run: (run: Run) => groupsUntil(isTerminal(run.status?.phase), run),
  batch: (batch: Batch) => groupsUntil(hasEnded(batch.status?.phase), batch),
  workflowRun: (run: WorkflowRun) => groupsUntil(hasEnded(run.status?.phase), run),
  workspace: (workspace: PersistentWorkspace) =>
    !hasJobEnded(workspace) &&
    workspace.metadata.ownerReferences?.some(({ kind, controller }) => controller && kind === workflowRuns.kind)
      ? annotatedGroups(workspace.metadata).flatMap((group) => inNamespace(workspace, group))
      : [],
};

function usesOf(workflow: Workflow): string[] {
  const used = usedBy(workflow.spec.jobs);
  const name = (kind: string) => (each: string) => `${kind}/${workflow.metadata.namespace}/${each}`;
  return [...used.workflows.map(name("Workflow")), ...used.actions.map(name("Action"))];
}

/** Creates the caches. They do not list or watch until {@link startInformers} is called. */
export function createInformers(deps: ControllerDeps) {
  const { client } = deps;
  const runtime = (object: KubeObject) => inNamespace(object, object.metadata.labels?.[labels.runtime]);
  const namespace = ({ metadata }: KubeObject) => [metadata.namespace ?? ""];
  const workloadOptions = { ...deps, ignore: isIgnoredAfterRestore };
  const poolOptions = { ...deps, labelSelector: labels.runtime, indexes: { runtime, namespace, owner: controllerOf } };
  return {
    /** The `pod` and `workspace` indexes contain only unfinished Runs, because there can be very many finished Runs. */
    runs: createInformer(client, runs, {
      ...workloadOptions,
      transform: withoutProgram,
      indexes: {
        pod: (run) => (isTerminal(run.status?.phase) ? [] : inNamespace(run, run.status?.assignedPod)),
        workspace: (run) => (isTerminal(run.status?.phase) ? [] : inNamespace(run, run.spec.workspace?.name)),
        userWorkspace: (run) => (callerOf(run) ? [] : inNamespace(run, run.spec.workspace?.name)),
        filledWorkspace: (run) =>
          run.status?.reason === "DiskPressure" ? inNamespace(run, run.spec.workspace?.name) : [],
        awaitsPod: (run) => (awaitsPod(run) ? inNamespace(run, run.spec.runtime) : []),
        owner: controllerOf,
        requestsIn: (run) =>
          run.spec.resources?.requests && run.spec.workspace
            ? controllerOf(run).map((owner) => `${owner}/${run.spec.workspace?.name}`)
            : [],
        executesIn: executionGroups.run,
        ownerOfUnfinished: (run) => (isTerminal(run.status?.phase) ? [] : controllerOf(run)),
      },
    }),
    runtimes: createInformer(client, runtimes, deps),
    functions: createInformer(client, functions, {
      ...deps,
      indexes: {
        uid: ({ metadata }) => [metadata.uid],
        runtime: (owner) => inNamespace(owner, owner.spec.template.spec.runtime),
      },
    }),
    batches: createInformer(client, batches, {
      ...workloadOptions,
      indexes: {
        runtime: (batch) => inNamespace(batch, batch.spec.runtime),
        owner: controllerOf,
        executesIn: executionGroups.batch,
      },
    }),
    workspaces: createInformer(client, persistentWorkspaces, {
      ...workloadOptions,
      indexes: {
        pod: (workspace) => inNamespace(workspace, workspace.status?.boundPod),
        owner: controllerOf,
        runtime: (workspace) => inNamespace(workspace, workspace.spec.runtime),
        savedIn: (workspace) => (dependsOnStore(workspace) ? inNamespace(workspace, workspace.spec.runtime) : []),
        executesIn: executionGroups.workspace,
        needsPod: (workspace) => (needsPod(workspace) ? inNamespace(workspace, workspace.spec.runtime) : []),
      },
    }),
    workflowRuns: createInformer(client, workflowRuns, {
      ...workloadOptions,
      indexes: {
        owner: controllerOf,
        uid: (run) => inNamespace(run, run.metadata.uid),
        workflow: (run) => (isTrial(run) ? [] : inNamespace(run, run.spec.workflowRef?.name)),
        origin: (run) => originUids(run).flatMap((uid) => inNamespace(run, uid)),
        continues: (run) => inNamespace(run, continuedUid(run)),
        group: groupsOf,
        hasSavedJob: (run) => (savedJobsOf(run).length > 0 ? namespace(run) : []),
        waitsForGroup: (run) =>
          run.status?.concurrency?.some(({ phase }) => phase === "Pending") ? namespace(run) : [],
        executesIn: executionGroups.workflowRun,
      },
    }),
    /** The `uses` index prefixes the name with the kind: `Action/namespace/name`. */
    workflows: createInformer(client, workflows, { ...deps, indexes: { uses: usesOf } }),
    workflowActions: createInformer(client, workflowActions, {
      ...workloadOptions,
      indexes: { target: (action) => inNamespace(action, action.spec.workflowRef.name) },
    }),
    actions: createInformer(client, actions, deps),
    sessionSnapshots: createInformer(client, sessionSnapshots, deps),
    /** Agents cannot write to Pods or Runtimes, so each agent reports in a Lease that has the name of its Pod. */
    leases: createInformer(client, leases, { ...deps, labelSelector: labels.runtime }),
    pods: createInformer<Pod, "runtime" | "namespace" | "owner">(client, pods, {
      ...poolOptions,
      transform: withoutContainers,
    }),
    replicaSets: createInformer<ReplicaSet, "runtime" | "namespace" | "owner" | "reservedFor">(client, replicaSets, {
      ...poolOptions,
      indexes: { ...poolOptions.indexes, reservedFor: (set) => [reservationOf(set) ?? []].flat() },
    }),
  };
}

/** Starts all caches and resolves when they have synced. */
export async function startInformers(informers: Informers, signal: AbortSignal): Promise<void> {
  for (const informer of Object.values(informers)) informer.start(signal);
  await Promise.all(Object.values(informers).map((informer) => informer.whenSynced(signal)));
}

/** Whether the Run needs an isolated Pod and does not have one yet. */
export const awaitsPod = ({ spec, status }: Run): boolean =>
  spec.isolation === "Pod" && (status?.phase ?? "Pending") === "Pending";

/** Whether the workspace has an isolated Pod that it still needs, or is waiting for one. */
const needsPod = (workspace: PersistentWorkspace): boolean =>
  hasIsolatedPod(workspace) &&
  workspace.metadata.deletionTimestamp === undefined &&
  ["Pending", "Bound"].includes(workspace.status?.phase ?? "Pending");

/**
 * Whether the Run is waiting for a slot on any shared Pod. A Run that has a workspace can use only the workspace's Pod.
 */
export const awaitsSlot = ({ spec, status }: Run): boolean =>
  spec.isolation !== "Pod" && spec.workspace === undefined && (status?.phase ?? "Pending") === "Pending";

/** The containers and volumes are the bulk of a Pod, and controllers read only the image of the runtime container. */
function withoutContainers(pod: Pod): Pod {
  const { initContainers: _initContainers, volumes: _volumes, ...spec } = pod.spec;
  const containers = spec.containers.slice(0, 1).map(({ name, image }) => ({ name, ...(image && { image }) }));
  return { ...pod, spec: { ...spec, containers } };
}

/**
 * Script, arguments and environment are the bulk of a Run. Controllers read only the arguments of an exec, and which
 * ConfigMap values a step needs.
 */
function withoutProgram(run: Run): Run {
  const { source: _source, mode, env: variables = [], ...rest } = run.spec;
  const env = variables.filter(({ valueFrom }) => valueFrom?.configMapKeyRef !== undefined);
  const spec = { ...rest, ...(env.length > 0 && { env }) };
  const needsMode =
    mode?.session !== undefined || mode?.function !== undefined || run.metadata.labels?.[labels.exec] !== undefined;
  return { ...run, spec: mode !== undefined && needsMode ? { ...spec, mode } : spec };
}
