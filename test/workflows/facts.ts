/** The results of a scenario, in a form that both the interpreter and a cluster can report. */

import type { RunInstall } from "#api/kinds/run-inputs.ts";

type Outputs = Readonly<Record<string, string>> | undefined;

export interface JobOutcome {
  readonly phase: string;
  readonly outputs?: Outputs;
  /** The number of the run from which the result was adopted. */
  readonly origin?: number | undefined;
  readonly steps?: readonly { readonly name: string; readonly phase: string }[];
}

export interface AttemptOutcome {
  /** The number of the run in its scenario, if it is a continuation. */
  readonly run?: number;
  /** The run's final phase, `Stuck` if it never ends, `RetryRejected`, or `Rejected` for an impossible request. */
  readonly phase: string;
  readonly reason?: string | undefined;
  readonly outputs?: Outputs;
  readonly jobs?: Readonly<Record<string, JobOutcome>>;
  /** What the plan of a run with `spec.reuse` does with each job, such as `Keep with a warning`. */
  readonly plan?: Readonly<Record<string, string>> | undefined;
  /** One entry for each start of a script or a Batch, also in Actions and called Workflows. */
  readonly executions?: readonly string[];
}

/** Users send nothing more after such an outcome. */
export const endsScenario = (outcome: AttemptOutcome | undefined): boolean =>
  outcome?.phase === "Stuck" || outcome?.phase === "Rejected";

/** Independent statements, such as `attempt 1: job a` and `Succeeded`. */
export type Facts = ReadonlyMap<string, string>;

/** The code in a generated source. */
export const sourceFile = "code";

export interface FoundFiles {
  readonly code?: string | undefined;
  readonly note?: string | undefined;
}

/**
 * @param saw the script's name, and the values that it read, separated by commas
 * @param contents the files that existed when the script started: {@link sourceFile}, and a note in `$TMPDIR`
 */
export function describeExecution(saw: string, downloads: readonly string[], { code, note }: FoundFiles = {}): string {
  const found = Object.entries({ [sourceFile]: code, note }).filter(([, content]) => content !== undefined);
  const files = [...downloads, ...found.map(([name, content]) => `${name}=${content}`)];
  return [saw, ...files.toSorted().map((file) => `(${file})`)].join(",");
}

/** The manual does not specify which of several failures gives a run its reason, so only these reasons are compared. */
const shutdownReasons = ["Stopped", "Terminated", "TimedOut"];

export function factsByAttempt(outcomes: readonly AttemptOutcome[]): Facts[] {
  return outcomes.map(({ run, phase, reason = "", outputs, jobs = {}, plan = {}, executions = [] }, index) => {
    const facts = new Map<string, string>();
    const attempt = `attempt ${index + 1 - outcomes.findIndex((first) => first.run === run)}`;
    const prefix = run === undefined ? attempt : `run ${run}, ${attempt}`;
    const add = (subject: string, value: string) => facts.set(`${prefix}: ${subject}`, value);
    const addOutputs = (owner: string, values: Outputs = {}) => {
      // The name of a Batch is not predictable.
      for (const [key, value] of Object.entries(values))
        if (value && key !== "batch") add(`output ${key} of ${owner}`, value);
    };

    add("run", shutdownReasons.includes(reason) ? `${phase} (${reason})` : phase);
    addOutputs("the run", outputs);
    for (const [id, decision] of Object.entries(plan)) add(`plan for ${id}`, decision);
    for (const [id, job] of Object.entries(jobs)) {
      add(`job ${id}`, job.origin === undefined ? job.phase : `${job.phase} in run ${job.origin}`);
      addOutputs(id, job.outputs);
      for (const step of job.steps ?? []) if (step.phase !== "Skipped") add(`step ${id}/${step.name}`, step.phase);
    }

    for (const [name, starts] of Map.groupBy(executions, (execution) => execution.split(",")[0] ?? "")) {
      add(
        `executions of ${name}`,
        starts
          .map((start) => `[${start.slice(name.length + 1)}]`)
          .sort()
          .join(" "),
      );
    }

    return facts;
  });
}

/** Identifies the packages that an execution has. */
export const describePackages = ({ language, file, groups, extras }: Omit<RunInstall, "env">): string =>
  `packages(${[language, file, groups, extras].join(";")})`;
