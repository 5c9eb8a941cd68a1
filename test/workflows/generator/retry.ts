import type { WorkflowActionSpec } from "#api/kinds/workflow-action.ts";
import type { RandomStream } from "#test/simulation/random-stream.ts";
import { generateInputs } from "./inputs.ts";

export type RetrySpec = NonNullable<WorkflowActionSpec["retry"]>;
export type SkipSpec = NonNullable<WorkflowActionSpec["skip"]>;

/** The IDs of a finished run's jobs and matrix instances. */
export interface RetryTargets {
  readonly all: readonly string[];
  readonly failed: readonly string[];
  readonly hasInputs: boolean;
}

const keptWork = {
  items: { failedItems: true, ignoreCleanup: true },
  both: { failedItems: true, fromFailedStep: true },
  steps: { fromFailedStep: true },
  stepsAfterCleanup: { fromFailedStep: true, ignoreCleanup: true },
  jobsAfterCleanup: { ignoreCleanup: true },
  nothing: {},
};

/** Generates the options of a Retry. Most selectors match a job that failed. */
export function generateRetry(random: RandomStream, { all, failed, hasInputs }: RetryTargets): RetrySpec {
  const options = {
    ...(hasInputs && random.chance(0.4) && { inputs: generateInputs(random) }),
    ...keptWork[
      random.weighted({ items: 2, both: 1, steps: 2, stepsAfterCleanup: 1, jobsAfterCleanup: 2, nothing: 2 })
    ],
  };
  if (all.length === 0 || random.chance(failed.length > 0 ? 0.5 : 0.2)) return options;

  const id = random.pick(failed.length > 0 && random.chance(0.7) ? failed : all);
  return {
    ...options,
    nodeFieldSelector: random.chance(0.1) ? "type=Job" : random.pick([`name=${id}`, `job=${id.split(".")[0]}`]),
    ...(random.chance(failed.includes(id) ? 0.5 : 0.9) && { restartSuccessful: true }),
  };
}

/**
 * Generates a Skip of a job or an instance. Most Skips supply the declared outputs, with a value that can also be a
 * matrix.
 */
export function generateSkip(random: RandomStream, id: string, outputs: readonly string[]): SkipSpec {
  const supplied = random.chance(id.includes(".") ? 0.5 : 0.9) ? outputs : [];
  return {
    nodeFieldSelector: `name=${id}`,
    outputParameters: Object.fromEntries(supplied.map((name) => [name, "[7]"])),
    message: "done by hand",
    ...(random.chance(0.7) && { ignoreCleanup: true }),
  };
}
