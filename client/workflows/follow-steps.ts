import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { workflowRuns } from "#api/resources.ts";
import { hasEnded } from "#api/workflow-phases.ts";
import type { Place } from "#client/place.ts";
import { watchObject } from "#kube/watch-object.ts";
import { readFamily } from "./family.ts";
import { type StepRun, stepRuns } from "./step-runs.ts";
import { StepStreams } from "./step-streams.ts";
import { readUsedRuns, UsedRunsWatch } from "./used-runs-watch.ts";

export interface FollowSteps {
  /** Steps that have begun before. */
  readonly begun: readonly StepRun[];
  /** Reads the output of a step to its end. Called once for each, for several at a time. */
  readonly show: (step: StepRun) => Promise<void>;
  /** Only this attempt of the jobs. */
  readonly attempt?: number | undefined;
  /** Called when everything that earlier attempts have printed was shown. */
  readonly onCaughtUp?: () => void;
  readonly signal: AbortSignal;
}

/**
 * Shows the output of the steps of a WorkflowRun as they begin, in each job after that of its earlier attempts, until it has ended and
 * everything was shown.
 *
 * @throws DeletedError when the run is deleted
 */
export async function followSteps(
  run: WorkflowRun,
  { begun, show, attempt, onCaughtUp, signal }: FollowSteps,
  place: Place,
): Promise<void> {
  const { name, namespace } = run.metadata;
  const streams = new StepStreams(show, place);
  const caughtUp = streams.earlier(begun).then(onCaughtUp);
  let latest = run;
  const used = new UsedRunsWatch(place, () => streams.current(latest, used.runs(), attempt));
  const onChange = (next: WorkflowRun) => {
    latest = next;
    used.see(next);
    streams.current(next, used.runs(), attempt);
  };
  const until = ({ status }: WorkflowRun) => hasEnded(status?.phase);
  try {
    const ended = await watchObject(workflowRuns, { name, namespace }, { until, onChange, signal }, place);
    await caughtUp;
    if (ended !== undefined) {
      // The watches of those below may be behind, and an attempt may have come and gone between two sights.
      const { steps } = stepRuns(ended, await readFamily(ended, place));
      await streams.earlier(steps.filter((step) => attempt === undefined || step.attempt === attempt));
      streams.current(ended, await readUsedRuns(ended, place), attempt);
    }
    await streams.ended();
  } finally {
    used.stop();
    streams.stop();
  }
}
