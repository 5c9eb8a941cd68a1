import type { ChartModel } from "../lib/describe.ts";
import { type Writer, writers } from "../lib/meta.ts";
import { inOrder } from "../lib/reach.ts";
import { movesByWriter } from "../lib/writers.ts";

/** The status writes that one identity may make. Moves without reopening include staying in the same phase. */
export interface WriterTable {
  readonly moves: Readonly<Record<string, readonly string[]>>;
  /** The phases that are reachable by one reopening transition, which increments `attempt`. Omits states that have none. */
  readonly reopens: Readonly<Record<string, readonly string[]>>;
}

/** The identities that have transitions in a statechart. Other identities must not write that status at all. */
export type WriterTables = Readonly<Partial<Record<Writer, WriterTable>>>;

/** Returns the writer tables of a statechart. */
export function writerTables(model: ChartModel): WriterTables {
  const moves = movesByWriter(model);
  const tables: Partial<Record<Writer, WriterTable>> = {};
  for (const writer of writers) {
    const own = moves[writer];
    if (own !== undefined) tables[writer] = { moves: own, reopens: reopensOf(model, writer) };
  }
  return tables;
}

function reopensOf(model: ChartModel, writer: Writer): Record<string, readonly string[]> {
  const edges = model.transitions.filter((each) => each.reopens && each.writers.includes(writer));
  const from = new Set(edges.map((edge) => edge.from));
  return Object.fromEntries(
    inOrder(model, from).map((name) => [
      name,
      inOrder(model, new Set(edges.filter((edge) => edge.from === name).map((edge) => edge.to))),
    ]),
  );
}

/** CEL for a policy: variables, and an expression over them, `object`, `oldObject` and a variable `writer`. */
export interface MoveCheck {
  readonly variables: readonly { readonly name: string; readonly expression: string }[];
  readonly expression: string;
}

/**
 * Builds a check of whether the identity in `variables.writer` may make a transition. For unknown phases, the check is false
 * rather than an error. A phase is always present, because the schema requires it and has a default.
 */
export function moveCheck(tables: WriterTables): MoveCheck {
  const entries = Object.entries(tables);
  const moves = celMap(entries.map(([writer, table]) => [writer, nested(table.moves)]));
  const reopening = entries.filter(([, { reopens }]) => Object.keys(reopens).length > 0);
  const old = "oldObject.status.phase";
  const step = `variables.writer in variables.moves && ${old} in variables.moves[variables.writer] && object.status.phase in variables.moves[variables.writer][${old}]`;
  if (reopening.length === 0) return { variables: [{ name: "moves", expression: moves }], expression: `(${step})` };
  const reopens = celMap(reopening.map(([writer, table]) => [writer, nested(table.reopens)]));
  const again =
    `variables.writer in variables.reopens && ${old} in variables.reopens[variables.writer] && ` +
    `object.status.phase in variables.reopens[variables.writer][${old}] && ` +
    "has(object.status.attempt) && has(oldObject.status.attempt) && object.status.attempt == oldObject.status.attempt + 1";
  return {
    variables: [
      { name: "moves", expression: moves },
      { name: "reopens", expression: reopens },
    ],
    expression: `(${step}) || (${again})`,
  };
}

const nested = (table: Readonly<Record<string, readonly string[]>>) =>
  celMap(Object.entries(table).map(([from, to]) => [from, `[${to.map(celText).join(", ")}]`]));

const celMap = (entries: readonly (readonly [string, string])[]) =>
  `{${entries.map(([key, value]) => `${celText(key)}: ${value}`).join(", ")}}`;

/** State and writer names are plain words, so they need no escaping. */
function celText(word: string): string {
  if (!/^[A-Za-z]+$/.test(word)) throw new RangeError(`"${word}" is not a valid state or writer name`);
  return `'${word}'`;
}
