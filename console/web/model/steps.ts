import type { JobStatus, StepStatus } from "#api/kinds/workflow-run.ts";
import type { PlannedJob, PlannedStep } from "#console/protocol.ts";

/** A step as the page lists it. The list includes the steps of Actions. */
export interface ShownStep extends Omit<StepStatus, "steps"> {
  /** Tells it apart in its job: `build`, or `build/compile` in the Action that `build` uses. */
  readonly path: string;
  readonly chart: PlannedStep["chart"];
  readonly answers?: PlannedStep["answers"];
}

/** The steps of a job as they are; before it has begun, as they are planned. */
export function shownSteps(job: JobStatus | undefined, planned: PlannedJob | undefined): readonly ShownStep[] {
  const plans = new Map(planned?.steps.map((step) => [step.name, step]));
  const steps: readonly StepStatus[] =
    job?.steps ?? [...plans.keys()].map((name) => ({ name, phase: "Waiting" as const }));
  return steps.flatMap(({ steps: inner = [], ...step }) => {
    const { chart = "step", answers } = plans.get(step.name) ?? {};
    return [
      { ...step, path: step.name, chart, ...(answers !== undefined && { answers }) },
      ...inner.map((one) => ({ ...one, path: `${step.name}/${one.name}`, chart: "step" as const })),
    ];
  });
}

const isInteresting = ({ phase }: ShownStep) => ["Failed", "Running", "Suspended", "Stopping"].includes(phase);

/** Returns the step that the URL names. Otherwise returns a failed or running step, preferably one with a log. */
export function chosenStep(steps: readonly ShownStep[], path: string | undefined): ShownStep | undefined {
  const withLog = ({ runName }: ShownStep) => runName !== undefined;
  return (
    steps.find((one) => one.path === path) ??
    steps.find((one) => isInteresting(one) && withLog(one)) ??
    steps.find(isInteresting) ??
    steps.findLast(withLog)
  );
}
