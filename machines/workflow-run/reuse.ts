/** The transitions with which a run adopts the results of an earlier run. */

import type { ReuseStatus } from "#api/kinds/workflow-reuse.ts";
import type { JobStatus } from "#api/kinds/workflow-run.ts";
import { sourceJobId } from "#api/sources/git.ts";
import { notSucceeded } from "../lib/text.ts";
import { write } from "../lib/write.ts";
import { facts } from "../work/start.ts";
import { interruptJobs } from "./interrupt.ts";
import { fail, setJobs, type WorkflowRunFields } from "./status.ts";

type RunAttempt = Pick<ReuseStatus, "uid" | "attempt">;

interface Mismatch {
  /** The attempt of the earlier run that this run recorded when it started. */
  readonly recorded?: RunAttempt | undefined;
  /** The current attempt of the earlier run. Absent if that run is neither in the cluster nor in the archive. */
  readonly found?: RunAttempt | undefined;
  readonly message: string;
}

export interface ReuseFacts {
  /** Present if this run and the earlier run do not belong together. */
  readonly mismatch?: Mismatch;
  /** The job that fetches the Git source, if it has ended and the run still has no source. */
  readonly endedFetch?: JobStatus;
  /** Why the rules for reuse reject the request. */
  readonly rejection?: string;
  /** Describes an adopted artifact that has expired or was deleted. */
  readonly artifactLoss?: string;
  /** The plan, and the jobs after they have adopted their results. Absent once the plan is stored. */
  readonly plan?: { readonly reuse: ReuseStatus; readonly jobs: Record<string, JobStatus> };
  readonly now: number;
}

interface GuardArguments {
  readonly context: { readonly status: WorkflowRunFields };
  readonly event: { readonly type: string } & Pick<ReuseFacts, "plan">;
}

export const wasRetried = ({ recorded, found }: Omit<Mismatch, "message">): boolean =>
  recorded !== undefined && found !== undefined && (recorded.uid !== found.uid || recorded.attempt !== found.attempt);

export const reuseGuards = {
  /** The earlier run exists neither in the cluster nor in the archive. */
  earlierRunIsMissing: (_: unknown, { mismatch }: ReuseFacts) => mismatch !== undefined && mismatch.found === undefined,
  /** The earlier run has another UID or attempt than when this run started. */
  earlierRunWasRetried: (_: unknown, { mismatch }: ReuseFacts) => mismatch !== undefined && wasRetried(mismatch),
  /** The earlier run exists and was not retried, but fails a check that also applies at the start. */
  earlierRunIsIneligible: (_: unknown, { mismatch }: ReuseFacts) =>
    mismatch?.found !== undefined && !wasRetried(mismatch),
  /** The job that fetches the Git source has ended without providing the source. */
  sourceIsUnavailable: (_: unknown, { endedFetch }: ReuseFacts) => endedFetch !== undefined,
  /**
   * A job in `reuse.keep` has to run, a job would run without the job that undoes it, no job would run, or the user has
   * confirmed another plan.
   */
  planContradictsRequest: (_: unknown, { rejection }: ReuseFacts) => rejection !== undefined,
  /** An artifact of an adopted job has expired or was deleted before the plan was confirmed. */
  adoptedArtifactIsLost: (_: unknown, { artifactLoss }: ReuseFacts) => artifactLoss !== undefined,
  /** The sources have been compared, and the plan is not stored yet. */
  hasNewPlan: ({ context }: GuardArguments, { plan }: ReuseFacts) =>
    plan !== undefined && context.status.reuse?.jobs === undefined,
  /** The plan is stored, but the other jobs are still waiting. */
  planIsUnconfirmed: ({ context, event }: GuardArguments) =>
    event.plan === undefined && context.status.reuse?.jobs !== undefined && context.status.reuse.confirmed !== true,
};

/** Returns a branch that fails the run. None of the author's jobs has started at that point. */
function failsIf<const Guard extends keyof typeof reuseGuards>(
  type: Guard,
  explain: (event: ReuseFacts) => string | undefined,
) {
  function failReuse(fields: WorkflowRunFields, event: ReuseFacts): WorkflowRunFields {
    const { now } = event;
    const jobs = interruptJobs(fields.jobs, { message: "the run cannot reuse the earlier run", now });
    return fail(setJobs(fields, { jobs }), { reason: "CannotReuse", message: `${explain(event)}`, now });
  }

  return {
    guard: { type, params: facts<ReuseFacts> },
    target: "Failed",
    actions: write(failReuse),
    meta: { writer: "controller", reason: "CannotReuse" },
  } as const;
}

const explainMismatch = ({ mismatch }: ReuseFacts) => mismatch?.message;
const explainFetch = ({ endedFetch }: ReuseFacts) =>
  endedFetch && `the source is not available: ${notSucceeded(`job ${sourceJobId}`, endedFetch)}`;
const explainLoss = ({ artifactLoss }: ReuseFacts) => `a job cannot be kept, because ${artifactLoss}; start a new run`;

function adopt(fields: WorkflowRunFields, { plan }: ReuseFacts): WorkflowRunFields {
  const { jobs = {}, concurrency = [] } = fields;
  return setJobs({ ...fields, ...(plan && { reuse: plan.reuse }) }, { jobs: plan?.jobs ?? jobs, concurrency });
}

function confirm({ reuse, ...fields }: WorkflowRunFields): WorkflowRunFields {
  return { ...fields, ...(reuse && { reuse: { ...reuse, confirmed: true } }) };
}

/** The branches of REUSE_SEEN. */
export const followsReuse = [
  {
    ...failsIf("earlierRunIsMissing", explainMismatch),
    description: "The earlier run was deleted, so its results cannot be adopted.",
  },
  {
    ...failsIf("earlierRunWasRetried", explainMismatch),
    description: "A Retry has made the results of the earlier run obsolete.",
  },
  {
    ...failsIf("earlierRunIsIneligible", explainMismatch),
    description: "The earlier run no longer qualifies for reuse.",
  },
  {
    ...failsIf("sourceIsUnavailable", explainFetch),
    description: "The run has no source to compare with the source of the earlier run.",
  },
  {
    ...failsIf("planContradictsRequest", ({ rejection }) => rejection),
    description: "No plan can satisfy the run's lists of jobs, or the plan is not the one that the user has confirmed.",
  },
  {
    ...failsIf("adoptedArtifactIsLost", explainLoss),
    description: "A job that the plan keeps has lost an artifact.",
  },
  {
    guard: { type: "hasNewPlan", params: facts<ReuseFacts> },
    actions: write(adopt),
    description: "The plan is recorded, and the jobs that it keeps adopt their results in the same write.",
    meta: { writer: "controller" },
  },
  {
    guard: "planIsUnconfirmed",
    actions: write(confirm),
    description: "The earlier run still has the adopted artifacts, so the other jobs can start.",
    meta: { writer: "controller" },
  },
] as const;
