import type { Environment } from "../environment.ts";
import type { Manifest } from "../manifests/manifest.ts";
import { type FileDialect, parseFiles } from "../manifests/read.ts";
import { type Finding, lint } from "./lint.ts";
import { ordered } from "./report.ts";
import { validationServer } from "./server.ts";

export interface LintResult {
  /** Sorted by file and position. */
  readonly findings: readonly Finding[];
  /** The number of files that were checked. */
  readonly fileCount: number;
  /** Returns a line of a file, counting from 1, or an empty string if it is not available. */
  line(file: string, number: number): string;
}

/**
 * Reads files and validates their contents.
 * @throws CliError when a file cannot be read
 */
export async function lintFiles(
  paths: readonly string[],
  namespace: string | undefined,
  env: Pick<Environment, "files" | "clock" | "random">,
  dialect?: FileDialect,
): Promise<LintResult> {
  const { manifests, problems, warnings, emptyFiles, ...read } = await parseFiles(
    paths,
    namespace,
    env.files,
    "default",
    {
      dialect,
    },
  );
  // As with kubectl, an empty file is an error only if no file has any content.
  const severity = emptyFiles.length === read.fileCount ? "error" : "warning";
  const empty = {
    line: 1,
    column: 1,
    message: "the file defines no objects",
    advice: "Add a manifest or a GitHub workflow.",
  };
  const findings = ordered([
    ...emptyFiles.map((file): Finding => ({ file, ...empty, severity })),
    ...problems.map((problem): Finding => ({ ...problem, severity: "error" })),
    ...warnings.map((problem): Finding => ({ ...problem, severity: "warning" })),
    ...(await lintManifests(manifests, env)),
  ]);
  return { findings, ...read };
}

/** Validates objects with a temporary API server, which starts nothing. */
export async function lintManifests(
  manifests: readonly Manifest[],
  { clock, random }: Pick<Environment, "clock" | "random">,
): Promise<Finding[]> {
  const server = await validationServer(clock, random);
  try {
    return await lint(manifests, server);
  } finally {
    server.close();
  }
}
