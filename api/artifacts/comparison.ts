/** The result of a Run with `compareInputs`, which the agent writes and its owner reads. */

import { type Static, type TSchema, Type } from "@sinclair/typebox";
import { Value } from "@sinclair/typebox/value";

/** The maximum number of paths in the result. The Run's log lists more. */
export const maxListedChanges = 100;

/** Leaves room below the limit of one output. */
const maxListBytes = 8000;

/** The variable of the Run that has a {@link UseRequest}. */
export const useRequestVariable = "COMPARE_USES";

/** Leaves room below the limit of one variable. */
const maxRequestBytes = 100_000;

/** Asks which changed files each of several texts uses. */
const UseRequest = Type.Object({
  workflow: Type.String(),
  texts: Type.Record(Type.String(), Type.Array(Type.String()), { maxProperties: 256 }),
});
export type UseRequest = Static<typeof UseRequest>;

const Path = Type.String({ maxLength: 4096 });
const Paths = Type.Array(Path, { maxItems: maxListedChanges });
/** Positions in the list of changed paths. */
const Indexes = Type.Array(Type.Integer({ minimum: 0 }), { maxItems: maxListedChanges });

const doubts = ["wholeSource", "computedImport", "computedPath", "otherLanguage", "unread"] as const;

const FileUse = Type.Object({
  files: Indexes,
  /** The files that lead from the text to one of its changed files, including that file. */
  chain: Type.Optional(Paths),
  /** Why the text may use further files. Without `file`, the cause is in the text. */
  doubt: Type.Optional(
    Type.Object({ reason: Type.Union(doubts.map((doubt) => Type.Literal(doubt))), file: Type.Optional(Path) }),
  ),
});
export type FileUse = Static<typeof FileUse>;

/** Why the names in a text may not cover everything that it reads. */
export type Doubt = (typeof doubts)[number];

const UseReport = Type.Object({
  uses: Type.Record(Type.String(), FileUse),
  /** The changed files that define the Workflow. */
  definitions: Indexes,
});
export type UseReport = Static<typeof UseReport>;

/** Returns the outputs for these changed paths. A list that does not fit is omitted, because a part would mislead. */
export function comparisonOutputs(paths: readonly string[], report?: UseReport): Record<string, string> {
  const list = paths.length <= maxListedChanges ? jsonWithin(paths, maxListBytes) : undefined;
  const uses = list && report && jsonWithin(report, maxListBytes);
  return { count: `${paths.length}`, ...(list && { paths: list }), ...(uses && { uses }) };
}

type Outputs = Readonly<Record<string, string>>;

/** Returns the changed paths, or undefined if they are not listed. Programs on the Pod can write the outputs too. */
export const changedPathsIn = ({ paths }: Outputs = {}): string[] | undefined => parse(Paths, paths);

export const useReportIn = ({ uses }: Outputs = {}): UseReport | undefined => parse(UseReport, uses);

/** Returns undefined if the request is too large. */
export const formatUseRequest = (request: UseRequest): string | undefined => jsonWithin(request, maxRequestBytes);

export const parseUseRequest = (text: string | undefined): UseRequest | undefined => parse(UseRequest, text);

function jsonWithin(value: unknown, maxBytes: number): string | undefined {
  const text = JSON.stringify(value);
  return new TextEncoder().encode(text).length <= maxBytes ? text : undefined;
}

function parse<Schema extends TSchema>(schema: Schema, text = ""): Static<Schema> | undefined {
  try {
    const value: unknown = JSON.parse(text);
    return Value.Check(schema, value) ? value : undefined;
  } catch {
    return undefined;
  }
}
