/**
 * Shared transitions for work that creates one child object and follows it until it ends, such as a step's Run or a
 * job's WorkflowRun.
 */
import type { Reason } from "#api/status/reasons.ts";
import { write } from "../lib/write.ts";
import { hasNamesLeft } from "../step/status.ts";
import type { Cause, Update } from "./start.ts";

/** Events that explain why the child does not exist. `Name` holds the next name to try. */
export type AbsenceEvent<Name> =
  /** A live read has confirmed that the object does not exist. */
  | { type: "CHILD_MISSING"; now: number }
  /** An object with another owner has that name. */
  | ({ type: "NAME_TAKEN"; message: string; now: number } & Name)
  /** The API server rejected the child. */
  | { type: "CHILD_REFUSED"; message: string; now: number };

type GuardArgs = {
  readonly context: { readonly status: { readonly startTime?: string; readonly collision?: number } };
};

export const childGuards = {
  /** The child was recorded as existing, so it must have been deleted. */
  childWasObserved: ({ context }: GuardArgs) => context.status.startTime !== undefined,
  /** Not every name has been tried. */
  hasNamesLeft: ({ context }: GuardArgs) => hasNamesLeft(context.status),
};

interface Child<Fields, Name, Create> {
  /** Returns the kind and name of the child, for messages. */
  readonly nameOf: (fields: Fields) => string;
  /** The effect that creates the child which the status names. */
  readonly create: Create;
  readonly rename: Update<Fields, Name>;
  readonly succeed: Update<Fields, { now: number }>;
  readonly fail: Update<Fields, Cause>;
  readonly failReasons: readonly Reason[];
}

/** The transitions of Running. */
export function followsChild<Fields extends object, Name extends object, const Create extends string>(
  child: Child<Fields, Name, Create>,
) {
  const { create, fail } = child;
  const failDeleted: Update<Fields, { now: number }> = (fields, { now }) =>
    fail(fields, { reason: "ChildDeleted", message: `${child.nameOf(fields)} was deleted before it finished`, now });
  return {
    CHILD_SUCCEEDED: {
      target: "Succeeded",
      actions: write(child.succeed),
      description: "The child object succeeded. Its outputs are copied to the status.",
      meta: { writer: "controller" },
    },
    CHILD_FAILED: {
      target: "Failed",
      actions: write(fail),
      description: "The child object failed or timed out, or its results are too large.",
      meta: { writer: "controller", reason: child.failReasons },
    },
    CHILD_MISSING: [
      {
        guard: "childWasObserved",
        target: "Failed",
        actions: write(failDeleted),
        description: "The child object was deleted before it finished.",
        meta: { writer: "controller", reason: "ChildDeleted" },
      },
      {
        actions: create,
        description:
          "The child object was requested, but the controller crashed before creating it. The controller creates it now.",
        meta: { writer: "controller" },
      },
    ],
    NAME_TAKEN: [
      {
        guard: "childWasObserved",
        target: "Failed",
        actions: write(fail, { reason: "ChildDeleted" }),
        description:
          "The child object was deleted before it finished, and an unrelated object was created with the same name.",
        meta: { writer: "controller", reason: "ChildDeleted" },
      },
      {
        guard: "hasNamesLeft",
        actions: [write(child.rename), create],
        description: "An object with another owner already has this name. The controller tries the next name.",
        meta: { writer: "controller" },
      },
      {
        target: "Failed",
        actions: write(fail, { reason: "NameCollision" }),
        description: "Every candidate name for the child object is already taken.",
        meta: { writer: "controller", reason: "NameCollision" },
      },
    ],
    CHILD_REFUSED: {
      target: "Failed",
      actions: write(fail, { reason: "ChildRefused" }),
      description: "The API server rejected the child object.",
      meta: { writer: "controller", reason: "ChildRefused" },
    },
  } as const;
}
