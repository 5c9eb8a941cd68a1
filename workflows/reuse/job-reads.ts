/** Combines what the Runs of a job, or the jobs of a called run, have read. */

import type { Reads } from "#api/kinds/reads.ts";
import type { Run } from "#api/kinds/run.ts";
import type { JobStatus } from "#api/kinds/workflow-run.ts";
import { configMapKeyOf, readsField, uniteConfigMaps, uniteInstallations, uniteSources } from "#api/runs/reads.ts";
import { gateOf, type JobPlan, stepsOf, type WorkflowPlan } from "../plan.ts";
import { installOf } from "../source/install.ts";
import { receivesSource } from "../source/source.ts";
import { calledPlans } from "../templates/called-plans.ts";
import { variablesOf } from "../value-from/references.ts";
import { instanceStatuses, memberOf } from "../values/values.ts";

type Jobs = Readonly<Record<string, JobStatus>> | undefined;

/** Returns the ConfigMap values that a job can read, as `NAME/KEY`. They include those of the Workflows that it calls. */
export function configMapKeys(plan: WorkflowPlan, job: JobPlan): string[] {
  const ownKeys = (owner: WorkflowPlan, each: JobPlan) =>
    [...variablesOf(each, owner.env), ...(installOf(owner, each)?.env ?? [])].flatMap(
      (variable) => configMapKeyOf(variable) ?? [],
    );
  const called = [...calledPlans([job]).values()];
  return [
    ...ownKeys(plan, job),
    ...called.flatMap((owner) => [...owner.jobs.values()].flatMap((each) => ownKeys(owner, each))),
  ];
}

/** Whether a job can open the files of any source. Gates have no Runs. */
export function opensFiles(plan: WorkflowPlan, job: JobPlan): boolean {
  const opens = (owner: WorkflowPlan, each: JobPlan) =>
    receivesSource(owner, each) && !(each.work.kind === "steps" && stepsOf(each).every(gateOf));
  const called = calledPlans([job]).values();
  return opens(plan, job) || called.some((owner) => owner.jobs.values().some((each) => opens(owner, each)));
}

/** Returns the statuses that have the records of a job or of its instances. The values of a Skip depend on no file. */
export function workOf(jobs: Jobs, id: string): JobStatus[] {
  const status = memberOf(jobs, id);
  const members = status?.instances === undefined ? [status] : instanceStatuses(jobs, id);
  return members.flatMap((member) => (member === undefined || member.phase === "Skipped" ? [] : member));
}

/** Returns the hashes of the installations that these jobs have used. */
export const installationsOf = (work: readonly JobStatus[]): string[] => [
  ...new Set(work.flatMap(({ reads }) => reads?.installations ?? [])),
];

/** @param runs the Runs of the steps that have started, in order. A Run that was deleted is undefined. */
export function readsOfSteps(plan: WorkflowPlan, job: JobPlan, runs: readonly (Run | undefined)[]): { reads?: Reads } {
  function configMapsOf(run: Run | undefined): Reads["configMaps"] {
    const usesNone = run && ![...(run.spec.env ?? []), ...(run.spec.install?.env ?? [])].some(configMapKeyOf);
    return usesNone ? {} : run?.status?.reads?.configMaps;
  }

  const hasConfigMaps = configMapKeys(plan, job).length > 0;
  // The steps share their files, so the record of the last step covers all of them.
  const source = runs.at(-1)?.status?.reads?.source;
  const installations = uniteInstallations(runs.map((run) => run?.status?.reads));
  return readsField(source, hasConfigMaps ? uniteConfigMaps(runs.map(configMapsOf)) : undefined, installations);
}

/** The result has no files if the jobs have different sources. */
export function readsOfCall(called: WorkflowPlan, jobs: Jobs): { reads?: Reads } {
  const all = [...called.jobs.values()];
  const recordsOf = (selected: readonly JobPlan[]) =>
    selected.flatMap(({ id }) => workOf(jobs, id)).map(({ reads }) => reads);

  const withFiles = all.filter((job) => opensFiles(called, job));
  const withConfigMaps = all.filter((job) => configMapKeys(called, job).length > 0);
  return readsField(
    uniteSources(recordsOf(withFiles).map((reads) => reads?.source)),
    withConfigMaps.length > 0
      ? uniteConfigMaps(recordsOf(withConfigMaps).map((reads) => reads?.configMaps))
      : undefined,
    uniteInstallations(recordsOf(all)),
  );
}
