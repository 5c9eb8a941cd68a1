import { type AnyActorScope, type AnyStateMachine, createActor } from "xstate";

type Scope = Omit<AnyActorScope, "actionExecutor">;

const scopes = new WeakMap<AnyStateMachine, Scope>();
const nothing = () => {};

/**
 * Returns a reusable actor scope for a machine's transitions. The actor is never started. XState's `transition()` creates an
 * actor for each event, which takes longer than the transition itself. Reuse is safe because statecharts have no actors or timers
 * (`describe.ts` rejects them).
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
