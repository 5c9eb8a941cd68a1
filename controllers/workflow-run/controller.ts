import { agentVersionOf, agentVersions } from "#api/agent-version.ts";
import type { AppliedAction, WorkflowRun, WorkflowRunStatus } from "#api/kinds/workflow-run.ts";
import { withKstatus } from "#api/kstatus.ts";
import { type KubeObject, keyOf } from "#api/meta.ts";
import { batches, persistentWorkspaces, runs, workflowRuns } from "#api/resources.ts";
import { hasEnded } from "#api/workflow-phases.ts";
import { protect } from "#controllers/archive/protection.ts";
import type { ControllerDeps, Informers } from "#controllers/informers.ts";
import { recheckIntervalMs } from "#controllers/stale-cache.ts";
import { gatesWait, recordEvent, workflowEnd } from "#controllers/status-events.ts";
import { type Controller, createController } from "#kube/controller.ts";
import { drive } from "#kube/drive.ts";
import { inSlices } from "#kube/in-slices.ts";
import { type Informer, keysOf } from "#kube/informer.ts";
import { orNothing } from "#kube/or-nothing.ts";
import { after, done, type Outcome, retry } from "#kube/outcome.ts";
import type { ResourceClient } from "#kube/resource.ts";
import { isActive } from "#machines/work/derive.ts";
import { isChildOf } from "#workflows/child-meta.ts";
import { isPlaceholder } from "#workflows/restored-run.ts";
import { createActionInbox } from "./actions/inbox.ts";
import { createEffects, effectsAtOnce } from "./children/effects.ts";
import { isUnasked, lacksTtl } from "./children/follow-ups.ts";
import { namedBatches, namedChildren, namedRuns, namedWorkspaces } from "./children/names.ts";
import { createGroups } from "./concurrency/groups.ts";
import { gatheringMs, isRoutine, isWide } from "./pace.ts";
import { createRightOfWay, type Yielding } from "./right-of-way.ts";
import { advancing, type Effect } from "./run/advance.ts";
import { deprecatedUse } from "./run/deprecated-fields.ts";
import { familyOf, ownerOf, waitsForResume } from "./run/family.ts";
import type { Found, Seen, Source } from "./run/observed-state.ts";
import { createSources } from "./run/source.ts";
import { writeStatus } from "./status/write.ts";

export interface WorkflowSettings {
  /** The TTL that a job's workspace gets when the job ends, in seconds. */
  readonly workspaceTtlSeconds: number;
  /** Whether spec.shutdown, and changes to spec.suspend after the start, are honored. By default they are. */
  readonly deprecatedFields?: "honour" | "ignore";
  readonly hasContainers?: Seen["hasContainers"];
}

/** The in-memory state for a run. Losing it costs only a little time. */
interface Memory {
  /** When child Runs were first seen, by UID. */
  sightings: Map<string, number>;
  /** The children that the API server rejected, by name. */
  readonly refused: Map<string, string>;
  /** When the run became wide, by the monotonic clock. Undefined if it was not wide after the last pass. */
  wideSince?: number | undefined;
}

