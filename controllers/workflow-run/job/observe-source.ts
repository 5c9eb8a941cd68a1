/** Reports what the Git source of a workflow means for the start of a job. */

import { maxGitSources, sourceJobId } from "#api/sources/git.ts";
import { hasEnded } from "#api/workflows/phases.ts";
import { notSucceeded } from "#machines/lib/text.ts";
import { commitUseOf } from "#workflows/git/commit-use.ts";
import { evaluateGit, fetchedFor } from "#workflows/git/fetched.ts";
import { fetchOf } from "#workflows/plan.ts";
import { memberOf } from "#workflows/values/values.ts";
import { decidedSources, fetchResult, providesSource, whyCommitIsRejected } from "../run/git-sources.ts";
import type { JobContext } from "./context.ts";

/** Jobs without files wait too, so that `run.commit` has one value, and called Workflows can share the source. */
export function isSourcePending(context: JobContext): boolean {
  const { plan, job, gitArtifact } = context;
  if (plan.source?.fetch === undefined || gitArtifact !== undefined || fetchOf(job) !== undefined) return false;
  return whyUnavailable(context) === undefined;
}

/** Reports that the run will not get its Git source, and how the job depends on the source. */
export function sourceFailure(context: JobContext) {
  const { plan, job, gitArtifact } = context;
  if (plan.source?.fetch === undefined || gitArtifact !== undefined) return undefined;

  const cause = whyUnavailable(context);
  return cause === undefined
    ? undefined
    : { ...commitUseOf(plan, job), message: `the source is not available: ${cause}` };
}

/** Returns the commit of the source that the job would fetch, if the run already has that source. */
export function alreadyFetchedCommit(context: JobContext): string | undefined {
  return fetchedFor(decidedSources(context), fetchOf(context.job), context.values)?.commit;
}

/** Returns why the source job cannot start. */
export function whyCannotFetch({ job, values, runtimeOf }: JobContext): string | undefined {
  const fetch = fetchOf(job);
  if (fetch === undefined) return undefined;

  const declared = evaluateGit(fetch, values);
  if (!declared.ok) return declared.message;

  const runtime = runtimeOf(fetch.git["runs-on"]);
  if (runtime === undefined || runtime.spec.artifactStore !== undefined) return undefined;
  return `Runtime ${runtime.metadata.name} cannot store the source; set spec.artifactStore in the Runtime`;
}

function whyUnavailable(context: JobContext): string | undefined {
  const { plan, jobs, values } = context;
  const job = memberOf(jobs, sourceJobId);
  if (job === undefined || !hasEnded(job.phase)) return undefined;
  if (!providesSource(job)) return notSucceeded(`job ${sourceJobId}`, job);

  const decided = decidedSources(context);
  if (fetchedFor(decided, plan.source?.fetch, values) !== undefined) return undefined;

  const result = fetchResult(job);
  if (result === undefined) return `job ${sourceJobId} has no valid result; retry the run`;

  const conflict = whyCommitIsRejected(context, plan.source?.fetch, result.commit);
  if (conflict !== undefined) return `${conflict}; retry the run`;
  return decided.length < maxGitSources
    ? undefined
    : `a run can use at most ${maxGitSources} different Git sources; split the workflow`;
}
