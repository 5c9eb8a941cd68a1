/** What a workflow of GitHub becomes. */
import type { JobSpec, StepSpec } from "#api/kinds/job.ts";
import type { WorkflowSpec } from "#api/kinds/workflow.ts";

/** Something that is not as on GitHub. `path` is that of the GitHub file: `jobs.build.steps[0].uses`. */
export interface GithubFinding {
  readonly path: string;
  readonly message: string;
  readonly advice: string;
  /** A warning is about something that this workflow does without; an error keeps it from running. */
  readonly severity: "error" | "warning";
}

/** What is known where the workflow is to run. */
export interface Surroundings {
  /** Values of `github`, by name: `sha`, `ref_name`, `repository`. */
  readonly github: Readonly<Record<string, string>>;
  /** Whether the jobs run on this machine, whatever their image, and only now. */
  readonly isLocal: boolean;
  /** Whether `krt workflow lint` is asking, which also rejects what only a cluster would use. */
  readonly isLint?: boolean;
  /** What built-in actions need to know: RUNNER_SOURCE, RUNNER_CACHE and the like. */
  readonly runner: Readonly<Record<string, string>>;
  /** Whether `secrets.NAME` has a value; the name is in upper case. */
  hasSecret(name: string): boolean;
  /** The Runtime for the labels of `runs-on`; undefined where no machine is like that. */
  runtimeOf(label: string): string | undefined;
}

export interface TranslatedWorkflow {
  /** Name of the Workflow. */
  readonly name: string;
  readonly spec: WorkflowSpec;
  /** Names of the Runtimes that its jobs run on. */
  readonly runtimes: readonly string[];
  readonly findings: readonly GithubFinding[];
  /** Where a field of the spec comes from, by the longest known beginning of its path. */
  readonly origins: ReadonlyMap<string, string>;
}

export type { JobSpec, StepSpec, WorkflowSpec };

export type Map_ = Readonly<Record<string, unknown>>;

export const isMap = (value: unknown): value is Map_ =>
  typeof value === "object" && value !== null && !Array.isArray(value);

/** The members of a map; of anything else none. */
export const membersOf = (value: unknown): [string, unknown][] => (isMap(value) ? Object.entries(value) : []);

/** A text, a list of texts, or nothing, as a list. */
export const listed = (value: unknown): string[] =>
  value === undefined || value === null ? [] : (Array.isArray(value) ? value : [value]).map(String);

/** Text that can be a name of a step or job: what people write above a step has spaces. */
export function nameFrom(text: string, fallback: string): string {
  const plain = text
    .replace(/\$\{\{[\s\S]*?\}\}/g, " ")
    .replace(/[^A-Za-z0-9_]+/g, "-")
    .replace(/^[^A-Za-z]+|[^A-Za-z0-9]+$/g, "")
    .slice(0, 50)
    .replace(/[^A-Za-z0-9]+$/, "");
  return plain === "" ? fallback : plain;
}

/** The name of the Workflow that a file becomes. */
export const workflowName = (file: string): string =>
  nameFrom(
    file
      .replace(/@.*$/, "")
      .replace(/^.*\//, "")
      .replace(/\.ya?ml$/, ""),
    "workflow",
  )
    .toLowerCase()
    .replaceAll("_", "-");

/** Minutes as our durations; a number only. */
export function minutes(value: unknown): string | undefined {
  const number = Number(value);
  return value === undefined || value === null || !(number > 0) ? undefined : `${Math.round(number * 60)}s`;
}
