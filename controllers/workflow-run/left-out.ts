/** The jobs of a GitHub workflow that a run leaves out: jobs that were not selected, and jobs for which there is no machine. */
import { excludedByFilter, noMachine } from "#workflows/github/plan/placement.ts";
import { type JobContext, placementIn } from "./job-context.ts";

/** Returns why a job is left out, regardless of the jobs that it needs. */
export function whyNotSelected({ seen, plan, job, instance }: JobContext): string | undefined {
  const selected = seen.run.spec.caller === undefined ? plan.github?.onlyJobs : undefined;
  return selected === undefined || selected.includes(instance?.job ?? job.id)
    ? undefined
    : "--job does not select this job";
}

/** Returns why a job or a matrix instance that is ready to run is left out. */
export function whyLeftOut(context: JobContext): string | undefined {
  const { job, instance, values } = context;
  const settings = values.githubRun?.settings;
  if (settings === undefined || (job.strategy !== undefined && instance === undefined)) return undefined;
  const placement = placementIn(context);
  return (
    excludedByFilter(instance?.values ?? {}, settings) ??
    (placement?.ok && placement.runtime === undefined ? noMachine(placement.labels) : undefined)
  );
}
