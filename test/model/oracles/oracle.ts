/**
 * Invariants for every transition, derived from the design instead of the statecharts. Phases, writers and fields are
 * repeated here on purpose, so that an unchanged oracle catches a changed statechart.
 */

/** A status as JSON; `phase` is the state. */
export interface Status {
  readonly phase: string;
  readonly [field: string]: unknown;
}

export interface Move {
  readonly before: Status;
  readonly event: { readonly type: string };
  readonly after: Status;
  /** Types of the effects, in order. */
  readonly effects: readonly string[];
}

/** Whether an event affects a status, either always or when the predicate holds. */
export type HandlesEvent = true | ((before: Status, event: { readonly type: string }) => boolean);

export interface Oracle {
  /** Terminal phases. */
  readonly terminal: readonly string[];
  /** The events that each phase handles. All other events change nothing and have no effects. */
  readonly handles: Readonly<Record<string, Readonly<Record<string, HandlesEvent>>>>;
  /**
   * The phases that each event may lead to, where `stays` means the previous phase. A function if it depends on more
   * than the event.
   */
  readonly leadsTo: Readonly<Record<string, readonly string[] | ((move: Move) => readonly string[])>>;
  /** Returns who may make this transition, independently of the statechart. */
  writersOf(move: Move): readonly string[];
  /** Returns the violations as sentences, or an empty list. */
  check(move: Move): readonly string[];
}

/** Checks the phase in which the transition ended. */
export function endStateProblems({ leadsTo }: Oracle, move: Move): string[] {
  const { before, event, after } = move;
  const known = leadsTo[event.type] ?? [];
  const ends = typeof known === "function" ? known(move) : known;
  if (ends.includes(after.phase) || (ends.includes("stays") && before.phase === after.phase)) return [];
  return [`${event.type} in ${before.phase} must not lead to ${after.phase}`];
}

/** Reports whether the event must be handled in this status, independently of the statechart. */
export function mustTake({ handles }: Oracle, before: Status, event: { readonly type: string }): boolean {
  const handler = handles[before.phase]?.[event.type];
  return typeof handler === "function" ? handler(before, event) : handler === true;
}

/** Declares events that are always handled. */
export function always(...events: readonly string[]): Readonly<Record<string, true>> {
  return Object.fromEntries(events.map((event) => [event, true as const]));
}

/** Reports whether a stored message matches a new one, allowing for truncation. */
export function isSameMessage(stored: unknown, message: unknown): boolean {
  if (stored === message) return true;
  if (typeof stored !== "string" || typeof message !== "string" || message.length <= 4096) return false;
  return stored.endsWith("…") && message.startsWith(stored.slice(0, -1));
}

/** Reads a field that only some events have. */
export function field(event: { readonly type: string }, name: string): unknown {
  return (event as unknown as Readonly<Record<string, unknown>>)[name];
}

/** Returns the sentences of the claims that do not hold. */
export function claims(list: Readonly<Record<string, boolean>>): string[] {
  return Object.entries(list)
    .filter(([, holds]) => !holds)
    .map(([sentence]) => sentence);
}

export const number = (value: unknown): number => (typeof value === "number" ? value : 0);
export const has = (status: Status, field: string): boolean => status[field] !== undefined;

interface Condition {
  readonly type: string;
  readonly status: string;
  readonly reason: string;
  readonly message: string;
  readonly lastTransitionTime: string;
}

export function condition(status: Status, type: string): Condition | undefined {
  return ((status.conditions ?? []) as readonly Condition[]).find((each) => each.type === type);
}

/** Claims about any status with phases, attempts and times. */
export function common(
  oracle: Pick<Oracle, "terminal">,
  { before, after }: Move,
  /** Fields that may still change in a terminal phase. */
  volatileFields: readonly string[] = [],
  /** Whether the transition starts another attempt, which is the only way to leave a terminal phase. */
  reopens = false,
): Record<string, boolean> {
  const stableFields = (status: Status) =>
    JSON.stringify(status, (key, value) => (volatileFields.includes(key) ? undefined : value));
  const isEnd = oracle.terminal.includes(after.phase);
  const wasEnd = oracle.terminal.includes(before.phase);
  const types = ((after.conditions ?? []) as readonly Condition[]).map((each) => each.type);
  return {
    "nothing leaves a terminal phase, but for another attempt": !wasEnd || reopens || before.phase === after.phase,
    "another attempt has the next number": !reopens || number(after.attempt) === number(before.attempt ?? 1) + 1,
    "a terminal status does not change": !wasEnd || reopens || stableFields(before) === stableFields(after),
    "attempt never falls": number(after.attempt) >= number(before.attempt),
    "completionTime exactly at an end": has(after, "completionTime") === isEnd,
    "each condition type appears once": new Set(types).size === types.length,
    "a condition keeps its time as long as its status": types.every((type) => {
      const old = condition(before, type);
      const now = condition(after, type);
      return old?.status !== now?.status || old?.lastTransitionTime === now?.lastTransitionTime;
    }),
    "a message fits its field": String(after.message ?? "").length <= 4096,
  };
}

/** Claims about a status that generic wait tools read. */
export function finished(oracle: Pick<Oracle, "terminal">, { after }: Move, success: string): Record<string, boolean> {
  const isEnd = oracle.terminal.includes(after.phase);
  const succeeded = condition(after, "Succeeded");
  return {
    "Finished=True exactly at an end": (condition(after, "Finished")?.status === "True") === isEnd,
    "Succeeded is present exactly in a terminal phase": (succeeded !== undefined) === isEnd,
    "Succeeded reports the result": !isEnd || (succeeded?.status === "True") === (after.phase === success),
    "an end without success has a reason and a message":
      !isEnd || after.phase === success || (has(after, "reason") && has(after, "message")),
    "the reason is the reason of the condition": !isEnd || !has(after, "reason") || succeeded?.reason === after.reason,
  };
}

/**
 * Every ending reports the outputs, whatever the result. Only a new attempt, which has none, otherwise changes them.
 */
export function reportsOutputs({ before, after, event }: Move): boolean {
  const isEnd = before.phase !== after.phase && ["Succeeded", "Failed", "Cancelled"].includes(after.phase);
  const same = (one: unknown, other: unknown) => JSON.stringify(one ?? {}) === JSON.stringify(other ?? {});
  return isEnd || event.type === "SKIP_REQUESTED"
    ? same(after.outputs, field(event, "outputs"))
    : !has(after, "outputs") || same(after.outputs, before.outputs);
}
