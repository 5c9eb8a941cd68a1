import type { StepPlan } from "#workflows/plan.ts";
import { compareRunner } from "./compare.ts";
import { fetchRunner } from "./fetch.ts";
import type { StepRunner } from "./runner.ts";

export type StepRunners = Partial<Record<StepPlan["work"]["kind"], StepRunner>>;

/** Fails a step whose add-on is missing. */
const missingRunner: StepRunner = {
  runSpec: () => ({
    ok: false,
    reason: "ExpressionFailed",
    message: "cannot run the step, because the GitHub add-on is not loaded",
  }),
  startsServices: () => false,
  services: () => [],
  title: () => undefined,
  report: (_context, _work, run) => ({ outputs: run.status?.outputs ?? {} }),
};

/** The kinds of steps whose Run is not a plain script. */
export const stepRunners: StepRunners = {
  fetch: fetchRunner,
  compare: compareRunner,
  github: missingRunner,
  builtIn: missingRunner,
};

/** Adds the step runners of an add-on to this process. */
export function useStepRunners(runners: StepRunners = {}): void {
  Object.assign(stepRunners, runners);
}
