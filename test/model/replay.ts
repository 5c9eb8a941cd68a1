import { Ajv, type ValidateFunction } from "ajv";
import type { AnyMachineSnapshot, AnyStateMachine } from "xstate";
import { describe, type StatechartModel, type TransitionModel } from "#machines/lib/describe.ts";
import { step } from "#machines/lib/settle.ts";
import { currentSubstate } from "#machines/lib/substates.ts";
import type { modelled } from "./models.ts";
import { endStateProblems, mustTake, type Status } from "./oracles/oracle.ts";
import type { Paths } from "./walk.ts";

type ModelledStatechart = (typeof modelled)[number];

/** How the snapshot gets from one event to the next. */
export type Carrier = "memory" | "status";

function rejectableOf({ states, transitions }: StatechartModel): Set<string> {
  const unguarded = Map.groupBy(
    transitions.filter(({ guard }) => guard === undefined),
    siteOf,
  );
  // An event is always taken if each substate has an unguarded branch for it.
  const isOpen = (transition: TransitionModel) => {
    const substates = transition.substate && states.find(({ name }) => name === transition.from)?.substates;
    return (unguarded.get(siteOf(transition))?.length ?? 0) >= (substates?.length ?? 1);
  };

  return new Set(transitions.filter((transition) => !isOpen(transition)).map(siteOf));
}

const siteOf = ({ from, event }: TransitionModel) => `${from} ${event}`;

const statecharts = new WeakMap<AnyStateMachine, StatechartModel>();

/** Returns the model of the transition that a machine selects, or undefined if it selects none. */
export function drawnTransition(
  machine: AnyStateMachine,
  snapshot: AnyMachineSnapshot,
  event: { readonly type: string },
): TransitionModel | undefined {
  const [picked] = machine.getTransitionData(snapshot, event);
  if (picked === undefined) return undefined;

  const state = String(snapshot.value);
  const statechart = statecharts.get(machine) ?? describe(machine);
  statecharts.set(machine, statechart);
  const index = machine.states[state]?.transitions.get(event.type)?.indexOf(picked) ?? -1;
  const drawn = statechart.transitions.filter(
    (transition) => transition.from === state && transition.event === event.type,
  )[index];
  if (drawn === undefined) throw new Error(`${state} ${event.type} is taken and not drawn`);
  return drawn;
}

/** A substate is derived from the status, so a wrong status update can contradict the diagram. */
function substateProblems(
  drawn: TransitionModel | undefined,
  before: AnyMachineSnapshot,
  after: AnyMachineSnapshot,
): string[] {
  if (drawn === undefined || drawn.changesState) return [];

  const from = currentSubstate(before);
  const to = currentSubstate(after);
  const expected = drawn.substate ?? { from, to: from };
  if (from === expected.from && to === expected.to) return [];
  return [`drawn from ${expected.from} to ${expected.to}, went from ${from} to ${to}`];
}

/** Is called for each transition that a replay takes, with the snapshot before the event. */
type TransitionListener = (
  drawn: TransitionModel,
  snapshot: AnyMachineSnapshot,
  event: { readonly type: string },
) => void;

/** Replays the paths of one statechart, and checks every step against its oracle. */
export class Replay {
  readonly statechart: StatechartModel;
  /** Ids of the transitions taken. */
  readonly taken = new Set<string>();
  /** Each `STATE EVENT` at which the guards of all branches rejected the event. */
  readonly rejected = new Set<string>();
  readonly states = new Set<string>();
  /** Each `STATE EVENT` at which every branch has a guard, so that the event may be rejected. */
  readonly rejectable: ReadonlySet<string>;
  steps = 0;
  /** Types of the effects of the last step. */
  lastEffects: readonly string[] = [];
  readonly #of: ModelledStatechart;
  readonly #fitsSchema: ValidateFunction | undefined;
  readonly #onTransition: TransitionListener | undefined;

  constructor(of: ModelledStatechart, onTransition?: TransitionListener) {
    this.#of = of;
    this.#onTransition = onTransition;
    this.statechart = describe(of.machine);
    this.rejectable = rejectableOf(this.statechart);
    const ajv = new Ajv({ strict: false, validateFormats: false });
    this.#fitsSchema = of.schema && ajv.compile(of.schema);
  }

  /** Returns a snapshot's status, or its context if the statechart is not stored. */
  statusOf(snapshot: AnyMachineSnapshot): Status {
    const { persistence } = this.#of;
    if (persistence !== undefined) return persistence.toStatus(snapshot) as Status;
    return { ...(snapshot.context as object), phase: String(snapshot.value) };
  }

