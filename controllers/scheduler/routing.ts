/**
 * Follows the changes of Runs. An active Run is charged to its Pod. A Pending Run is routed to the queue, to the
 * sleeping Runs or to the urgent writes. No Pod is chosen here.
 */
import type { Run, RunStatus } from "#api/kinds/run.ts";
import { objectKey } from "#api/meta.ts";
import { isTerminal } from "#api/runs/spec.ts";
import { downloadBytesOf } from "#api/workspaces/disk-space.ts";
import { jsonEqual } from "#util/json.ts";
import { claimMs } from "./claims.ts";
import type { EngineState } from "./engine-state.ts";
import { bounceDelay } from "./policies/bounced.ts";
import { pendingAction } from "./policies/pending.ts";
import { releaseHold, wakeAfterCharges } from "./wake-ups.ts";
import { type Workload, workloadOf } from "./workload.ts";

export function applyRunChange(state: EngineState, old: Run | undefined, next: Run | undefined): void {
  if (next === undefined || isTerminal(next.status?.phase)) {
    const uid = (next ?? old)?.metadata.uid;
    if (uid !== undefined) removeRun(state, uid);
    return;
  }

  const run = updateWorkload(state, next);
  const { phase = "Pending", assignmentEpoch: epoch = 0, assignedPodUID } = next.status ?? {};
  const isActive = phase !== "Pending";
  wakeAfterCharges(state, state.ledger.observe(run, epoch, isActive ? assignedPodUID : undefined));
  trackClaim(state, next, run, old);

  if (isActive) unqueue(state, run.uid);
  else pauseIfUnassigned(state, next, old);

  // The booking decides how the Run is queued, so it is updated first.
  state.bookings.runChanged(run, next);
  if (!isActive && !state.writing.has(run.uid)) route(state, next, run);
}

/** Re-evaluates a Run from its current state in the cache, unless it has a write in flight. */
export function reviewRun(state: EngineState, uid: string): void {
  if (state.writing.has(uid)) return;

  const run = state.workloads.get(uid);
  const object = run && state.objects.run(run.key);
  if (run === undefined || object?.metadata.uid !== uid) return;

  const now = state.times.monotonic();
  const phase = object.status?.phase ?? "Pending";
  if (phase === "Pending") route(state, object, run);
  else state.claims.retryAt(uid, state.pauses.until(uid, object.metadata.resourceVersion, now) ?? now + claimMs);
}

/** Decides what to do with a Pending Run that has no write in flight. */
function route(state: EngineState, object: Run, run: Workload): void {
  const { pauses, sleeping, times } = state;
  const { uid } = run;
  const now = times.monotonic();

  const pausedUntil = pauses.until(uid, object.metadata.resourceVersion, now);
  if (pausedUntil !== undefined) {
    unqueue(state, uid);
    if (pausedUntil < Number.POSITIVE_INFINITY) sleeping.set(uid, pausedUntil);
    return;
  }

  sleeping.delete(uid);
  const action = pendingAction(object, times.now());
  switch (action.kind) {
    case "leave":
      unqueue(state, uid);
      return;
    case "cancel":
    case "invalid":
      state.urgent.set(uid, { kind: action.kind });
      return;
    case "sleep":
      unqueue(state, uid);
      // Round up to whole milliseconds, so that a rounding remainder does not cause repeated wake-ups.
      sleeping.set(uid, now + Math.ceil(action.until - times.now()));
      return;
    case "place":
      enqueue(state, object, run, now);
  }
}

function enqueue(state: EngineState, object: Run, run: Workload, now: number): void {
  const queued = state.bookings.queued(run);
  if (queued === undefined) {
    unqueue(state, run.uid);
    return;
  }

  const entry = state.queue.add(queued, now);
  state.reports.observe(entry, object.status, now);

  // The Run may use a Pod that is reserved for a later Run, even though the rest of its class was rejected.
  const mayUseHold = state.ledger.holding > 0 && entry.cls?.waiting !== undefined && entry.cls.head() === entry;
  if (mayUseHold) state.queue.reopen(entry);
}

/** Removes a Run from every place in which a Pending Run can wait. */
export function unqueue(state: EngineState, uid: string): void {
  state.sleeping.delete(uid);
  // Undoing an assignment is independent of the queue.
  if (state.urgent.get(uid)?.kind !== "takeBack") state.urgent.delete(uid);

  state.reports.forget(uid);
  if (state.queue.remove(uid) !== undefined) releaseHold(state, uid);
}

function pauseIfUnassigned({ pauses, times }: EngineState, { metadata, status }: Run, old: Run | undefined): void {
  const wasUnassigned = old?.metadata.uid === metadata.uid && old.status?.phase === "Scheduled";
  const delay = wasUnassigned ? bounceDelay(status) : 0;
  if (delay > 0) pauses.pause(metadata.uid, times.monotonic() + delay);
}

/** Tracks an assignment until it is claimed, and records which Pods fail to claim. */
function trackClaim(state: EngineState, object: Run, { uid, namespace }: Workload, old: Run | undefined): void {
  const { claims, ledger, urgent } = state;
  const status: Partial<RunStatus> = object.status ?? {};
  const wasUnclaimed = claims.epochOf(uid) !== undefined;
  claims.observe(uid, status, state.times.monotonic());
  if (!wasUnclaimed || status.phase === "Scheduled") return;

  if (urgent.get(uid)?.kind === "takeBack") urgent.delete(uid);
  if (status.phase === "Running" && status.assignedPodUID !== undefined) {
    ledger.setClaimed(objectKey(namespace, status.assignedPodUID));
  } else if (status.reason === "TakenBack" && old?.status?.assignedPodUID !== undefined) {
    ledger.setUnresponsive(objectKey(namespace, old.status.assignedPodUID), true);
  }
}

function removeRun(state: EngineState, uid: string): void {
  const run = state.workloads.get(uid);
  unqueue(state, uid);
  state.urgent.delete(uid);
  state.workloads.delete(uid);
  state.pauses.forget(uid);
  state.claims.forget(uid);
  if (run !== undefined) state.bookings.runLeft(run);

  wakeAfterCharges(state, state.ledger.forget(uid));
}

/** Returns the Run's workload, which is replaced only if a property that can change has changed. */
function updateWorkload(state: EngineState, object: Run): Workload {
  const { uid, labels = {} } = object.metadata;
  const known = state.workloads.get(uid);
  // A session that has been paused needs disk space for its saved files.
  if (known && (known.diskBytes ?? 0) === downloadBytesOf(object) && jsonEqual(known.labels, labels)) return known;

  const run = workloadOf(object, known?.arrival ?? state.arrivals++);
  state.workloads.set(uid, run);
  return run;
}
