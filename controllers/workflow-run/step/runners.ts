import type { StepPlan } from "#workflows/plan.ts";
import { compareRunner } from "./compare.ts";
import { fetchRunner } from "./fetch.ts";
import { githubRunner } from "./github.ts";
import type { StepRunner } from "./runner.ts";

/** The kinds of steps whose Run is not a plain script. */
export const stepRunners: Partial<Record<StepPlan["work"]["kind"], StepRunner>> = {
  github: githubRunner,
  fetch: fetchRunner,
  compare: compareRunner,
  builtIn: githubRunner,
};
