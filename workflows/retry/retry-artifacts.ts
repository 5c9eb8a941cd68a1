/** Lists the artifacts that the jobs of a retry set need from kept jobs. */
import type { ArtifactRef } from "#api/kinds/artifact-ref.ts";
import type { JobStatus } from "#api/kinds/workflow-run.ts";
import type { NeededArtifact } from "#machines/workflow-action/needed-artifacts.ts";
import { artifactUses } from "../artifacts/artifact-uses.ts";
import { isFromJob } from "../compile/references.ts";
import { artifactsUsedBy, type JobPlan, type WorkflowPlan } from "../plan.ts";
import { memberOf } from "../values/values.ts";
import { hasWorkLeft, instanceKeys, neverRan, type RetrySet } from "./job-work.ts";

type Jobs = Readonly<Record<string, JobStatus>>;

/** @param runUids UIDs of the WorkflowRun's Runs that still exist, or undefined if no artifact depends on its Run */
export function* neededArtifacts(
  plan: WorkflowPlan,
  jobs: Jobs,
  set: RetrySet,
  runUids: ReadonlySet<string> | undefined,
): Generator<NeededArtifact> {
  for (const job of plan.jobs.values().filter(({ id }) => set.has(id))) {
    const isOptional = mayStaySkipped(plan, job, jobs, set);
    for (const [part, source] of artifactsUsedBy(job)) {
      // Computed names and patterns are resolved when the job is ready.
      if (!isFromJob(source) || source.isPattern || source.name.expressions.length > 0) continue;

      const producer = source.job;
      const name = source.name.text;
      const rerun = set.get(producer);
      if (rerun === "all") continue;

      const keptIds = keptIdsOf(producer, jobs, set);
      const refs = keptIds.flatMap((id) => memberOf(memberOf(jobs, id)?.artifacts, name) ?? []);
      // The Runs of a called Workflow or an adopted job belong to another WorkflowRun. The status keeps the artifacts.
      const isAdopted = keptIds.some((id) => memberOf(jobs, id)?.origin !== undefined);
      const holders = isAdopted || plan.jobs.get(producer)?.work.kind === "workflow" ? undefined : runUids;
      yield {
        name,
        consumer: job.id,
        part,
        producer,
        isOptional: source.perInstance ?? isOptional,
        isProducerSkipped: memberOf(jobs, producer)?.reason === "SkippedByUser",
        hasReopenedInstances: rerun?.some(({ runs }) => runs) === true,
        produced: refs.length,
        deleted: refs.filter((ref) => holders?.has(producingRunUid(ref)) === false).length,
      };
    }

    yield* neededFromAdoptedCalls(job, jobs, set);
  }
}

/** Returns the IDs under which the status keeps a job or some of its instances. */
function keptIdsOf(id: string, jobs: Jobs, set: RetrySet): string[] {
  const rerun = set.get(id);
  if (rerun === "all") return [];

  const keptInstances = rerun?.flatMap(({ from, runs }) => (from === undefined || runs ? [] : [from]));
  return keptInstances ?? [id, ...instanceKeys(jobs, id)];
}

/** `actions/download-artifact` only searches this run's calls, and an adopted call belongs to an earlier run. */
function neededFromAdoptedCalls(job: JobPlan, jobs: Jobs, set: RetrySet): NeededArtifact[] {
  const isAdoptedCall = (id: string): boolean => {
    const status = memberOf(jobs, id);
    return status?.origin !== undefined && status.workflowRunName !== undefined;
  };

  const canRun = memberOf(jobs, job.id)?.reason !== "LeftOut";

  return artifactUses(job)
    .filter(
      ({ producer, seesCalledRuns }) => canRun && seesCalledRuns && keptIdsOf(producer, jobs, set).some(isAdoptedCall),
    )
    .map(({ producer }) => ({
      name: "*",
      consumer: job.id,
      part: "actions/download-artifact",
      producer,
      isOptional: false,
      isProducerSkipped: false,
      isOfAdoptedCall: true,
      hasReopenedInstances: false,
      produced: 0,
      deleted: 0,
    }));
}

/** Whether a condition, or a kept dependency that did not pass, can skip a skipped job again. */
function mayStaySkipped(plan: WorkflowPlan, job: JobPlan, jobs: Jobs, set: RetrySet): boolean {
  if (!neverRan(memberOf(jobs, job.id))) return false;
  return [job.id, ...job.ancestors].some((id) => {
    const status = memberOf(jobs, id);
    return set.has(id) ? plan.jobs.get(id)?.if !== undefined : neverRan(status) || hasWorkLeft(status);
  });
}

const producingRunUid = ({ location }: ArtifactRef): string =>
  /runs\/([^/]+)\/artifacts\//.exec(JSON.stringify(location))?.[1] ?? "";