  /** Runs the paths and returns where each of them ends. */
  run({ start, prefix, tails }: Paths, carrier: Carrier): AnyMachineSnapshot[] {
    const carry = (snapshot: AnyMachineSnapshot) => (carrier === "memory" ? snapshot : this.throughStatus(snapshot));
    const follow = (from: AnyMachineSnapshot, events: readonly { readonly type: string }[]) => {
      let snapshot = from;
      events.forEach((event, index) => {
        try {
          snapshot = this.step(carry(snapshot), event);
        } catch (error) {
          const trace = [
            JSON.stringify(this.statusOf(from)),
            ...events.slice(0, index + 1).map((it) => JSON.stringify(it)),
          ];
          throw new Error(`${this.#of.name}: after\n  ${trace.join("\n  ")}`, { cause: error });
        }
      });
      return snapshot;
    };

    const middle = follow(start, prefix);
    return tails.map((event) => follow(middle, [event]));
  }

  /** Applies one event. The transition must be in the statechart and must satisfy the oracle. */
  step(snapshot: AnyMachineSnapshot, event: { readonly type: string }): AnyMachineSnapshot {
    this.steps++;
    const drawn = this.#drawn(snapshot, event);
    const before = this.statusOf(snapshot);
    const { snapshot: next, effects, changed } = step(this.#of.machine, snapshot, event);
    const after = this.statusOf(next);
    this.states.add(String(snapshot.value)).add(String(next.value));
    const types = effects.map((effect) => (effect as { type: string }).type);
    this.lastEffects = types;
    const problems = [
      ...this.#checkAgainstStatechart(drawn, before, after, types, changed),
      ...substateProblems(drawn, snapshot, next),
    ];
    const expected = mustTake(this.#of.oracle, before, event);
    if (expected !== (drawn !== undefined)) {
      problems.push(`${event.type} in ${before.phase} ${expected ? "must do something" : "must be ignored"}`);
    }

    if (drawn !== undefined) {
      this.#onTransition?.(drawn, snapshot, event);
      const move = { before, event, after, effects: types };
      problems.push(...this.#of.oracle.check(move), ...endStateProblems(this.#of.oracle, move));
      const writers = this.#of.oracle.writersOf(move);
      if (String(drawn.writers) !== String(writers)) {
        problems.push(`${drawn.id} names the writer ${drawn.writers}, and it is ${writers} who may do that`);
      }
    }

    if (this.#fitsSchema !== undefined && !this.#fitsSchema(JSON.parse(JSON.stringify(after)))) {
      problems.push(`the status breaks its schema: ${JSON.stringify(this.#fitsSchema.errors)}`);
    }

    if (problems.length > 0) {
      throw new Error(`${JSON.stringify(event)}:\n  ${problems.join("\n  ")}\n  ${JSON.stringify(after)}`);
    }

    return next;
  }

  /** Returns the model of the selected transition, and records whether the event was taken or rejected. */
  #drawn(snapshot: AnyMachineSnapshot, event: { readonly type: string }): TransitionModel | undefined {
    const drawn = drawnTransition(this.#of.machine, snapshot, event);
    if (drawn !== undefined) this.taken.add(drawn.id);
    else if (
      this.statechart.transitions.some(
        (transition) => transition.from === snapshot.value && transition.event === event.type,
      )
    ) {
      this.rejected.add(`${String(snapshot.value)} ${event.type}`);
    }

    return drawn;
  }

  #checkAgainstStatechart(
    drawn: TransitionModel | undefined,
    before: Status,
    after: Status,
    effects: readonly string[],
    changed: boolean,
  ): string[] {
    if (drawn === undefined) {
      return changed || effects.length > 0 ? ["an event without a transition changed something"] : [];
    }

    const problems: string[] = [];
    if (after.phase !== drawn.to) problems.push(`drawn to ${drawn.to}, went to ${after.phase}`);
    if (String(effects) !== String(drawn.effects)) problems.push(`drawn with ${drawn.effects}, emitted ${effects}`);
    if (changed && JSON.stringify(before) === JSON.stringify(after))
      problems.push("written although nothing is different");
    if (!changed && JSON.stringify(before) !== JSON.stringify(after))
      problems.push("changed without reporting a change");
    return problems;
  }

  /** Round-trips a snapshot through its stored status. */
  throughStatus(snapshot: AnyMachineSnapshot): AnyMachineSnapshot {
    const { persistence } = this.#of;
    if (persistence === undefined) return snapshot;

    const { value, context } = persistence.restore(JSON.parse(JSON.stringify(persistence.toStatus(snapshot))));
    // Restore into this machine, which may differ from the machine in use.
    return this.#of.machine.resolveState({ value, context });
  }
}
