import {
  type ConcurrencyStatus,
  type JobStatus,
  maxListedJobs,
  type WorkflowRun,
  type WorkflowRunStatus,
} from "#api/kinds/workflow-run.ts";
import { labels } from "#api/labels.ts";
import { hasEnded } from "#api/workflows/phases.ts";
import {
  concurrencyMachine,
  concurrencyStatus,
  newMembership,
  restoreConcurrency,
} from "#machines/concurrency/machine.ts";
import { step } from "#machines/lib/settle.ts";
import { timestamp } from "#util/time.ts";
import { limitProblem, queueConflict } from "#workflows/compile/concurrency.ts";
import { type ContextValues, evaluateTemplate } from "#workflows/expressions/evaluate.ts";
import type { ConcurrencyPlan } from "#workflows/plan.ts";
import { evaluateFlag } from "../conditions.ts";
import { groupName, maxGroup } from "./group-name.ts";
import type { GroupEvents } from "./groups.ts";

/**
 * The concurrency group memberships of one run and its jobs during one reconcile. A member holds its group only after
 * its membership is stored.
 */
export class GroupMemberships {
  readonly #all: Map<string | undefined, ConcurrencyStatus>;
  readonly #isBackfill: boolean;

  /** @param root the top-level run */
  constructor({ concurrency = [] }: WorkflowRunStatus, events: GroupEvents | undefined, root: WorkflowRun) {
    this.#isBackfill = root.metadata.labels?.[labels.backfill] !== undefined;
    const memberships = concurrency.map((membership) => {
      const event = events?.get(membership.job);
      return event
        ? concurrencyStatus(step(concurrencyMachine, restoreConcurrency(membership), event).snapshot)
        : membership;
    });
    this.#all = new Map(memberships.map((membership) => [membership.job, membership]));
  }

  /** @param job absent for the run itself */
  of(job?: string): ConcurrencyStatus | undefined {
    return this.#all.get(job);
  }

  /** Joins a group, unless the run or job is already a member. Invalid settings cancel the membership. */
  join(job: string | undefined, plan: ConcurrencyPlan, values: ContextValues, now: number): void {
    // If the status cannot list another member, the job tries again in a later reconcile.
    if (this.#all.has(job) || this.#all.size > maxListedJobs) return;

    const base = { ...(job !== undefined && { job }), joinTime: timestamp(now) };
    const reject = (problem: string) => {
      const joined = restoreConcurrency(newMembership({ ...base, group: "" }));
      const event = { type: "SETTINGS_INVALID", message: `concurrency: ${problem}` } as const;
      this.#all.set(job, concurrencyStatus(step(concurrencyMachine, joined, event).snapshot));
    };

    const name = evaluateTemplate(plan.group, values);
    const group = name.ok ? name.value.toLowerCase() : "";
    if (group === "" || group.length > maxGroup) {
      reject(name.ok ? `a group name must have 1 to ${maxGroup} characters` : name.message);
      return;
    }

    const policy = policyOf(plan, values);
    if ("problem" in policy) {
      reject(policy.problem);
      return;
    }

    // A member with a limit is queued, so a backfill displaces neither the scheduled run nor its own runs.
    const applied = this.#isBackfill ? ({ limit: policy.limit ?? 1, queue: "max" } as const) : policy;
    this.#all.set(job, newMembership({ ...base, group: groupName(group, plan.repository?.(values)), ...applied }));
  }

  /** Returns the memberships. Finished jobs are omitted. */
  remaining(jobs: Readonly<Record<string, JobStatus>>): ConcurrencyStatus[] {
    return [...this.#all.values()].filter(({ job }) => job === undefined || !hasEnded(jobs[job]?.phase));
  }
}

function policyOf(
  plan: ConcurrencyPlan,
  values: ContextValues,
): Pick<ConcurrencyStatus, "cancelInProgress" | "queue" | "limit"> | { readonly problem: string } {
  if (plan.limit !== undefined) {
    const limit = evaluateTemplate(plan.limit, values);
    if (!limit.ok) return { problem: limit.message };

    const problem = limitProblem(limit.value);
    return problem === undefined ? { limit: Number(limit.value), queue: "max" } : { problem };
  }

  const cancelInProgress = evaluateFlag(plan.cancelInProgress, () => ({ ok: true, values }));
  const queue = plan.queue && evaluateTemplate(plan.queue, values);
  if (queue?.ok === false) return { problem: queue.message };
  if (queue?.value === "max") return cancelInProgress ? { problem: queueConflict } : { queue: "max" };
  if (queue?.value && queue.value !== "single") return { problem: "queue must be single or max" };
  return cancelInProgress ? { cancelInProgress } : {};
}

/** Whether this member holds its group, or one of the group's slots. */
export const holdsGroup = (membership: ConcurrencyStatus | undefined): boolean =>
  membership?.phase === "InProgress" || membership?.phase === "Cancelling";

/** Returns why the member has to end, or undefined if it does not. */
export const whySuperseded = (membership: ConcurrencyStatus | undefined): string | undefined =>
  membership?.phase === "Cancelled" || membership?.phase === "Cancelling" ? (membership.message ?? "") : undefined;

/** Returns the reason of a member that has to end. A group without a name has an invalid expression. */
export const rejectionReason = (membership: ConcurrencyStatus | undefined) =>
  membership?.group ? (membership.reason ?? "Superseded") : "ExpressionFailed";
