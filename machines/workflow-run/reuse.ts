/** The transitions with which a run adopts the results of an earlier run. */

import type { ReuseStatus } from "#api/kinds/workflow-reuse.ts";
import type { JobStatus } from "#api/kinds/workflow-run.ts";
import { write } from "../lib/write.ts";
import { facts } from "../work/start.ts";
import { interruptJobs } from "./interrupt.ts";
import { fail, setJobs, type WorkflowRunFields } from "./status.ts";

export interface ReuseFacts {
  /** Why the earlier run cannot be reused. */
  readonly problem?: string;
  /** The plan, and the jobs after they have adopted their results. Absent once the plan is stored. */
  readonly plan?: { readonly reuse: ReuseStatus; readonly jobs: Record<string, JobStatus> };
  readonly now: number;
}

interface GuardArguments {
  readonly context: { readonly status: WorkflowRunFields };
  readonly event: { readonly type: string } & Pick<ReuseFacts, "plan">;
}

export const reuseGuards = {
  /** The earlier run is missing, was retried or has lost an artifact, or the plan contradicts the request. */
  reuseHasProblem: (_: unknown, { problem }: ReuseFacts) => problem !== undefined,
  /** The sources have been compared, and the plan is not stored yet. */
  hasNewPlan: ({ context }: GuardArguments, { plan }: ReuseFacts) =>
    plan !== undefined && context.status.reuse?.jobs === undefined,
  /** The plan is stored, but the other jobs are still waiting. */
  planIsUnconfirmed: ({ context, event }: GuardArguments) =>
    event.plan === undefined && context.status.reuse?.jobs !== undefined && context.status.reuse.confirmed !== true,
};

function failReuse(fields: WorkflowRunFields, { problem: message = "", now }: ReuseFacts): WorkflowRunFields {
  const jobs = interruptJobs(fields.jobs, { message: "the run cannot reuse the earlier run", now });
  return fail(setJobs(fields, { jobs }), { reason: "CannotReuse", message, now });
}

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
    guard: { type: "reuseHasProblem", params: facts<ReuseFacts> },
    target: "Failed",
    actions: write(failReuse),
    description: "The earlier run cannot be reused. None of the author's jobs has started.",
    meta: { writer: "controller", reason: "CannotReuse" },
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
