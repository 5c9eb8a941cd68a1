import { resolve } from "node:path";
import { errorMessage } from "#api/error-message.ts";
import { workflows } from "#api/resources.ts";
import { decodeText } from "#kube/text-file.ts";
import type { InputFiles } from "../environment.ts";
import { CliError } from "../errors.ts";
import { type Machines, readGithub } from "./github.ts";
import { objectsOf } from "./list.ts";
import { duplicates, type Manifest, toManifest } from "./manifest.ts";
import { parseManifests } from "./parse.ts";
import { formatProblem, ManifestError, type Problem } from "./problem.ts";

/** The extensions of the files that are read from a directory. */
const manifestName = /\.(ya?ml|json)$/i;

export interface ReadOptions {
  /** Where the jobs of GitHub workflows run. The default is this machine. */
  readonly machines?: Machines;
  /** Called with one line for each warning. */
  readonly warn?: (line: string) => void;
}

/**
 * Reads objects from files, directories and standard input (`-`), in the order given.
 *
 * @param namespace the namespace from the command line. Objects without a namespace get this one, or else `fallback`.
 * @throws ManifestError that lists every problem, or CliError if a file cannot be read
 */
export async function readManifests(
  paths: readonly string[],
  namespace: string | undefined,
  files: InputFiles,
  fallback = "default",
  { machines, warn = () => {} }: ReadOptions = {},
): Promise<Manifest[]> {
  const { manifests, problems, warnings } = await parseFiles(paths, namespace, files, fallback, machines);
  if (problems.length > 0) throw new ManifestError(problems);
  for (const warning of warnings) warn(formatProblem(warning));
  return manifests;
}

/**
 * Like {@link readManifests}, but returns the problems along with the objects that could be read.
 * @throws CliError when a file cannot be read.
 */
export async function parseFiles(
  paths: readonly string[],
  namespace: string | undefined,
  files: InputFiles,
  fallback = "default",
  machines: Machines = { secrets: [] },
): Promise<{ manifests: Manifest[]; problems: Problem[]; warnings: Problem[] }> {
  const texts: [file: string, text: string][] = [];
  for (const path of new Set(paths)) texts.push(...(await readPath(path, files)));
  const problems: Problem[] = [];
  const warnings: Problem[] = [];
  const manifests: Manifest[] = [];
  for (const [file, text] of texts) {
    const github = await readGithub(file, text, namespace ?? fallback, machines, files);
    if (github !== undefined) {
      for (const manifest of github.manifests) if (!isThere(manifest, manifests)) manifests.push(manifest);
      problems.push(...github.problems);
      warnings.push(...github.warnings);
      continue;
    }
    const parsed = parseManifests(file, text);
    problems.push(...parsed.problems);
    for (const document of parsed.documents.flatMap(objectsOf)) {
      const manifest = toManifest(document, namespace, fallback);
      if ("message" in manifest) problems.push(manifest);
      else manifests.push(manifest);
    }
  }
  problems.push(...duplicates(manifests));
  return { manifests, problems, warnings };
}

/** Detects repeats: GitHub workflows share one Runtime, and a called workflow may also be listed on the command line. */
function isThere({ resource, object, file }: Manifest, all: readonly Manifest[]): boolean {
  const isSameFile = (other: string) => resolve(other) === resolve(file);
  return all.some(
    (one) =>
      one.resource === resource &&
      one.object.metadata.name === object.metadata.name &&
      (resource.kind !== workflows.kind || isSameFile(one.file)),
  );
}

/**
 * Reads a script from a file, or from standard input (`-`), and converts its line endings to LF.
 * @throws CliError when it cannot be read
 */
export async function readScript(path: string, files: InputFiles): Promise<string> {
  // A CR alone is a line ending only in a file without any LF. Elsewhere it may be part of a string.
  const unix = (text: string) => text.replaceAll(text.includes("\n") ? "\r\n" : "\r", "\n");
  if (path === "-") return unix(decode("standard input", await files.readInput()));
  try {
    return unix(decode(path, await files.read(path)));
  } catch (error) {
    throw error instanceof CliError ? error : unreadable(path, error);
  }
}

async function readPath(path: string, files: InputFiles): Promise<[file: string, text: string][]> {
  if (path === "-") return [["stdin", decode("standard input", await files.readInput())]];
  try {
    const names = await files.list(path);
    if (names === undefined) return [[path, decode(path, await files.read(path))]];
    const found = names.filter((name) => manifestName.test(name)).sort();
    if (found.length === 0) {
      throw new CliError(`no manifests found in directory ${path}`, {
        advice: "Manifest file names must end in .yaml, .yml or .json. Subdirectories are not searched.",
      });
    }
    const directory = path.replace(/\/+$/, "");
    return await Promise.all(
      found.map(async (name): Promise<[string, string]> => {
        const file = `${directory}/${name}`;
        return [file, decode(file, await files.read(file))];
      }),
    );
  } catch (error) {
    throw error instanceof CliError ? error : unreadable(path, error);
  }
}

function decode(name: string, bytes: Uint8Array): string {
  const text = decodeText(bytes);
  if (text !== undefined) return text;
  throw new CliError(`${name} has an unsupported text encoding`, {
    advice: "Save it as UTF-8. UTF-16 is supported only with a byte order mark.",
  });
}

function unreadable(path: string, error: unknown): CliError {
  const { code } = error as { code?: string };
  switch (code) {
    case "ENOENT":
      return new CliError(`file "${path}" not found`, { advice: "Check the path, or use `-` to read standard input." });
    case "EACCES":
      return new CliError(`cannot read ${path}: permission denied`, {
        advice: "Check the permissions of the file.",
        cause: error,
      });
    default: {
      const why = errorMessage(error);
      return new CliError(`cannot read ${path}: ${why}`, { cause: error });
    }
  }
}
