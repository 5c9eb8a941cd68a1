/** Finds the jobs that a run with `onlyJobs` can start, so that the Runtimes of the other jobs are not required. */
import { propertiesOf } from "#util/json.ts";
import { type Definition, isWorkflow } from "./definition.ts";
import { selectJobs } from "./select-jobs.ts";
import { calledBy } from "./trial.ts";

const jobsOf = ({ object }: Definition): unknown => propertiesOf(object.spec).jobs;

/** Sets `neededJobs` in each definition. A Workflow that a selected job calls needs all of its jobs. */
export function withNeededJobs<T extends Definition>(
  definitions: readonly T[],
  onlyJobs: readonly string[] | undefined,
): readonly T[] {
  const selected = definitions.map((definition) => selectJobs(jobsOf(definition), onlyJobs));
  // Without a selected job, the files have only definitions that a stored Workflow may call.
  if (onlyJobs === undefined || selected.every((jobs) => Object.keys(jobs).length === 0)) return definitions;

  const called = new Set(selected.flatMap((jobs) => calledBy({ jobs })));
  const isCalled = (definition: T) => isWorkflow(definition) && called.has(definition.object.metadata.name);
  for (const name of called) {
    const workflow = definitions.find((each) => isWorkflow(each) && each.object.metadata.name === name);
    for (const next of calledBy(workflow?.object.spec)) called.add(next);
  }

  return definitions.map((definition, index) =>
    isCalled(definition) ? definition : { ...definition, neededJobs: selected[index] },
  );
}
