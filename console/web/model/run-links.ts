/**
 * URLs inside a WorkflowRun: `/JOB/STEP?attempt=1.2&try=1&line=7`. `attempt` has the attempt of each job in the job's
 * path, and `try` is the attempt of the step's Run.
 */
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import type { JobNode, Pins } from "./job-tree.ts";
import { runPath, withQuery } from "./paths.ts";
import type { DisplayStep } from "./steps.ts";

export interface RunLinks {
  readonly overview: string;
  /** Links to a job or step. The link follows later attempts, unless an earlier attempt is shown. */
  to(job: JobNode, step?: DisplayStep): string;
  /** Links to another attempt of a job. */
  toAttempt(job: JobNode, attempt: number, step?: DisplayStep): string;
  /** Links to one log. The link stays valid after any retry. */
  toLog(job: JobNode, step: DisplayStep, line?: number, stepAttempt?: number): string;
}

/** @param name the name or UID by which the page was opened */
export function linksOf({ metadata }: WorkflowRun, name = metadata.name): RunLinks {
  const { namespace = "" } = metadata;
  const pinned = (job: JobNode, attempts: readonly number[], step?: DisplayStep) =>
    withQuery(runPath(namespace, name, job.path, step?.path), { attempt: attempts.join(".") });
  return {
    overview: withQuery(runPath(namespace, name), { view: "overview" }),
    to: (job, step) =>
      job.isEarlier ? pinned(job, job.attempts, step) : runPath(namespace, name, job.path, step?.path),
    toAttempt: (job, attempt, step) => pinned(job, job.attempts.with(-1, attempt), step),
    toLog: (job, step, line, stepAttempt = step.attempt ?? 1) =>
      withQuery(pinned(job, job.attempts, step), {
        // The Runs of an earlier attempt are labeled only with the step that uses the Action, so its steps need the
        // Run's name.
        run: step.path === step.name ? undefined : step.runName,
        try: String(stepAttempt),
        line: line?.toString(),
      }),
  };
}

/** Parses a URL parameter that is a positive number. */
export const numberIn = (text: string | undefined): number | undefined =>
  /^[1-9]\d{0,8}$/.test(text ?? "") ? Number(text) : undefined;

export function pinsIn(job: string | undefined, attempt: string | undefined): Pins {
  const ids = job?.split("/") ?? [];
  return new Map(
    (attempt?.split(".") ?? []).slice(0, ids.length).flatMap((text, level) => {
      const number = numberIn(text);
      return number === undefined ? [] : [[ids.slice(0, level + 1).join("/"), number] as const];
    }),
  );
}
