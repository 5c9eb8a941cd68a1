import {
  type AnyStateMachine,
  type EmittedFrom,
  type EventFromLogic,
  type ExecutableActionObject,
  type SnapshotFrom,
  transition,
} from "xstate";
import { finish, type Work } from "#util/work.ts";
import type { TransitionMeta, Writer } from "./meta.ts";
import { nextEvent, type Observers } from "./observe.ts";

/** A change from one state to another that an event caused. */
export interface TakenTransition {
  readonly from: string;
  readonly to: string;
  readonly event: string;
  /** Absent if the statechart allows several writers to make the transition. */
  readonly writer?: Writer;
}

/** A machine after one or more events, with the effects to execute once its status is stored. */
export interface Settled<M extends AnyStateMachine> {
  readonly snapshot: SnapshotFrom<M>;
  /** To be run in order after the status was written. They are idempotent and can be derived again. */
  readonly effects: readonly EmittedFrom<M>[];
  /** Whether the status differs from the restored status. If `false`, no write is needed. */
  readonly changed: boolean;
  /**
   * The changes of state, in order. Events that only update the context are listed if their transition has `inHistory`.
   */
  readonly taken: readonly TakenTransition[];
}

/**
 * An observer kept returning events that change the machine. This is a bug in the observer: it ignores the current
 * state, or two of its rules undo each other.
 */
export class UnsettledError extends Error {
  override readonly name = "UnsettledError";
  readonly statechart: string;
  readonly events: readonly string[];

  constructor(statechart: string, events: readonly string[]) {
    super(
      `the ${statechart} statechart does not settle: ${events.join(", ")}; its observe function keeps returning events`,
    );
    this.statechart = statechart;
    this.events = events;
  }
}

/**
 * The maximum number of events in one reconcile of an instance. The longest legitimate sequence, a retry, needs three.
 */
export const maxSteps = 8;

/** Applies one event. Returns the same snapshot reference if the event has no transition or no guard passes. */
export function step<M extends AnyStateMachine>(
  machine: M,
  snapshot: SnapshotFrom<M>,
  event: EventFromLogic<M>,
): Settled<M> {
  const [next, actions] = transition(startingAt(machine, snapshot), snapshot, event);
  const effects = emittedEvents<EmittedFrom<M>>(actions);
  const taken =
    next === snapshot ? [] : transitionBetween(machine, snapshot, next, (event as { readonly type: string }).type);
  return { snapshot: next, effects, changed: next !== snapshot, taken };
}

/**
 * XState's `transition` creates an actor for each call, and discards the actor's initial snapshot. Computing that
 * snapshot would cost almost as much as the transition.
 */
function startingAt<M extends AnyStateMachine>(machine: M, snapshot: SnapshotFrom<M>): M {
  return Object.create(machine, { getInitialSnapshot: { value: () => snapshot } });
}

function emittedEvents<Event>(actions: readonly ExecutableActionObject[]): Event[] {
  return actions.filter(({ type }) => type === "xstate.emit").map(({ params }) => (params as { event: Event }).event);
}

function transitionBetween(
  machine: AnyStateMachine,
  { value: from }: { readonly value: unknown },
  { value: to }: { readonly value: unknown },
  event: string,
): TakenTransition[] {
  if (typeof from !== "string" || typeof to !== "string") return [];

  const branches = machine.states[from]?.transitions.get(event);
  const meta: TransitionMeta | undefined = branches?.find(({ target }) => (target?.[0]?.key ?? from) === to)?.meta;
  if (from === to && !meta?.inHistory) return [];
  return [{ from, to, event, ...(typeof meta?.writer === "string" && { writer: meta.writer }) }];
}

/**
 * Runs `observe -> transition` until the observer has no event or the event changes nothing. The effects of an event
 * that changes nothing are kept, so that a precondition, such as a finalizer or a snapshot object, can be requested
 * before a write.
 * @param observe a pure, level-based function from the current state to the next event.
 * @throws UnsettledError after {@link maxSteps} events that each changed the snapshot.
 */
export function settle<M extends AnyStateMachine>(options: {
  readonly machine: M;
  readonly snapshot: SnapshotFrom<M>;
  readonly observe: (snapshot: SnapshotFrom<M>) => EventFromLogic<M> | undefined;
}): Settled<M> {
  const { observe } = options;
  return finish(
    settling({
      ...options,
      // biome-ignore lint/correctness/useYield: this observer does not take long.
      *observe(snapshot) {
        return observe(snapshot);
      },
    }),
  );
}

/** Like {@link settle}, for a slow observer that yields wherever it can be interrupted. */
export function* settling<M extends AnyStateMachine>(options: {
  readonly machine: M;
  readonly snapshot: SnapshotFrom<M>;
  readonly observe: (snapshot: SnapshotFrom<M>) => Work<EventFromLogic<M> | undefined>;
}): Work<Settled<M>> {
  const { machine, observe } = options;
  let snapshot = options.snapshot;
  const effects: EmittedFrom<M>[] = [];
  const events: string[] = [];
  const taken: TakenTransition[] = [];
  for (;;) {
    const event = yield* observe(snapshot);
    if (event === undefined) break;

    const { type } = event as { readonly type: string };
    if (events.length === maxSteps) throw new UnsettledError(machine.id, [...events, type]);

    events.push(type);
    const next = step(machine, snapshot, event);
    effects.push(...next.effects);
    taken.push(...next.taken);
    snapshot = next.snapshot;
    if (!next.changed) break;
  }

  return { snapshot, effects, changed: snapshot !== options.snapshot, taken };
}

/** Like {@link settle}, for a statechart that gets all of its events from observers with the same input. */
export function settleWith<M extends AnyStateMachine, Input>(
  machine: M,
  snapshot: SnapshotFrom<M>,
  observers: Observers<M, Input>,
  input: Input,
): Settled<M> {
  return settle({ machine, snapshot, observe: (current) => nextEvent(machine, current, observers, input) });
}
