import type { EventObject } from "xstate";
import type { Reason } from "#api/status/reasons.ts";

/** The identities that can make transitions. Every transition must name at least one. */
export const writers = ["scheduler", "agent", "controller", "user"] as const;
export type Writer = (typeof writers)[number];

/** The metadata that every transition has in addition to its description. */
export interface TransitionMeta {
  /** The identities that may make the transition. */
  readonly writer: Writer | readonly Writer[];
  /** The reasons that the transition can record, if any. */
  readonly reason?: Reason | readonly Reason[];
  /** Leaves a terminal state and raises `attempt`. For a step, the job's `attempt` is raised. */
  readonly reopens?: true;
  /** The history lists the transition although it stays in its state. */
  readonly inHistory?: true;
}

/** The `types` of a statechart's `setup`. */
export interface MachineTypes<Context, Event, Effect = EventObject, Tag extends string = never> {
  context: Context;
  events: Event;
  emitted: Effect;
  tags: "terminal" | Tag;
  transitionMeta: TransitionMeta;
}

/** The context of a stored statechart is the status without the phase, which is the state. */
export type StoredTypes<Fields, Event, Effect = EventObject> = MachineTypes<{ status: Fields }, Event, Effect>;
