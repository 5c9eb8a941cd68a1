/** Reads what an installation says about itself. The build script of any package can write these files. */
import { type Static, type TSchema, Type } from "@sinclair/typebox";
import { checkSchema } from "#api/schema/check.ts";
import type { Files } from "#files/port.ts";
import { tryOrUndefined } from "#util/fallback.ts";
import { InstallFailedError } from "../errors.ts";

const maxBytes = 1024 * 1024;
const Line = Type.String({ pattern: "^[^\\u0000-\\u001f]*$" });
const Lines = Type.Array(Line);
const Name = Type.String({ pattern: "^[A-Za-z0-9][A-Za-z0-9._-]*$", maxLength: 120 });

const SummarySchema = Type.Object({
  /** Differs between two installations of the same key, which can have different versions. */
  id: Name,
  versions: Lines,
  /** Whether the project's tool made the installation. */
  usesTool: Type.Boolean(),
  /** Lines for the log of each job. */
  notes: Lines,
});
export type Summary = Static<typeof SummarySchema>;

export interface Sealed extends Summary {
  readonly directory: string;
}

const LocalPackageSchema = Type.Object({
  name: Name,
  version: Type.String({ pattern: "^[A-Za-z0-9.+!_-]+$", maxLength: 100 }),
  requires: Lines,
  /** All of its extras. */
  provides: Type.Array(Name),
  /** The extras that the project selects. */
  extras: Type.Array(Name),
});
export type LocalPackage = Static<typeof LocalPackageSchema>;

export const localPackagesFile = "local-packages.json";

async function read<Schema extends TSchema>(files: Files, path: string, schema: Schema): Promise<Static<Schema>> {
  const text = new TextDecoder().decode(await files.readFile(path, maxBytes));
  const value: Static<Schema> = tryOrUndefined(() => JSON.parse(text));
  if (checkSchema(schema, value) === undefined) return value;

  throw new InstallFailedError(
    "the description of an installation is damaged; check the build scripts of the packages",
  );
}

export async function readSealed(files: Files, directory: string): Promise<Sealed> {
  return { ...(await read(files, `${directory}/summary.json`, SummarySchema)), directory };
}

export const readLocalPackages = (files: Files, directory: string): Promise<LocalPackage[]> =>
  read(files, `${directory}/${localPackagesFile}`, Type.Array(LocalPackageSchema));
