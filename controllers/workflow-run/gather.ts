/** The first stage of a reconcile reads everything that the decisions about one WorkflowRun need. */

import { reopensRun } from "#api/kinds/workflow-action.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { type KubeObject, keyOf, objectKey } from "#api/meta.ts";
import { batches, persistentWorkspaces, runs, workflowRuns } from "#api/resources.ts";
import { continuationOf, hasEndedWithoutSuccess } from "#api/workflows/continuation.ts";
import { hasEnded } from "#api/workflows/phases.ts";
import { awaitsJobEnd } from "#api/workspaces/job-end.ts";
import { dependsOnStore } from "#api/workspaces/save.ts";
import { type Informers, savedJobsOf } from "#controllers/informers.ts";
import { isDraining } from "#controllers/pods.ts";
import { ignoreNotFound } from "#kube/ignore-not-found.ts";
import type { EarlierWork } from "#workflows/actions/attempt.ts";
import { readChangedTemplates, readRevision } from "#workflows/actions/changed-templates.ts";
import { isChildOf } from "#workflows/children/meta.ts";
import { retryByCaller, waitsForResume } from "#workflows/runs/calls.ts";
import { isPlaceholder } from "#workflows/runs/restored-run.ts";
import { needsTermination } from "./children/follow-ups.ts";
import { findChildren } from "./children/lookup.ts";
import { namedBatches, namedChildren, namedRuns, namedWorkspaces } from "./children/names.ts";
import { inheritMetadata, withEarlierRun } from "./reuse/read-earlier.ts";
import type { Graph, ObservedState } from "./run/context.ts";
import { type ControllerState, forget, recall } from "./state.ts";

/** Returns undefined if the run does not exist, or has nothing left to do. */
export async function gather(state: ControllerState, key: string): Promise<ObservedState | undefined> {
  const { deps, informers, settings, family, actionInbox } = state;
  const { client, clock } = deps;

  // 1. Read the run.
  const cached = informers.workflowRuns.get(key);
  if (cached === undefined || cached.metadata.deletionTimestamp !== undefined || isPlaceholder(cached))
    return undefined;

  // A stale cache could lack the record of an action, or name a run that has been deleted. After a failed write, only
  // a response shows that the outage has ended.
  const hasActions = actionInbox.isBusy(cached);
  const needsLiveRead = hasActions || state.memories.get(cached.metadata.uid)?.outages?.isCutOff === true;
  const run = needsLiveRead ? await ignoreNotFound(client.of(workflowRuns).get(cached.metadata)) : cached;
  if (run === undefined || run.metadata.uid !== cached.metadata.uid) return undefined;

  // 2. Leave a finished run alone, unless an action, its caller or a child still needs it.
  const own = cachedChildren(informers, run);
  const parent = family.parentOf(run);
  const isContinued = retryByCaller(parent, run) !== undefined;
  const isFinished = hasEnded(run.status?.phase);
  if (isFinished && !hasActions && !isContinued && !needsFollowUps(run, own)) {
    forget(state, run.metadata.uid);
    return undefined;
  }

  const memory = rememberChildren(state, run, own);
  const holder = family.holderOf(run);

  // 3. Read the pending WorkflowActions, and the graph. A finished run needs its graph only for another attempt.
  const inbox = await actionInbox.read(run);
  const isRetried = isContinued || inbox.pending.some(({ spec }) => reopensRun(spec.action));
  const loaded: Graph = isFinished && !isRetried ? { kind: "ended" } : await state.graphs.load(run);
  const { graph, earlier } = await withEarlierRun(deps, informers, run, loaded);

  const mayReopen = isRetried && parent === undefined && isFinished && graph.kind === "plan";
  const changedTemplates = mayReopen ? await readChangedTemplates(client, run, await readRevision(client, run)) : [];

  // 4. Find the children that the status names. A run can have very many finished Runs, which only a Retry needs.
  const neededRuns = isRetried ? informers.runs.byIndex("owner", run.metadata.uid) : own.unfinishedRuns;
  return {
    run: await inheritMetadata(deps, informers, run, earlier),
    graph,
    ...(earlier && { earlier }),
    inbox,
    runs: await findChildren(run, neededRuns, namedRuns(run), informers.runs, client.of(runs)),
    workspaces: await findChildren(
      run,
      own.workspaces,
      namedWorkspaces(run, clock.now()),
      informers.workspaces,
      client.of(persistentWorkspaces),
    ),
    ...(parent !== undefined && { parent, root: family.rootOf(parent) }),
    ...(holder !== undefined && { heldBy: holder.metadata.name }),
    children: await findChildren(run, own.calls, namedChildren(run), informers.workflowRuns, client.of(workflowRuns)),
    batches: await findChildren(run, own.batches, namedBatches(run), informers.batches, client.of(batches)),
    ...(isRetried && { earlierWork: { ...findEarlierWork(state, run), changedTemplates } }),
    ...cacheLookups(state, run),
    hasContainers: settings.hasContainers,
    rejections: memory.rejections,
    firstSeenTimes: memory.firstSeenTimes,
  };
}

