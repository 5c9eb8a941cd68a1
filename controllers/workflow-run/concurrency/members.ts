import { inheritedGroups } from "#api/concurrency-groups.ts";
import type { ConcurrencyStatus, WorkflowRun } from "#api/kinds/workflow-run.ts";
import { parseTime } from "#util/time.ts";

/** A run or a job in a concurrency group. */
export interface Member extends ConcurrencyStatus {
  readonly run: WorkflowRun;
  readonly isReserved?: boolean;
}

/** A run that is being deleted never acquires a group, but keeps the groups that it holds. */
export function membersOf(run: WorkflowRun): Member[] {
  const isDeleted = run.metadata.deletionTimestamp !== undefined;
  return (run.status?.concurrency ?? [])
    .filter(({ phase }) => phase !== "Cancelled" && !(phase === "Pending" && isDeleted))
    .map((membership) => ({ ...membership, run }));
}

/** Returns the groups in which the children of a job execute: the groups of the job, its run and the run's callers. */
export function groupsAround({ metadata, status }: WorkflowRun, job?: string): string[] {
  const joined = status?.concurrency?.filter((one) => one.job === undefined || one.job === job) ?? [];
  return [...inheritedGroups(metadata), ...joined.map(({ group }) => group)];
}

export const groupKeyOf = ({ run, group }: Pick<Member, "run" | "group">) => `${run.metadata.namespace}/${group}`;

export const idOf = ({ run, job, joinTime }: Member) => `${run.metadata.uid}/${job}/${joinTime}`;

/** Runs are ordered by creation time, because a restarted controller may observe them in any order. */
const secondOf = ({ run, job, joinTime }: Member) =>
  Math.floor(
    (parseTime(job === undefined && run.status?.attempt === 1 ? run.metadata.creationTimestamp : joinTime) ?? 0) / 1000,
  );

export const byAge = (a: Member, b: Member) =>
  secondOf(a) - secondOf(b) || (a.joinTime + idOf(a) < b.joinTime + idOf(b) ? -1 : 1);