/** Creates the controller that advances every WorkflowRun through its graph. It is the only writer of WorkflowRun status. */
export function createWorkflowRunController(
  deps: ControllerDeps,
  informers: Informers,
  settings: WorkflowSettings,
): Controller {
  const { client, clock } = deps;
  const runClient = client.of(runs);
  const workspaceClient = client.of(persistentWorkspaces);
  const workflowRunClient = client.of(workflowRuns);
  const sources = createSources(deps, informers);
  const actionInbox = createActionInbox(deps, informers);
  const memories = new Map<string, Memory>();
  const rightOfWay = createRightOfWay(clock);
  const family = familyOf(informers);
  const turnsOf = createGroups(informers, clock, (run) => controller.enqueue(keyOf(run)));
  const effects = createEffects(deps, informers, {
    workspaceTtlSeconds: settings.workspaceTtlSeconds,
    freeze: sources.freeze,
    onRefused: (run, name, message) => memoryOf(run.metadata.uid).refused.set(name, message),
    waitingActions: actionInbox.waiting,
    again: (run) => controller.enqueue(keyOf(run)),
  });
  const resyncKeys = () => keysOf(informers.workflowRuns, ({ status }) => !hasEnded(status?.phase));
  const controller = createController({ name: "workflow-run", reconcile, resyncKeys, workers: 8, ...deps });

  informers.workflowRuns.onChange((old, next) => {
    wakeOwner(next ?? old);
    if (next !== undefined) {
      const isProgress =
        old?.status?.phase === "Running" &&
        next.status?.phase === "Running" &&
        old.metadata.generation === next.metadata.generation;
      controller.enqueue(keyOf(next), { afterMs: isProgress ? gatheringMs : 0 });
      for (const child of family.below(next)) controller.enqueue(keyOf(child));
    } else if (old?.metadata.uid !== undefined) forget(old.metadata.uid);
  });
  informers.runs.onChange((old, next) => wakeOwner(next ?? old, isRoutine(old, next)));
  informers.batches.onChange((old, next) => wakeOwner(next ?? old));
  informers.workspaces.onChange((old, next) => wakeOwner(next ?? old));
  informers.workflowActions.onChange((_, next) => {
    if (next === undefined || (next.status?.phase ?? "Pending") !== "Pending") return;
    controller.enqueue(`${next.metadata.namespace}/${next.spec.workflowRef.name}`);
  });
  informers.runtimes.onChange((old, next) => {
    if (next === undefined || (old && (old.status?.readyReplicas ?? 0) >= (next.status?.readyReplicas ?? 0))) return;
    // Any run in the namespace may be waiting for a new Runtime, or holding back jobs that a new Pod can run.
    for (const run of informers.workflowRuns.values()) {
      if (run.metadata.namespace === next.metadata.namespace && !hasEnded(run.status?.phase)) {
        controller.enqueue(keyOf(run));
      }
    }
  });

  function wakeOwner(child: KubeObject | undefined, canWait = false): void {
    const owner = ownerOf(child);
    if (owner === undefined) return;
    const wide = memories.get(owner.uid)?.wideSince !== undefined;
    // A step of a small run is about to start.
    if (canWait && !wide) rightOfWay.claim();
    const gathers = canWait || wide;
    controller.enqueue(`${child?.metadata.namespace}/${owner.name}`, { afterMs: gathers ? gatheringMs : 0 });
  }

  /** Records whether the run is wide and, if it is, returns the function that makes its requests. */
  function pace(run: WorkflowRun, { jobs = {} }: WorkflowRunStatus, signal: AbortSignal): Yielding | undefined {
    const memory = memoryOf(run.metadata.uid);
    memory.wideSince = isWide(Object.values(jobs).filter(isActive).length)
      ? (memory.wideSince ?? clock.monotonic())
      : undefined;
    if (memory.wideSince === undefined) return undefined;
    const isAwaited = () => actionInbox.waiting(run).length > 0;
    return rightOfWay.yielding({ wideSince: memory.wideSince, signal, isAwaited });
  }

  function forget(uid: string): void {
    actionInbox.forget(uid);
    memories.delete(uid);
    sources.forget(uid);
  }

  function memoryOf(uid: string): Memory {
    let memory = memories.get(uid);
    if (memory === undefined) {
      memory = { sightings: new Map(), refused: new Map() };
      memories.set(uid, memory);
    }
    return memory;
  }

  function reconcile(key: string, signal: AbortSignal): Promise<Outcome> {
    let yielding: Yielding | undefined;
    return drive<Seen, WorkflowRunStatus, Effect | FollowUp | AnswerActions>(
      {
        gather: () => gather(key),
        step: async (seen, time) => {
          const pass = await inSlices(advancing({ ...seen, turns: turnsOf(seen.run, time) }, time), clock);
          const { status, changed, effects: due, answers, applied } = pass;
          yielding = pace(seen.run, status, signal);
          if (due.length > 0 && yielding === undefined) rightOfWay.claim();
          // Actions that changed nothing are not recorded, but still get a result.
          const answer: AnswerActions = {
            type: "answer",
            applied,
            answers: [...(status.appliedActions ?? []), ...(changed ? [] : answers)],
          };
          return { status, changed, effects: [answer, ...due, { type: "followUp", status }] };
        },
        persist: async (seen, status) => {
          const run = await protect(deps, informers, seen.run, status);
          const reported = withKstatus("WorkflowRun", status, clock.now());
          const written = await writeStatus(client, run, reported, {
            plan: seen.source.kind === "plan" && seen.source.compiled.ok ? seen.source.compiled.plan : undefined,
            hasEarlierAgents: () =>
              informers.pods
                .byIndex("namespace", run.metadata.namespace ?? "")
                .some((pod) => agentVersionOf(pod) < agentVersions.jobDetails),
          });
          informers.workflowRuns.noteWrite(written, run.metadata.resourceVersion);
          const end = workflowEnd(run.status, status);
          for (const event of [gatesWait(run.status, status), end]) {
            if (event !== undefined) recordEvent(deps.recorder, workflowRuns, run, event);
          }
          for (const field of deprecatedUse(run.status, status)) warnOfField(deps, run, field);
        },
        run: async (effect, seen) => {
          if (effect.type === "followUp") return effects.follow(seen, effect.status);
          if (effect.type === "answer") {
            for (const { action, name } of effect.applied) {
              const message = `${action} was applied, as requested by WorkflowAction ${name}`;
              recordEvent(deps.recorder, workflowRuns, seen.run, {
                type: "Normal",
                reason: "WorkflowActionApplied",
                message,
              });
            }
            return actionInbox.reportResults(effects.stored(seen), effect.answers, seen.inbox);
          }
          const perform = () => effects.perform(effect, seen);
          const startsStep = effect.type === "createRun" || effect.type === "createWorkspace";
          return startsStep && yielding ? yielding(perform) : perform();
        },
        lanes: {
          laneOf: (effect) =>
            effect.type === "followUp" || effect.type === "answer" ? effect.type : `job ${effect.job}`,
          limit: effectsAtOnce,
        },
        nextWake,
      },
      clock,
      signal,
    );
  }

  async function gather(key: string): Promise<Seen | undefined> {
    const cached = informers.workflowRuns.get(key);
    if (cached === undefined || cached.metadata.deletionTimestamp !== undefined || isPlaceholder(cached))
      return undefined;
    const isBusy = actionInbox.isBusy(cached);
    // An action's result is permanent, even if no write could conflict, so decide on the live object.
    const run = isBusy ? await orNothing(workflowRunClient.get(cached.metadata)) : cached;
    if (run === undefined || run.metadata.uid !== cached.metadata.uid) return undefined;
    const { uid } = run.metadata;
    const ownRuns = informers.runs.byIndex("ownerOfUnfinished", uid);
    const ownWorkspaces = informers.workspaces.byIndex("owner", uid);
    if (hasEnded(run.status?.phase) && !ownRuns.some(isUnasked) && !ownWorkspaces.some(lacksTtl) && !isBusy) {
      forget(uid);
      return undefined;
    }
    const memory = memoryOf(uid);
    const ownChildren = informers.workflowRuns.byIndex("owner", uid);
    const ownBatches = informers.batches.byIndex("owner", uid);
    memory.sightings = new Map(
      [...ownRuns, ...ownChildren, ...ownBatches].map(({ metadata }) => [
        metadata.uid,
        memory.sightings.get(metadata.uid) ?? clock.now(),
      ]),
    );
    const parent = family.parentOf(run);
    const holder = family.holderOf(run);
    const inbox = await actionInbox.read(run);
    const isRetried = inbox.pending.some(({ spec }) => spec.action === "Retry");
    const isOver = hasEnded(run.status?.phase) && !isRetried;
    const source: Source = isOver ? { kind: "over" } : await sources.of(run);
    // A run can have very many finished Runs, and only a Retry needs all of them.
    const neededRuns = isRetried ? informers.runs.byIndex("owner", uid) : ownRuns;
    const seen: Seen = {
      run,
      source,
      honoursDeprecated: settings.deprecatedFields !== "ignore",
      inbox,
      runs: await find(run, neededRuns, namedRuns(run), informers.runs, runClient),
      workspaces: await find(run, ownWorkspaces, namedWorkspaces(run), informers.workspaces, workspaceClient),
      ...(parent !== undefined && { parent, root: family.rootOf(parent) }),
      ...(holder !== undefined && { heldBy: holder.metadata.name }),
      waitingBelow: () => [...family.below(run)].filter(waitsForResume).map(({ metadata }) => metadata.name),
      children: await find(run, ownChildren, namedChildren(run), informers.workflowRuns, workflowRunClient),
      batches: await find(run, ownBatches, namedBatches(run), informers.batches, client.of(batches)),
      relatives: () => family.relativesOf(run),
      runtimeOf: (name) => informers.runtimes.get(`${run.metadata.namespace}/${name}`),
      hasContainers: settings.hasContainers,
      refused: memory.refused,
      sightings: memory.sightings,
    };
    return seen;
  }

  /**
   * Returns the run's children, and the objects that have the names that the stored status expects. A name that is not cached is
   * read from the API server, because the consequences of its absence are irreversible.
   */
  async function find<T extends KubeObject>(
    owner: WorkflowRun,
    own: readonly T[],
    names: readonly string[],
    informer: Informer<T>,
    live: ResourceClient<T>,
  ): Promise<Map<string, Found<T>>> {
    const found = new Map<string, Found<T>>(own.map((object) => [object.metadata.name, { kind: "owned", object }]));
    const { namespace } = owner.metadata;
    await Promise.all(
      names
        .filter((name) => !found.has(name))
        .map(async (name) => {
          const object = informer.get(`${namespace}/${name}`) ?? (await orNothing(live.get({ namespace, name })));
          if (object === undefined) found.set(name, { kind: "absent" });
          else found.set(name, isChildOf(object, owner) ? { kind: "owned", object } : { kind: "foreign" });
        }),
    );
    return found;
  }

  function nextWake(status: WorkflowRunStatus, seen: Seen): Outcome {
    if (status.phase === "Pending" && seen.source.kind === "unfrozen")
      return after(0, "start from the template snapshot");
    // Actions have still been processed, so a run whose templates cannot be read can be stopped.
    if (seen.source.kind === "unavailable") return retry(seen.source.error);
    if (hasEnded(seen.run.status?.phase) && !hasEnded(status.phase)) return after(0, "the next attempt begins");
    if (actionInbox.hasReportedResults(effects.stored(seen)))
      return after(0, "remove the records of completed actions");
    return !hasEnded(status.phase) && isCacheStale(seen) ? after(recheckIntervalMs, "a delayed watch event") : done;
  }

  /** Whether a live read found a child that is missing from the caches. */
  function isCacheStale({ run, runs: ownRuns, workspaces, children, batches: ownBatches }: Seen): boolean {
    const knows = (informer: Informer<KubeObject>, found: Iterable<[string, Found<unknown>]>) =>
      [...found].every(([name, { kind }]) => kind !== "owned" || informer.get(`${run.metadata.namespace}/${name}`));
    return (
      !knows(informers.runs, ownRuns) ||
      !knows(informers.workspaces, workspaces) ||
      !knows(informers.batches, ownBatches ?? []) ||
      !knows(informers.workflowRuns, children)
    );
  }

  return controller;
}

function warnOfField({ recorder, tally }: ControllerDeps, run: WorkflowRun, field: "suspend" | "shutdown"): void {
  tally?.count("deprecated_fields_total", { field: `spec.${field}` });
  const verbs = field === "suspend" ? "Suspend or Resume" : "Stop or Terminate";
  const message = `setting spec.${field} after a WorkflowRun has started is deprecated; create a WorkflowAction with ${verbs} instead`;
  recordEvent(recorder, workflowRuns, run, { type: "Warning", reason: "DeprecatedField", message });
}

interface AnswerActions {
  readonly type: "answer";
  /** The actions that changed the run. */
  readonly applied: readonly AppliedAction[];
  readonly answers: readonly AppliedAction[];
}

interface FollowUp {
  readonly type: "followUp";
  readonly status: WorkflowRunStatus;
}
