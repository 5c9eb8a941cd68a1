/** The result of a Run with `compareInputs`, which the agent writes and its owner reads. */

import { type Static, type TSchema, Type } from "@sinclair/typebox";
import { Value } from "@sinclair/typebox/value";

/** The maximum number of paths in the result. The Run's log lists more. */
export const maxListedChanges = 100;

/** Leaves room below the limit of one output. */
const maxListBytes = 8000;

/** The variable of the Run that lists the ConfigMap values to hash, as `NAME/KEY` words. */
export const configMapKeysVariable = "COMPARE_CONFIG_MAPS";

/** The variable of the Run that lists the hashes of the installations to look for in the store. */
export const installationsVariable = "COMPARE_INSTALLATIONS";

const Paths = Type.Array(Type.String({ maxLength: 4096 }), { maxItems: maxListedChanges });

/**
 * A number is the position of a file in the listing, and means that only its content has changed. A program can notice
 * the other changes without opening the file. `altered` covers a link, the executable bit, and whether a file is empty.
 */
const Edit = Type.Union([
  Type.Integer({ minimum: 0 }),
  Type.Literal("added"),
  Type.Literal("removed"),
  Type.Literal("altered"),
]);
export type Edit = Static<typeof Edit>;

const Edits = Type.Object({
  /** The hash of the paths of the first directory's regular files. */
  listing: Type.String(),
  /** One for each changed path. */
  edits: Type.Array(Edit, { maxItems: maxListedChanges }),
});
export type Edits = Static<typeof Edits>;

const Hashes = Type.Record(Type.String(), Type.String());

type Outputs = Readonly<Record<string, string>>;

/** Returns the outputs for these changed paths. A list that does not fit is omitted, because a part would mislead. */
export function comparisonOutputs(
  paths: readonly string[],
  edits: Edits,
  hashes: Outputs,
  installations: readonly string[],
): Record<string, string> {
  const list = paths.length <= maxListedChanges ? jsonWithin(paths) : undefined;
  const configMaps = Object.keys(hashes).length > 0 && jsonWithin(hashes);
  return {
    count: `${paths.length}`,
    ...(list && { paths: list, edits: JSON.stringify(edits) }),
    ...(configMaps && { configMaps }),
    ...(installations.length > 0 && { installations: installations.join(" ") }),
  };
}

/** Returns the changed paths, or undefined if they are not listed. Programs on the Pod can write the outputs too. */
export const changedPathsIn = ({ paths }: Outputs = {}): string[] | undefined => parse(Paths, paths);

/** An agent of 0.6.0 reports neither edits nor hashes. */
export const editsIn = ({ edits }: Outputs = {}): Edits | undefined => parse(Edits, edits);

/** Returns the hashes of the ConfigMap values that the Pod could read. */
export const configMapsIn = ({ configMaps }: Outputs = {}): Outputs | undefined => parse(Hashes, configMaps);

/** Returns the hashes of the installations that the store still has. */
export const installationsIn = ({ installations }: Outputs = {}): string[] | undefined => installations?.split(" ");

function jsonWithin(value: unknown): string | undefined {
  const text = JSON.stringify(value);
  return new TextEncoder().encode(text).length <= maxListBytes ? text : undefined;
}

function parse<Schema extends TSchema>(schema: Schema, text = ""): Static<Schema> | undefined {
  try {
    const value: unknown = JSON.parse(text);
    return Value.Check(schema, value) ? value : undefined;
  } catch {
    return undefined;
  }
}
