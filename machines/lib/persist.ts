import type { AnyStateMachine, SnapshotFrom } from "xstate";
import type { Static, TSchema } from "#api/schema/kind.ts";
import { isObject } from "#util/json.ts";

/**
 * A status has a phase that the statechart does not know. Either a newer version wrote it, or it belongs to a mode that
 * is not implemented. Leave the object alone and upgrade this component.
 */
export class UnknownPhaseError extends Error {
  override readonly name = "UnknownPhaseError";
  readonly statechart: string;
  readonly phase: string;

  constructor(statechart: string, phase: string, known: readonly string[]) {
    super(
      `status.phase "${phase}" is not a state of the ${statechart} statechart (${known.join(", ")}); the status was written by a newer version of kruntimes`,
    );
    this.statechart = statechart;
    this.phase = phase;
  }
}

/**
 * A status has a field of the wrong type. The API server would reject such a status, so it came from another source.
 * Correct the field that `path` names.
 */
export class MalformedStatusError extends Error {
  override readonly name = "MalformedStatusError";
  readonly statechart: string;
  readonly path: string;

  constructor(statechart: string, path: string, expected: string, found: unknown) {
    super(`${path} of the ${statechart} statechart must be ${expected}, found ${show(found)}`);
    this.statechart = statechart;
    this.path = path;
  }
}

/** Formats an arbitrary value briefly for an error message, even if it cannot be serialized as JSON. */
function show(value: unknown): string {
  try {
    return (JSON.stringify(value) ?? String(value)).slice(0, 200);
  } catch {
    return typeof value;
  }
}

/** Maps a statechart's state to an object's status. The phase is the state, and the other fields are the context. */
export interface Stored<Status, Snapshot> {
  /**
   * The snapshot of a status that was stored.
   * @throws UnknownPhaseError, MalformedStatusError
   */
  restore(status: Status): Snapshot;
  /** The status to store; the inverse of `restore`. */
  toStatus(snapshot: Snapshot): NonNullable<Status>;
}

/**
 * Creates the mapping between a statechart and a status.
 * @param schema the schema of the status, which every field that is present must match
 * @param initial the status to use if there is none yet. Omit it if a status always exists.
 */
export function stored<Machine extends AnyStateMachine, Schema extends TSchema>(
  machine: Machine,
  schema: Schema,
): Stored<Static<Schema>, SnapshotFrom<Machine>>;
export function stored<Machine extends AnyStateMachine, Schema extends TSchema>(
  machine: Machine,
  schema: Schema,
  initial: Static<Schema>,
): Stored<Static<Schema> | undefined, SnapshotFrom<Machine>>;
export function stored(machine: AnyStateMachine, schema: TSchema, initial?: object) {
  const phases = Object.keys(machine.states);
  const fieldTypes = fieldTypesOf(schema);
  return {
    restore(status: unknown = initial) {
      checkStatus(machine.id, status, phases, fieldTypes);
      const { phase, ...fields } = status;
      return machine.resolveState({ value: phase, context: { status: fields } });
    },
    toStatus: ({ value, context }: SnapshotFrom<AnyStateMachine>) => ({ phase: value, ...context.status }),
  };
}

interface FieldType {
  readonly expected: string;
  readonly isRequired?: boolean;
  matches(value: unknown): boolean;
}

const fieldTypes = {
  count: { expected: "a non-negative integer", matches: (value) => Number.isInteger(value) && Number(value) >= 0 },
  text: { expected: "a string", matches: (value) => typeof value === "string" },
  time: {
    expected: "an RFC 3339 time",
    matches: (value) => typeof value === "string" && !Number.isNaN(Date.parse(value)),
  },
  list: { expected: "a list", matches: Array.isArray },
  map: { expected: "a map", matches: isObject },
  conditions: {
    expected: "a list of conditions with type, status, reason, message and lastTransitionTime",
    matches: (value) => Array.isArray(value) && value.every(isCondition),
  },
} as const satisfies Readonly<Record<string, FieldType>>;

/** Returns the expected type of each status field, by name. */
function fieldTypesOf({ properties, required = [] }: TSchema): [field: string, form: FieldType][] {
  return Object.entries<TSchema>(properties).flatMap(([field, schema]) => {
    const fieldType = field === "phase" ? undefined : fieldTypeOf(schema);
    return fieldType === undefined ? [] : [[field, { ...fieldType, isRequired: required.includes(field) }]];
  });
}

function fieldTypeOf(schema: TSchema): FieldType | undefined {
  switch (schema.type) {
    case "string":
      return schema.format === "date-time" ? fieldTypes.time : fieldTypes.text;
    case "integer":
      return schema.minimum >= 0 ? fieldTypes.count : undefined;
    case "array":
      return schema.items.properties?.lastTransitionTime === undefined ? fieldTypes.list : fieldTypes.conditions;
    case "object":
      return fieldTypes.map;
    default:
      return undefined;
  }
}

/** Checks that a status can be restored into the statechart. */
function checkStatus(
  statechart: string,
  status: unknown,
  phases: readonly string[],
  fields: readonly (readonly [field: string, form: FieldType])[],
): asserts status is { readonly phase: string } {
  if (!isObject(status)) throw new MalformedStatusError(statechart, "status", "an object", status);

  const { phase } = status;
  if (typeof phase !== "string") throw new MalformedStatusError(statechart, "status.phase", "a string", phase);
  if (!phases.includes(phase)) throw new UnknownPhaseError(statechart, phase, phases);

  for (const [field, { isRequired, expected, matches }] of fields) {
    const value = status[field];
    if ((value !== undefined || isRequired) && !matches(value)) {
      throw new MalformedStatusError(statechart, `status.${field}`, expected, value);
    }
  }
}

function isCondition(value: unknown): boolean {
  return (
    isObject(value) &&
    ["type", "status", "reason", "message", "lastTransitionTime"].every((field) => typeof value[field] === "string")
  );
}
