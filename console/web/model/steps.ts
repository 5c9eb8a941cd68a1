import type { Run } from "#api/kinds/run.ts";
import type { JobStatus, StepStatus } from "#api/kinds/workflow-run.ts";
import { labels } from "#api/labels.ts";
import type { PlannedJob, PlannedStep } from "#console/protocol.ts";
import { hasFailed } from "#sdk/workflows/failures.ts";

/** A step as the page lists it. The list includes the steps of Actions. */
export interface DisplayStep extends Omit<StepStatus, "steps"> {
  /**
   * Identifies the step within its job, e.g. `build`, or `build/compile` for a step of the Action that `build` uses.
   */
  readonly path: string;
  readonly title: string;
  readonly chart: PlannedStep["chart"];
  readonly script?: string | undefined;
  readonly answers?: PlannedStep["answers"];
}

/** Returns a job's current steps, or its planned steps if it has not started. */
export function displaySteps(job: JobStatus | undefined, planned: PlannedJob | undefined): readonly DisplayStep[] {
  // A kept job ran with the definition of an earlier run.
  const currentSteps = job?.origin === undefined ? planned?.steps : [];
  const plans = new Map(currentSteps?.map((step) => [step.name, step]));
  const steps: readonly StepStatus[] =
    job?.steps ?? [...plans.keys()].map((name) => ({ name, phase: job?.phase === "Skipped" ? "Skipped" : "Waiting" }));
  return steps.flatMap(({ steps: inner = [], ...step }) => {
    const { chart = "step", answers, script, title = step.name } = plans.get(step.name) ?? {};
    return [
      {
        ...step,
        path: step.name,
        title: step.title ?? title,
        chart,
        script,
        ...(answers !== undefined && { answers }),
      },
      ...inner.map((innerStep) => ({
        ...innerStep,
        ...(step.continued && innerStep.phase === "Failed" && { continued: step.continued }),
        path: `${step.name}/${innerStep.name}`,
        title: innerStep.title ?? innerStep.name,
        chart: "step" as const,
      })),
    ];
  });
}

const endedAs: Readonly<Record<string, StepStatus["phase"]>> = {
  Succeeded: "Succeeded",
  Failed: "Failed",
  Timeout: "Failed",
};

/**
 * Reconstructs the steps of an earlier attempt from their Runs, because the status has only the steps of the latest
 * attempt.
 */
export function stepsOfRuns(runs: readonly Run[], planned: PlannedJob | undefined): readonly DisplayStep[] {
  const startOf = ({ status, metadata }: Run) => status?.startTime ?? metadata.creationTimestamp ?? "";
  const nameOf = ({ metadata }: Run) => metadata.labels?.[labels.step] ?? metadata.name;
  const sorted = runs.toSorted((a, b) => startOf(a).localeCompare(startOf(b)));
  return sorted.map((run) => {
    const name = nameOf(run);
    const { title = name, chart, script } = planned?.steps.find((step) => step.name === name) ?? {};
    // All Runs of an Action are labeled with the step that uses it, so they are numbered.
    const part =
      chart === "step-action" ? sorted.filter((other) => nameOf(other) === name).indexOf(run) + 1 : undefined;
    return {
      ...run.status,
      name,
      path: part === undefined ? name : `${name}/${part}`,
      title: part === undefined ? title : `${title} (${part})`,
      chart: "step",
      script,
      phase: endedAs[run.status?.phase ?? ""] ?? "Cancelled",
      runName: run.metadata.name,
    };
  });
}

const isInteresting = (step: DisplayStep) =>
  hasFailed(step) || ["Running", "Suspended", "Stopping"].includes(step.phase);

/** Returns the step that the URL names. Otherwise returns a failed or running step, preferably one with a log. */
export function chosenStep(steps: readonly DisplayStep[], path: string | undefined): DisplayStep | undefined {
  const withLog = ({ runName }: DisplayStep) => runName !== undefined;
  return (
    steps.find((step) => step.path === path) ??
    steps.find((step) => isInteresting(step) && withLog(step)) ??
    steps.find(isInteresting) ??
    steps.findLast(withLog)
  );
}
