/** Finds the plans that would be right or wrong depending on a fact that only the user knows. */

import { listOf } from "#util/list-of.ts";
import { givenInputs } from "../inputs/run-inputs.ts";
import type { JobPlan } from "../plan.ts";
import type { RetrySet } from "../retry/job-work.ts";
import { cleanupFacts, mayUndoAnything, workAtRisk } from "../retry/undone-jobs.ts";
import { instanceStatuses, memberOf, runValues } from "../values/values.ts";
import type { RunPair } from "./run-pair.ts";
import { isSelected } from "./selection.ts";

/** A renamed input would silently get its default instead of the value of the earlier run. */
export function whyInputMayBeRenamed({ current, earlier }: RunPair): string | undefined {
  const dropped = Object.keys(givenInputs(earlier.run)).filter((name) => !current.plan.inputs.has(name));
  const added = [...current.plan.inputs.keys()].filter((name) => !earlier.plan.inputs.has(name));
  const isGiven = (name: string) => Object.hasOwn(givenInputs(current.run), name);
  // Each new input that has a value can be the new name of one dropped input.
  if (added.every(isGiven) || added.filter(isGiven).length >= dropped.length) return undefined;

  const missing = listOf(added.filter((name) => !isGiven(name)));
  return `${earlier.run.metadata.name} has a value for ${listOf(dropped)}, which the Workflow may have renamed to ${missing}; set the new input with --set or --upload (spec.inputs)`;
}

/** As in a Retry, only `undoes` shows whether a cleanup job has reversed the work before it. */
export function whyWorkMayBeUndone(pair: RunPair, set: RetrySet): string | undefined {
  const { current, earlier } = pair;
  const accepted = current.run.spec.reuse?.keep ?? [];

  for (const cleanup of earlier.plan.jobs.values().filter(mayUndoAnything)) {
    const kept = neededAfter(cleanup, pair, set).filter((id) => keepsSuccess(id, pair, set) && !accepted.includes(id));
    if (kept.length === 0) continue;

    const declare = current.plan.jobs.has(cleanup.id)
      ? `name the jobs that ${cleanup.id} reverses in its undoes, or set undoes: [] if there are none; alternatively, `
      : "";
    return `the work of ${listOf(kept)} would be kept, but the cleanup job ${cleanup.id} has already run and may have undone it; ${declare}name each job in --rerun or --keep (spec.reuse)`;
  }

  return undefined;
}

/** Returns the jobs after which a job of the earlier run has cleaned up, and whose work the new run relies on. */
function neededAfter(cleanup: JobPlan, { current, earlier }: RunPair, set: RetrySet): readonly string[] {
  const edited = current.plan.jobs.get(cleanup.id);
  if (edited?.undoes !== undefined) return [];

  const last = { jobs: earlier.run.status?.jobs ?? {}, values: runValues(current.run, current.inputs) };
  const { ranAfter = [] } = cleanupFacts(cleanup, { ...last, plan: earlier.plan });
  const atRisk = edited === undefined ? [] : workAtRisk(edited, { ...last, plan: current.plan }, set);
  // Without the dependency, the new run would forget that the cleanup has run.
  return ranAfter.filter((id) => atRisk.includes(id) || !edited?.ancestors.includes(id));
}

/** Whether the new run adopts a successful result of a job, or of one of its instances. */
function keepsSuccess(id: string, { current, earlier }: RunPair, set: RetrySet): boolean {
  const { jobs } = earlier.run.status ?? {};
  const work = set.get(id);
  if (work === "all" || !current.plan.jobs.has(id)) return false;
  if (work !== undefined && !(isSelected(current.plan, current.run.spec, id) && work.some(({ runs }) => !runs)))
    return false;

  return [memberOf(jobs, id), ...instanceStatuses(jobs, id)].some((status) => status?.phase === "Succeeded");
}
