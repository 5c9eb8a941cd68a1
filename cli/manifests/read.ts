import type { InputFiles } from "../environment.ts";
import { CliError } from "../errors.ts";
import type { GithubOptions } from "../github/options.ts";
import { isGithubFile } from "../github/recognize.ts";
import type { Target } from "./github.ts";
import { duplicates, type Manifest, toManifest } from "./manifest.ts";
import { member } from "./members.ts";
import type { ParsedDocument } from "./parse.ts";
import { parseManifests } from "./parse.ts";
import { formatProblems, ManifestError, type Problem } from "./problem.ts";
import { encodingAdvice, readPath } from "./read-text.ts";

export interface ReadOptions {
  /** What GitHub workflows are read for. The default is a local run without secrets. */
  readonly target?: Target;
  readonly github?: GithubOptions;
  /** Called with one line for each warning. */
  readonly warn?: (line: string) => void;
}

export interface ParsedFiles {
  readonly manifests: readonly Manifest[];
  readonly problems: readonly Problem[];
  /** Differences from GitHub that do not prevent a workflow from running. */
  readonly warnings: readonly Problem[];
  /** The number of files that the paths refer to. */
  readonly fileCount: number;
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
  { target = { kind: "local", secrets: [] }, github = {} }: ReadOptions = {},
): Promise<ParsedFiles> {
  const texts: [file: string, text: string][] = [];
  const problems: Problem[] = [];
  for (const path of new Set(paths)) {
    for (const [file, text] of await readPath(path, files)) {
      if (text !== undefined) texts.push([file, text]);
      else problems.push({ file, line: 1, column: 1, message: "unsupported text encoding", advice: encodingAdvice });
    }
  }
  const fileCount = texts.length + problems.length;
  const githubFiles = texts.filter(([file, text]) => isGithubFile(file, text));
  if (githubFiles.length === 0 && problems.length === 0 && github.flag !== undefined) {
    throw new CliError(`${github.flag} applies only to GitHub workflow files, but none was specified`, {
      advice: `Remove ${github.flag}. To set an input of a Workflow, use --set.`,
    });
  }
  const manifests: Manifest[] = [];
  for (const [file, text] of texts.filter((entry) => !githubFiles.includes(entry))) {
    const parsed = parseManifests(file, text);
    problems.push(...parsed.problems);
    for (const document of parsed.documents.flatMap(objectsOf)) {
      const manifest = toManifest(document, namespace, fallback);
      if ("message" in manifest) problems.push(manifest);
      else manifests.push(manifest);
    }
  }
  let githubTexts: ReadonlyMap<string, string> = new Map();
  const warnings: Problem[] = [];
  if (githubFiles.length > 0) {
    // GitHub's parser is large, so it is loaded only when it is needed.
    const { readGithub } = await import("./github.ts");
    const read = await readGithub(githubFiles, { namespace: namespace ?? fallback, target, options: github, files });
    manifests.push(...read.manifests);
    problems.push(...read.problems);
    warnings.push(...read.warnings);
    githubTexts = read.texts;
  }
  problems.push(...duplicates(manifests));
  const line = (file: string, number: number) =>
    githubTexts.get(file)?.split(/\r?\n/, number)[number - 1] ??
    manifests.find((one) => one.file === file)?.line(number) ??
    "";
  return { manifests, problems, warnings, fileCount, line };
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
      at: (path, inText) => at(inList(path), inText),
      scalar: (path) => scalar(inList(path)),
    });
  });
}
