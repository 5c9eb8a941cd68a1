/**
 * Validates the executor's replies. User code can take the executor's place, because they share a container, and the
 * agent copies parts of these replies into logs and statuses.
 */
import { type Static, type TSchema, Type } from "@sinclair/typebox";
import { limitReasons } from "#api/runs/limits.ts";
import { checkSchema } from "#api/schema/check.ts";
import type { ExecutionEvent, ExecutionExit, ExecutionSummary, ExecutorHealth } from "#runtime/executor-client.ts";
import { outputChunkBytes } from "./limits.ts";
import type { EventHead, Failure, Method, ResultOf } from "./protocol.ts";

export class InvalidReplyError extends Error {
  override readonly name = "InvalidReplyError";
}

const Closed = <Fields extends Record<string, TSchema>>(fields: Fields) =>
  Type.Object(fields, { additionalProperties: false });
const OneOf = <const Values extends readonly string[]>(values: Values) => Type.Unsafe<Values[number]>({ enum: values });

/** With `satisfies`, the compiler reports a field of the contract that its schema lacks. */
type FieldsOf<T> = Record<keyof T, TSchema>;

const Text = Type.String();
const Flag = Type.Boolean();
const Integer = Type.Integer();
const Count = Type.Integer({ minimum: 0 });
const Int32 = Type.Integer({ minimum: -(2 ** 31), maximum: 2 ** 31 - 1 });
/** Logs count time in microseconds, which must be a safe integer. */
const Time = Type.Number({ minimum: 0, maximum: Number.MAX_SAFE_INTEGER / 1000 });

const id = { runUid: Text, attempt: Int32, operation: Type.Optional(Text) };
const Usage = Closed({ cpuMilliseconds: Integer, peakMemoryBytes: Integer });
const Breach = Closed({ reason: OneOf(limitReasons), message: Text });

const Exit = Closed({
  cause: OneOf(["exited", "cancelled", "timed-out", "executor-stopped", "start-failed"]),
  exitCode: Type.Optional(Int32),
  signal: Type.Optional(Text),
  outOfMemory: Flag,
  leftoverProcesses: Int32,
  message: Text,
  usage: Type.Optional(Usage),
  breach: Type.Optional(Breach),
} satisfies FieldsOf<ExecutionExit>);

const Summary = Closed({
  ...id,
  startTime: Time,
  lastSeq: Count,
  pid: Type.Optional(Int32),
  description: Type.Optional(Text),
  exit: Type.Optional(Exit),
  exitTime: Type.Optional(Time),
} satisfies FieldsOf<ExecutionSummary>);

const Storage = Closed({ usedBytes: Integer, capacityBytes: Integer, holdsWorkspaces: Flag, ageMs: Type.Number() });

const Health = Closed({
  healthy: Flag,
  message: Text,
  bootId: Text,
  bootTime: Time,
  backgroundOwners: Type.Optional(Type.Array(Text)),
  openAttempts: Type.Optional(Type.Array(Closed(id))),
  oomGroup: Type.Optional(Flag),
  largestBefore: Type.Optional(Text),
  breaches: Type.Optional(Type.Array(Closed({ ...id, breach: Breach }))),
  diskPressure: Type.Optional(Text),
  storages: Type.Optional(Type.Array(Storage)),
  confinement: Type.Optional(Closed({ abi: Int32, problem: Text })),
} satisfies FieldsOf<ExecutorHealth>);

const results: { readonly [M in Method]: TSchema & { static: ResultOf<M> } } = {
  health: Health,
  execute: Closed({ alreadyRunning: Flag }),
  acknowledge: Type.Null(),
  account: Type.Union([Usage, Type.Null()]),
  diskSpace: Type.Union([Closed({ limitBytes: Integer, freeBytes: Integer }), Type.Null()]),
  list: Type.Array(Summary),
  cancel: Type.Null(),
  input: Count,
  signal: Type.Null(),
  forget: Type.Null(),
};

const event = { seq: Count, time: Time };
const Events = Type.Array(
  Type.Union([
    Closed({
      kind: Type.Literal("output"),
      ...event,
      stream: OneOf(["stdout", "stderr"]),
      offset: Count,
      length: Type.Integer({ minimum: 0, maximum: outputChunkBytes }),
    }),
    Closed({ kind: Type.Literal("started"), ...event, pid: Type.Optional(Int32) }),
    Closed({ kind: Type.Literal("exited"), ...event, exit: Exit }),
  ]),
  { minItems: 1 },
);

const FailureSchema = Closed({ name: Text, message: Text });

function read<Schema extends TSchema>(subject: string, schema: Schema, value: unknown): Static<Schema> {
  const problem = checkSchema(schema, value);
  if (problem === undefined) return value;
  throw new InvalidReplyError(`invalid ${subject}: ${problem.field} ${problem.message}`);
}

/** @throws {InvalidReplyError} */
export const readResult = <M extends Method>(method: M, result: unknown): ResultOf<M> =>
  read(`result of ${method}`, results[method], result);

/** @throws {InvalidReplyError} */
export const readFailure = (error: unknown): Failure => read("error", FailureSchema, error);

/** Reverses `packEvents`. The output is not copied. @throws {InvalidReplyError} */
export function readEvents(heads: unknown, body: Buffer): ExecutionEvent[] {
  let end = 0;
  const events = read("events", Events, heads).map((head: EventHead): ExecutionEvent => {
    if (head.kind !== "output") return head;

    const { length, ...rest } = head;
    end += length;
    return { ...rest, bytes: body.subarray(end - length, end) };
  });
  if (end !== body.length) throw new InvalidReplyError(`invalid events: expected ${end} bytes, not ${body.length}`);
  return events;
}
