/** Reads everything that the observers of one workspace need. */

import type { PersistentWorkspace } from "#api/kinds/persistent-workspace.ts";
import type { Run } from "#api/kinds/run.ts";
import type { Runtime } from "#api/kinds/runtime.ts";
import { isDeleting, keyOf, objectKey } from "#api/meta.ts";
import { sizeOfPod, templateSize } from "#api/runtimes/sizes.ts";
import { savesWorkspaces } from "#api/runtimes/spec.ts";
import { awaitsFirstRun } from "#api/workspaces/binding.ts";
import { hasIsolatedPod } from "#api/workspaces/pod.ts";
import { pendingSave, savesWithoutRuntime } from "#api/workspaces/save.ts";
import { controllerOf, type Informers } from "#controllers/informers.ts";
import { hasPodEnded, isIsolated, reservationOf } from "#controllers/pods.ts";
import { type Pod, pods } from "#kube/builtin.ts";
import { ignoreNotFound } from "#kube/ignore-not-found.ts";
import { persistentWorkspaceStatus, restorePersistentWorkspace } from "#machines/persistent-workspace/machine.ts";
import { parseTime } from "#util/time.ts";
import { lacksDestination } from "./destination.ts";
import { evictionRequestFor } from "./eviction.ts";
import { failedJobBudgetFor, whyNotSaved } from "./failed-jobs.ts";
import { isOfRunningJob, isPending, runtimeKeyOf } from "./jobs.ts";
import { lossOfPod, type ObservedState } from "./observe.ts";
import { saveSupportOf } from "./observe-save.ts";
import { candidatePods, isOfPool, isPodUpToDate, podProblemIn, replicaSetOf } from "./pool-pods.ts";
import type { WorkspaceControllerState as State } from "./state.ts";

/** The observed state, and whether it includes more than the caches contain. */
export interface Gathered extends ObservedState {
  readonly cacheIsStale: boolean;
}

export async function gather(state: State, key: string): Promise<Gathered | undefined> {
  const { informers } = state;
  const workspace = informers.workspaces.get(key);
  if (workspace === undefined) return undefined;

  const { namespace } = workspace.metadata;
  const status = workspace.status ?? persistentWorkspaceStatus(restorePersistentWorkspace(undefined));
  const runtime = informers.runtimes.get(runtimeKeyOf(workspace));
  const runs = informers.runs.byIndex("workspace", key);
  const observed: Gathered = {
    cacheIsStale: false,
    workspace,
    podNamed: (name) => informers.pods.get(objectKey(namespace, name)),

    // Binding
    runtimeExists: runtime !== undefined,
    podProblem: podProblemIn(runtime),
    nominatedPodUIDs: awaitsFirstRun(workspace) ? runs.flatMap((run) => run.status?.nominatedPodUID ?? []) : [],
    ...gatherCandidates(workspace, informers),
    ...(hasIsolatedPod(workspace) && gatherIsolatedPod(state, workspace, runtime, runs)),

    // Use
    activeRuns: runs.length,
    lastCompletion: state.lastUse.of(key, status),
    usageDue: paceUsage(state, workspace, runs.length),

    // Saving and eviction
    saving: gatherSaving(workspace, runtime, informers),
    failedJobBudget: failedJobBudgetFor(workspace, informers),
    whyNotSaved: whyNotSaved(workspace, informers),
    lacksDestination: lacksDestination(workspace, informers),
    evictionRequest: evictionRequestFor(workspace, informers),
  };

  const isFinal = status.phase === "Lost" && pendingSave(status) === undefined;
  if (isFinal || lossOfPod(observed, status) === undefined) return observed;

  // Lost is permanent, so read the Pod from the API server first.
  const live = await ignoreNotFound(state.deps.client.of(pods).get({ namespace, name: status.boundPod ?? "" }));
  return { ...observed, cacheIsStale: true, podNamed: () => live };
}

function gatherCandidates(
  workspace: PersistentWorkspace,
  informers: Informers,
): Pick<ObservedState, "candidates" | "areOutdated"> {
  const needsSharedPod = isPending(workspace) && !hasIsolatedPod(workspace);
  const ready = needsSharedPod ? candidatePods(runtimeKeyOf(workspace), informers) : [];
  // The scheduler has already preferred up-to-date Pods for a first Run, which alone can choose a larger Pod.
  if (awaitsFirstRun(workspace)) return { candidates: ready, areOutdated: ready.length === 0 };

  const ofTemplateSize = ready.filter((pod) => sizeOfPod(pod) === templateSize);
  const upToDate = ofTemplateSize.filter((pod) => isPodUpToDate(pod, informers));
  const areOutdated = upToDate.length === 0;
  return { candidates: areOutdated ? ofTemplateSize : upToDate, areOutdated };
}

function gatherIsolatedPod(
  { informers, hasContainers, rejections }: State,
  workspace: PersistentWorkspace,
  runtime: Runtime | undefined,
  runs: readonly Run[],
): Pick<ObservedState, "isTaken" | "isolatedPod"> {
  const { uid } = workspace.metadata;
  function isTaken(pod: Pod): boolean {
    const set = replicaSetOf(pod, informers);
    return set !== undefined && reservationOf(set) !== uid;
  }

  if (runtime === undefined || !isPending(workspace)) return { isTaken };

  const set = informers.replicaSets
    .byIndex("reservedFor", uid)
    .find((candidate) => controllerOf(candidate).includes(runtime.metadata.uid));
  const pod = informers.pods
    .byIndex("owner", set?.metadata.uid ?? "")
    .find((candidate) => !isDeleting(candidate) && !hasPodEnded(candidate));
  const [firstRunTime] = runs
    .flatMap(({ metadata }) => parseTime(metadata.creationTimestamp) ?? [])
    .toSorted((a, b) => a - b);

  return {
    isolatedPod: {
      workspace,
      runtime,
      hasContainers,
      podProblem: podProblemIn(runtime),
      hasIsolatedPods: informers.replicaSets.byIndex("runtime", keyOf(runtime)).some(isIsolated),
      firstRunTime,
      set,
      pod,
      replicaSetRejection: rejections.get(uid),
    },
  };
}

/** Records whether the workspace is in use, and returns when its number of active Runs may be written. */
function paceUsage({ deps, pace }: State, workspace: PersistentWorkspace, activeRuns: number): number {
  const { uid } = workspace.metadata;
  // Each step counts separately, so a job with short steps causes no write.
  if (activeRuns === 0 && isOfRunningJob(workspace)) pace.forget(uid);

  // The binding is written anyway, so it records the waiting Runs at once.
  return activeRuns === 0 || isPending(workspace) ? 0 : pace.due(uid, deps.clock.now());
}

function gatherSaving(
  { metadata, status }: PersistentWorkspace,
  runtime: Runtime | undefined,
  informers: Informers,
): ObservedState["saving"] {
  const pod = informers.pods.get(objectKey(metadata.namespace, status?.boundPod));
  const template = pod && replicaSetOf(pod, informers)?.spec.template;
  // The Pod's Runtime has been deleted, and another Runtime may have taken its name.
  if (pod && !isOfPool(pod, informers) && savesWithoutRuntime(pod)) return saveSupportOf(undefined, pod, template);
  return runtime && savesWorkspaces(runtime.spec) ? saveSupportOf(runtime.spec, pod, template) : undefined;
}
