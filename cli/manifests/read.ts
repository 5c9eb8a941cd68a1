import { workflowRuns, workflows } from "#api/resources.ts";
import { matrixOrderWarnings } from "#workflows/warnings/matrix-order.ts";
import type { InputFiles } from "../environment.ts";
import { duplicates, type Manifest, toManifest } from "./manifest.ts";
import { member } from "./members.ts";
import type { ParsedDocument } from "./parse.ts";
import { parseManifests } from "./parse.ts";
import { formatProblems, ManifestError, type Problem } from "./problem.ts";
import { encodingAdvice, readPath } from "./read-text.ts";
import { fieldProblem } from "./rejection.ts";

export type TextFile = readonly [file: string, text: string];

/** The result of reading files in another syntax. */
export interface DialectFiles {
  readonly manifests: Manifest[];
  readonly problems: Problem[];
  readonly warnings: Problem[];
  /** The contents of all files that were read, by the names that the problems use. */
  readonly texts: Map<string, string>;
}

/** Converts files in another syntax, such as GitHub's, to manifests. */
export interface FileDialect {
  recognizes(file: string, text: string): boolean;
  /** Is also called without files, so that it can reject flags that would have no effect. */
  read(texts: TextFile[], namespace: string, files: InputFiles): Promise<DialectFiles | undefined>;
}

export interface ReadOptions {
  readonly dialect?: FileDialect | undefined;
  /** Called with one line for each warning. */
  readonly warn?: (line: string) => void;
}

export interface ParsedFiles {
  readonly manifests: readonly Manifest[];
  readonly problems: readonly Problem[];
  /** Differences from GitHub or from the order of the file, which do not prevent a workflow from running. */
  readonly warnings: readonly Problem[];
  /** The number of files that the paths refer to. */
  readonly fileCount: number;
  /** The files that have neither objects nor errors, such as a file with only comments. */
  readonly emptyFiles: readonly string[];
  /** Returns a line of a file, counting from 1, or an empty string if it is not available. */
  line(file: string, number: number): string;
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
  options: ReadOptions = {},
): Promise<readonly Manifest[]> {
  const { manifests, problems, warnings } = await parseFiles(paths, namespace, files, fallback, options);
  if (problems.length > 0) throw new ManifestError(problems);

  const labeled = warnings.map((warning) => ({ ...warning, message: `warning: ${warning.message}` }));
  for (const line of formatProblems(labeled)) options.warn?.(line);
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
  { dialect }: ReadOptions = {},
): Promise<ParsedFiles> {
  const texts: TextFile[] = [];
  const problems: Problem[] = [];
  for (const path of new Set(paths)) {
    for (const [file, text] of await readPath(path, files)) {
      if (text !== undefined) texts.push([file, text]);
      else problems.push({ file, line: 1, column: 1, message: "unsupported text encoding", advice: encodingAdvice });
    }
  }

  const fileCount = texts.length + problems.length;
  const foreign = texts.filter(([file, text]) => dialect?.recognizes(file, text));
  const mayBeUnreadable = foreign.length === 0 && problems.length > 0;
  const converted = mayBeUnreadable ? undefined : await dialect?.read(foreign, namespace ?? fallback, files);
  const manifests: Manifest[] = [];
  const emptyFiles: string[] = [];
  for (const [file, text] of texts.filter((entry) => !foreign.includes(entry))) {
    const parsed = parseManifests(file, text);
    problems.push(...parsed.problems);
    const documents = parsed.documents.flatMap(objectsOf);
    if (documents.length === 0 && parsed.problems.length === 0) emptyFiles.push(file);

    for (const document of documents) {
      const manifest = toManifest(document, namespace, fallback);
      if ("message" in manifest) problems.push(manifest);
      else manifests.push(manifest);
    }
  }

  const warnings = [...manifests.flatMap(orderWarnings), ...(converted?.warnings ?? [])];
  manifests.push(...(converted?.manifests ?? []));
  problems.push(...(converted?.problems ?? []), ...duplicates(manifests));
  const line = (file: string, number: number) =>
    converted?.texts.get(file)?.split(/\r?\n/, number)[number - 1] ??
    manifests.find((manifest) => manifest.file === file)?.line(number) ??
    "";
  return { manifests, problems, warnings, fileCount, emptyFiles, line };
}

function orderWarnings(manifest: Manifest): Problem[] {
  const { resource, object } = manifest;
  if (resource.kind !== workflows.kind && resource.kind !== workflowRuns.kind) return [];
  return matrixOrderWarnings(object.spec).map((warning) => fieldProblem(manifest, warning));
}

/** Returns the items of a `kind: List`, which `kubectl get a b -o yaml` prints, or else the document itself. */
function objectsOf(document: ParsedDocument): readonly ParsedDocument[] {
  const { value, at, scalar } = document;
  const items = member(value, "items");
  if (member(value, "kind") !== "List" || !Array.isArray(items)) return [document];
  return items.flatMap((item: unknown, index) => {
    const inList = (path: string) => (path === "" ? `items[${index}]` : `items[${index}].${path}`);
    return objectsOf({
      ...document,
      value: item,
      kubectlValue: () => member(document.kubectlValue(), "items", String(index)),
      at: (path, inText) => at(inList(path), inText),
      scalar: (path) => scalar(inList(path)),
    });
  });
}
