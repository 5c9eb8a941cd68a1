/** Observes the facts that the rules in `machines/rerun/` need for a run with `spec.reuse`. */

import type { JobStatus } from "#api/kinds/workflow-run.ts";
import type { RerunJob, ReuseFacts } from "#machines/rerun/facts.ts";
import { artifactUses } from "../artifacts/artifact-uses.ts";
import { gateDeciders } from "../gates/switches.ts";
import { callOf, hasGate, type JobPlan } from "../plan.ts";
import { neverRan, type RerunInstance } from "../retry/job-work.ts";
import { requestedWork } from "../retry/requested-work.ts";
import { rerunFacts } from "../retry/rerun-facts.ts";
import { hasRunAfter } from "../retry/undone-jobs.ts";
import { memberOf, runValues } from "../values/values.ts";
import { changesOf, hasEditedMatrix } from "./job-changes.ts";
import { asksToKeepItems } from "./kept-items.ts";
import { obstacleOf } from "./obstacles.ts";
import type { Change, RunPair } from "./run-pair.ts";
import { writtenJobs } from "./selection.ts";
import { replacedSenderInput } from "./untrusted-text.ts";

/** A part of a job is some instances of its matrix, or the unfinished items of its batch. */
export interface ReusedJob extends RerunJob<readonly RerunInstance[] | "items"> {
  readonly changes: readonly Change[];
  /** Its matrix has no values. */
  readonly error: string | undefined;
}

/** Returns the facts of the written jobs. The Git source is left out, because its changes are judged file by file. */
export function reuseFacts(pair: RunPair, now: number): ReusedJob[] {
  const { current, earlier } = pair;
  const written = writtenJobs(current.plan);
  const deciders = gateDeciders(current.definition.spec, current.definition.templates);
  const obstacles = new Map(written.map((job) => [job.id, obstacleOf(job, pair, now)]));

  // The conditions of the new run see neither the failures of the earlier run nor the jobs that no longer exist.
  const isUsable = ([key]: [string, JobStatus]) => {
    const [id = key] = key.split(".");
    return obstacles.has(id) && obstacles.get(id) === undefined;
  };
  const jobs = Object.fromEntries(Object.entries(earlier.run.status?.jobs ?? {}).filter(isUsable));
  const last = { plan: current.plan, jobs, values: runValues(current.run, current.inputs) };
  const editedMatrices = new Set(written.filter((job) => hasEditedMatrix(job, pair)).map(({ id }) => id));
  const choice = { restartSuccessful: false, changed: new Set<string>(), editedMatrices, values: last.values };

  return written.map((job) => {
    const changes = changesOf(job, pair);
    const before = earlier.plan.jobs.get(job.id);
    const { work, error } = requestedWork(current.plan, job, jobs, choice);
    return {
      ...rerunFacts(job, last),
      ...usesOfResult(job, pair),
      changes,
      error,
      requested: asksToKeepItems(job, pair) ? "items" : work,
      hadGate: before !== undefined && hasGate(before),
      obstacle: obstacles.get(job.id),
      changed: changes[0]?.subject,
      outdated: changes.find(({ message }) => message)?.message,
      isAccepted: current.run.spec.reuse?.keep?.includes(job.id) === true,
      gateReader: deciders.get(job.id),
      untrustedInput: changes.length > 0 ? replacedSenderInput(job, pair) : undefined,
    };
  });
}

function usesOfResult(job: JobPlan, { current, earlier }: RunPair): Pick<ReuseFacts, "undoneBy" | "downloadedBy"> {
  const jobs = earlier.run.status?.jobs ?? {};
  if (neverRan(memberOf(jobs, job.id))) return {};

  const undoesJob = (other: JobPlan | undefined) => other?.undoes?.includes(job.id) === true;
  const downloads = (other: JobPlan) =>
    artifactUses(other).some(({ producer, seesCalledRuns }) => seesCalledRuns && producer === job.id);
  const currentJobs = [...current.plan.jobs.values()];
  return {
    undoneBy: [...earlier.plan.jobs.values(), ...currentJobs]
      .filter((other) => undoesJob(other) && hasRunAfter(other, job.id, jobs))
      .map(({ id }) => ({ id, stillUndoes: undoesJob(current.plan.jobs.get(id)) })),
    downloadedBy: callOf(job) === undefined ? [] : currentJobs.filter(downloads).map(({ id }) => id),
  };
}
