import type { Environment } from "../environment.ts";
import type { GithubOptions } from "../github/options.ts";
import type { Manifest } from "../manifests/manifest.ts";
import { parseFiles } from "../manifests/read.ts";
import { type Finding, lint } from "./lint.ts";
import { ordered } from "./report.ts";
import { validationServer } from "./server.ts";

export interface Linted {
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
  github: GithubOptions = {},
): Promise<Linted> {
  const options = { target: { kind: "lint" }, github } as const;
  const { manifests, problems, warnings, fileCount, line } = await parseFiles(
    paths,
    namespace,
    env.files,
    "default",
    options,
  );
  const findings = ordered([
    ...problems.map((problem): Finding => ({ ...problem, severity: "error" })),
    ...warnings.map((problem): Finding => ({ ...problem, severity: "warning" })),
    ...(await lintManifests(manifests, env)),
  ]);
  return { findings, fileCount, line };
}

/** Validates objects with a temporary API server, which starts nothing. */
export async function lintManifests(
  manifests: readonly Manifest[],
  { clock, random }: Pick<Environment, "clock" | "random">,
): Promise<Finding[]> {
  const server = validationServer(clock, random);
  try {
    return await lint(manifests, server.client);
  } finally {
    server.close();
  }
}
