import { type AnyActorScope, type AnyStateMachine, createActor } from "xstate";

type Scope = Omit<AnyActorScope, "actionExecutor">;

const scopes = new WeakMap<AnyStateMachine, Scope>();
const nothing = () => {};

/**
 * The actor, never started, in whose name a machine makes its transitions. XState's `transition()` creates one for each event, which takes
 * longer than the transition itself. Charts have no actors and no timers (`describe.ts` refuses them), so they leave nothing in it.
 */
export function scopeOf(machine: AnyStateMachine): Scope {
  let scope = scopes.get(machine);
  if (scope === undefined) {
    const self = createActor(machine);
    const { id, sessionId, system } = self;
    scope = { self, id, sessionId, system, defer: nothing, emit: nothing, logger: nothing, stopChild: nothing };
    scopes.set(machine, scope);
  }
  return scope;
}