type CachedChildren = ReturnType<typeof cachedChildren>;

function cachedChildren(informers: Informers, { metadata: { uid } }: WorkflowRun) {
  return {
    unfinishedRuns: informers.runs.byIndex("ownerOfUnfinished", uid),
    workspaces: informers.workspaces.byIndex("owner", uid),
    calls: informers.workflowRuns.byIndex("owner", uid),
    batches: informers.batches.byIndex("owner", uid),
  };
}

/** Whether a finished run still has a Run to cancel, a workspace without a TTL, or saved files to manage. */
function needsFollowUps(run: WorkflowRun, { unfinishedRuns, workspaces }: CachedChildren): boolean {
  if (unfinishedRuns.some(needsTermination) || workspaces.some(awaitsJobEnd)) return true;
  return workspaces.some(dependsOnStore) || savedJobsOf(run).length > 0;
}

/** Counts the jobs that have a Pod, and records when each child was first seen. */
function rememberChildren(state: ControllerState, run: WorkflowRun, own: CachedChildren) {
  const memory = recall(state, run);
  const placed = own.workspaces.filter((workspace) => awaitsJobEnd(workspace) && workspace.status?.phase === "Bound");
  memory.placedJobs = placed.length;

  const firstSeen = ({ metadata: { uid } }: KubeObject) =>
    [uid, memory.firstSeenTimes.get(uid) ?? state.deps.clock.now()] as const;
  memory.firstSeenTimes = new Map([...own.unfinishedRuns, ...own.calls, ...own.batches].map(firstSeen));
  return memory;
}

function findEarlierWork({ informers, family }: ControllerState, run: WorkflowRun): EarlierWork {
  const calledRuns = family.calledBy(run);
  const uids = [run, ...calledRuns].map(({ metadata }) => metadata.uid);
  const jobWorkspaces = uids.flatMap((uid) => informers.workspaces.byIndex("owner", uid));
  const runsAfter = (uid: string) =>
    informers.workflowRuns.byIndex("continues", objectKey(run.metadata.namespace, uid));
  return {
    calledRuns,
    batches: uids.flatMap((uid) => informers.batches.byIndex("owner", uid)),
    jobWorkspaces,
    workspaceRuns: jobWorkspaces.flatMap((workspace) => informers.runs.byIndex("workspace", keyOf(workspace))),
    continuation: hasEndedWithoutSuccess(run) ? continuationOf(run, runsAfter) : undefined,
  };
}

/** Few reconciles need these facts, so the observers read them from the caches on demand. */
function cacheLookups({ informers, family }: ControllerState, run: WorkflowRun) {
  const { namespace, uid } = run.metadata;
  return {
    waitingBelow: () => [...family.below(run)].filter(waitsForResume).map(({ metadata }) => metadata.name),
    relatives: () => family.relativesOf(run),
    findRun: (name) => informers.runs.get(objectKey(namespace, name)),
    cachedRun(name) {
      const found = informers.runs.get(objectKey(namespace, name));
      return found && isChildOf(found, run) ? found : undefined;
    },
    runtimes: () => [...informers.runtimes.values()].filter(({ metadata }) => metadata.namespace === namespace),
    runtimeOf: (name) => informers.runtimes.get(objectKey(namespace, name)),
    earlierRequests: (workspace) =>
      informers.runs.byIndex("requestsIn", `${uid}/${workspace}`)[0]?.spec.resources?.requests,
    userRunsIn: (workspace) => informers.runs.byIndex("userWorkspace", objectKey(namespace, workspace)),
    isPodDraining(name) {
      const pod = informers.pods.get(objectKey(namespace, name));
      return pod !== undefined && isDraining(pod);
    },
  } satisfies Partial<ObservedState>;
}
