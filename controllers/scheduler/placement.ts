/**
 * Acts on the decision for the first Run of a class. `decide.ts` chooses the Pod. This file takes the Pod's capacity, or
 * blocks the class until an event can help it.
 */
import { type Decision, decide, lacksOnlyCapacity } from "./decide.ts";
import type { EngineState } from "./engine-state.ts";
import type { Waiting } from "./explain.ts";
import type { PendingWrite } from "./pending-write.ts";
import { canUse, type PodState } from "./pod-state.ts";
import { unqueue } from "./routing.ts";
import { classKey, type Entry, type RunClass } from "./run-class.ts";
import { releaseHold, wakeAfterCharges } from "./wake-ups.ts";
import type { Workload } from "./workload.ts";

/** How many Runs may overtake a Run that needs more capacity before a Pod is reserved for it. */
export const maxOvertaken = 16;

/** Returns the write that gives the Run a Pod, or undefined if the Run must wait. */
export function tryToPlace(state: EngineState, entry: Entry): PendingWrite | undefined {
  const { run, cls } = entry;
  if (cls === undefined) return undefined;

  // A class that was woken by free capacity tries only the Pods that have freed it.
  const hintedPods = cls.hints.size > 0 ? usablePods(state, cls.hints, run) : undefined;
  if (hintedPods?.length === 0) {
    state.queue.dropHints(entry); // another Run has taken the capacity in the meantime
    return undefined;
  }

  const decision = decideAndCount(state, run, hintedPods);
  switch (decision.kind) {
    case "place":
      return takeCapacity(state, entry, decision.pod);
    case "wait":
      blockClass(state, entry, decision);
      return undefined;
    case "rejected":
      if (!decision.byLabels || !separateFromClass(state, entry)) state.queue.dropHints(entry);
      return undefined;
  }
}

/** Returns the given Pods that have capacity for the Run. */
function usablePods({ ledger }: EngineState, podKeys: Iterable<string>, run: Workload): PodState[] {
  const pods: PodState[] = [];
  for (const key of podKeys) {
    const pod = ledger.podState(key);
    if (pod !== undefined && canUse(pod, run)) pods.push(pod);
  }

  return pods;
}

function decideAndCount(state: EngineState, run: Workload, hintedPods: readonly PodState[] | undefined): Decision {
  const { counters, times } = state;
  const startedAt = times.monotonic();
  const decision = decide(run, state.view, state.plugins, hintedPods);
  const durationMs = times.monotonic() - startedAt;

  counters.decisionMs += durationMs;
  if (durationMs > counters.slowestDecisionMs) counters.slowestDecisionMs = durationMs;
  if (decision.kind === "place") counters.placed++;
  else counters.waited++;
  return decision;
}

/** Counts the capacity as used from now on, and returns the write that records the choice. */
function takeCapacity(state: EngineState, entry: Entry, { view, key }: PodState): PendingWrite | undefined {
  const run = state.workloads.get(entry.run.uid);
  const object = state.objects.run(entry.run.key);
  if (view === undefined || run === undefined || object?.metadata.uid !== run.uid) {
    unqueue(state, entry.run.uid); // it was deleted, and its event has yet to arrive
    return undefined;
  }

  const { bookingRole } = entry.run;
  state.writing.add(run.uid);
  // A Run that uses its own booking overtakes no other Run, and has already had its turn.
  if (bookingRole !== "booked") state.queue.notePlaced(entry, key, maxOvertaken);
  unqueue(state, run.uid);

  // The first Run of a workspace only nominates the Pod. It is assigned after the workspace is bound.
  if (bookingRole === "first") {
    state.bookings.assume(run, view.uid);
    return { run, intent: { kind: "nominate", podUID: view.uid } };
  }

  const epoch = (object.status?.assignmentEpoch ?? 0) + 1;
  wakeAfterCharges(state, state.ledger.assume(run, key, epoch));
  state.bookings.runChanged(run, object);
  return { run, intent: { kind: "assign", pod: view.name, podUID: view.uid } };
}

function blockClass(state: EngineState, entry: Entry, waiting: Waiting): void {
  const { ledger } = state;
  const { run, cls } = entry;
  if (cls === undefined) return;
  if (waiting.byLabels && separateFromClass(state, entry)) return;

  state.queue.block(entry, waiting);
  state.reports.blocked(cls, waiting, state.times.monotonic());
  releaseUselessHolds(state, cls);

  // Smaller Runs would keep overtaking a starved Run, so a Pod is reserved for it.
  if (!entry.starved || waiting.neverFits) return;
  if (ledger.heldBy(run.uid) === undefined && waiting.holdable !== undefined) ledger.hold(run, waiting.holdable);
}

/**
 * Releases a Pod that is reserved for a Run that could not use it even when empty. Otherwise later Runs would wait for
 * nothing.
 */
function releaseUselessHolds(state: EngineState, cls: RunClass): void {
  const { ledger, queue, view, plugins } = state;
  for (const uid of [...ledger.holders]) {
    const entry = queue.get(uid);
    const held = ledger.heldBy(uid);
    if (entry?.cls !== cls || held === undefined) continue;
    if (!lacksOnlyCapacity(entry.run, held, view, plugins)) releaseHold(state, uid);
  }
}

/**
 * Moves a Run that was rejected for its labels out of its class, because the other Runs have different labels and may
 * be accepted. Returns false if the class already has only Runs with these labels.
 */
function separateFromClass({ queue }: EngineState, entry: Entry): boolean {
  if (entry.cls?.key === classKey(entry.run, true)) return false;

  queue.separate(entry);
  return true;
}
