import type { Environment } from "../environment.ts";
import { parseFiles } from "../manifests/read.ts";
import { type Finding, lint } from "./lint.ts";
import { ordered } from "./report.ts";
import { validationServer } from "./server.ts";

export interface Linted {
  /** Sorted by file and position. */
  readonly findings: readonly Finding[];
  /** The number of objects that could be read. */
  readonly objects: number;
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
  { files, clock, random }: Pick<Environment, "files" | "clock" | "random">,
): Promise<Linted> {
  const { manifests, problems, warnings } = await parseFiles(paths, namespace, files, "default", {
    secrets: [],
    isLint: true,
  });
  const broken = [
    ...problems.map((problem): Finding => ({ ...problem, severity: "error" })),
    ...warnings.map((problem): Finding => ({ ...problem, severity: "warning" })),
  ];
  const server = validationServer(clock, random);
  try {
    // The compiler repeats errors that the translation of a GitHub workflow has already reported.
    const isKnown = ({ file, message }: Finding) =>
      problems.some((one) => one.file === file && message.includes(one.message.replace(/^\S+: /, ": ")));
    const validated = (await lint(manifests, server.client)).filter((finding) => !isKnown(finding));
    const findings = ordered([...broken, ...validated]);
    const line = (file: string, number: number) => manifests.find((one) => one.file === file)?.line(number) ?? "";
    return { findings, objects: manifests.length, line };
  } finally {
    server.close();
  }
}
