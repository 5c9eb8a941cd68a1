import type { RandomStream } from "#test/simulation/random-stream.ts";
import { editsBetween } from "../edits.ts";
import type { AttemptOutcome } from "../facts.ts";
import { type Continuation, inheritedProgram, type ScenarioRun } from "../scenario.ts";
import { editProgram } from "./edit.ts";
import { workflowOf } from "./program.ts";

export interface EarlierRun extends ScenarioRun {
  /** How its last attempt ends. */
  readonly outcome: AttemptOutcome | undefined;
}

/** Generates the edits and the request for another run. A few requests break a rule of the manual. */
export function generateContinuation(
  random: RandomStream,
  earlier: EarlierRun,
  runtime: string,
): Omit<Continuation, "attempts"> {
  const { jobs = {} } = earlier.outcome ?? {};
  const failed = Object.keys(jobs).filter((id) => jobs[id]?.phase === "Failed");
  const before = inheritedProgram(earlier);
  const after = editProgram(random, before, { failed, runtime, version: `v${earlier.number + 1}` });

  // A suspension holds the comparison of the sources, so that a Stop can come before the plan.
  if (workflowOf(after).source !== undefined && random.chance(0.15)) after.run.suspend = true;

  const ids = Object.keys(workflowOf(after).jobs);
  const succeeded = ids.filter((id) => jobs[id]?.phase === "Succeeded");
  const edits = editsBetween(before, after);
  const edited = succeeded.filter((id) => edits.some(({ path }) => path.includes(`/jobs/${id}/`)));
  const keepable = random.pick([edited, edited, succeeded, succeeded, ids].filter((list) => list.length > 0));

  const isPartial = random.chance(0.18);
  const isTrial = isPartial || earlier.program.run.trial !== undefined ? random.chance(0.95) : random.chance(0.1);
  const reuse = {
    ...(random.chance(0.2) && { rerun: [random.pick(ids)] }),
    ...(random.chance(edited.length > 0 ? 0.35 : 0.15) && { keep: [random.pick(keepable)] }),
  };
  return {
    edits,
    ...((!isPartial || random.chance(0.75)) && { reuse }),
    ...(isPartial && { onlyJobs: [...new Set([random.pick(ids), ...random.some(ids, 0.15)])] }),
    ...(isTrial && { trial: {} }),
  };
}
