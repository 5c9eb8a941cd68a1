import { under } from "#workflows/compile/field-error.ts";
import { listed } from "#workflows/compile/written-values.ts";
import type { GithubStep } from "#workflows/step-runner/protocol.ts";
import { type GithubJob, type Problem, type WrittenStep, warning } from "./model.ts";

export interface PlacedStep<Step = GithubStep> {
  readonly step: Step;
  /** The field in the file. */
  readonly path: string;
}

/** Lists the steps of a job, including the steps in `parallel` groups. */
export function flatSteps({ steps = [] }: GithubJob, path: string): PlacedStep<WrittenStep>[] {
  return steps.flatMap((step, index) => {
    const at = under(path, "steps", index);
    return (
      step.parallel?.map((inner, number) => ({ step: inner, path: under(at, "parallel", number) })) ?? [
        { step, path: at },
      ]
    );
  });
}

const neverEnds = "kruntimes cannot run a background step that no later step waits for";
const backgroundAdvice = "Start the program with & in an ordinary step.";

/**
 * The steps of a job run one at a time, so `wait` and `cancel` have nothing to do. A background step that may never end
 * fails.
 */
export function sequentialSteps(job: GithubJob, path: string): { steps: PlacedStep[]; warnings: Problem[] } {
  const allSteps = flatSteps(job, path);
  const inOrder = (at: string) =>
    warning(at, "kruntimes runs these steps one at a time", "Make sure that no step waits for another step.");
  const warnings = (job.steps ?? []).flatMap(({ parallel }, index) =>
    parallel ? [inOrder(under(path, "steps", index, "parallel"))] : [],
  );
  const steps = allSteps.flatMap(({ step: { background, ...step }, path: at }, index): PlacedStep[] => {
    if (step.run === undefined && step.uses === undefined) return [];
    if (background !== true) return [{ step, path: at }];

    const { id = "", name, if: condition } = step;
    const later = allSteps.slice(index + 1).map((step) => step.step);
    const ends =
      later.some((each) => "wait-all" in each || listed(each.wait).includes(id)) &&
      !later.some(({ cancel }) => cancel === id);
    const field = under(at, "background");
    warnings.push(ends ? inOrder(field) : warning(field, `${neverEnds}, so this step fails`, backgroundAdvice));
    const run = `echo "::error::${neverEnds}. ${backgroundAdvice}"; exit 1`;
    const failing = {
      ...(id && { id }),
      ...(name && { name }),
      ...(condition !== undefined && { if: condition }),
      shell: "sh",
      run,
    };
    return [{ step: ends ? step : failing, path: at }];
  });
  return { steps, warnings };
}
