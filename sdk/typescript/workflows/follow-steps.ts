import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import type { ClientContext } from "#sdk/context.ts";
import { readFamily } from "./family.ts";
import { type StepRun, stepRuns } from "./step-runs.ts";
import { StepStreams } from "./step-streams.ts";
import { type WholeRun, watchWorkflowRun } from "./watch-run.ts";

export interface FollowSteps {
  /** Steps that have already started. */
  readonly begun: readonly StepRun[];
  /** Reads a step's output to the end. Called once per step, possibly concurrently. */
  readonly show: (step: StepRun) => Promise<void>;
  /** Limits the output to this attempt of the jobs. */
  readonly attempt?: number | undefined;
  /** Called after all output of earlier attempts has been shown. */
  readonly onCaughtUp?: () => void;
  /** Called after each change to the run or one of its descendants. */
  readonly onChange?: (now: WholeRun) => void;
  readonly signal: AbortSignal;
}

/**
 * Shows the output of a WorkflowRun's steps as they start, until the run has finished and all output is shown. Within a job,
 * the output of earlier attempts comes first.
 *
 * @returns the final state, or undefined if the signal was aborted first
 * @throws DeletedError if the run is deleted
 */
export async function followSteps(
  run: WorkflowRun,
  { begun, show, attempt, onCaughtUp, onChange, signal }: FollowSteps,
  context: ClientContext,
): Promise<WholeRun | undefined> {
  const streams = new StepStreams(show, context);
  const caughtUp = streams.earlier(begun).then(onCaughtUp);
  const see = (now: WholeRun) => {
    streams.current(now.run, now.used, attempt);
    onChange?.(now);
  };
  try {
    const ended = await watchWorkflowRun(run, { onChange: see, signal }, context);
    await caughtUp;
    if (ended !== undefined) {
      await streams.ended();
      // An attempt may have started and finished between two observations.
      const { steps } = stepRuns(ended.run, await readFamily(ended.run, context));
      await streams.earlier(steps.filter((step) => attempt === undefined || step.attempt === attempt));
      see(ended);
    }
    await streams.ended();
    return ended;
  } finally {
    streams.stop();
  }
}
