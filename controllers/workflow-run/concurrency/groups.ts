/** Determines whose turn it is in each concurrency group, across WorkflowRuns. */
import { jsonEqual } from "#api/json.ts";
import type { ConcurrencyStatus, WorkflowRun } from "#api/kinds/workflow-run.ts";
import { labels } from "#api/labels.ts";
import { parseTime } from "#api/time.ts";
import { groupsOf, type Informers } from "#controllers/informers.ts";
import type { ConcurrencyEvent } from "#machines/concurrency.ts";
import { maxLevels } from "#workflows/uses.ts";
import { familyOf } from "../family.ts";

interface Member extends ConcurrencyStatus {
  readonly run: WorkflowRun;
}

/** The events that are due for a run's stored group memberships, by job. The key `undefined` is the run itself. */
export type Turns = ReadonlyMap<string | undefined, ConcurrencyEvent | undefined>;

/** The number of members that can wait in a group with `queue: max`, as on GitHub. */
const maxQueued = 100;

const idOf = ({ run, job, joinTime }: Member) => `${run.metadata.uid}/${job}/${joinTime}`;
const nameOf = ({ run, job }: Member) => `${job === undefined ? "" : `job ${job} of `}WorkflowRun ${run.metadata.name}`;

/** Runs are ordered by creation time, because a restarted controller may observe them in any order. */
const secondOf = ({ run, job, joinTime }: Member) =>
  Math.floor(
    (parseTime(job === undefined && run.status?.attempt === 1 ? run.metadata.creationTimestamp : joinTime) ?? 0) / 1000,
  );
const byAge = (a: Member, b: Member) =>
  secondOf(a) - secondOf(b) || (a.joinTime + idOf(a) < b.joinTime + idOf(b) ? -1 : 1);

/** @param wake called with each run for which an event may have become due */
export function createGroups(
  informers: Pick<Informers, "workflowRuns">,
  wake: (run: WorkflowRun) => void,
): (run: WorkflowRun) => Turns {
  const cache = informers.workflowRuns;
  const family = familyOf(informers);
  /** The member that was allowed to proceed, by group. Passes over other runs continue while that is being written. */
  const promised = new Map<string, string>();

  cache.onChange((old, next) => {
    if (jsonEqual(old?.status?.concurrency ?? [], next?.status?.concurrency ?? [])) return;
    for (const key of new Set([old, next].flatMap((run) => (run === undefined ? [] : groupsOf(run))))) {
      const runs = cache.byIndex("group", key);
      if (runs.length === 0) promised.delete(key);
      for (const run of runs) wake(run);
    }
  });

  /** Whether an enclosing job or run is in the same group, in which case each would wait for the other. */
  function isDeadlocked({ run, job, group }: Member): boolean {
    const has = ({ status }: WorkflowRun, id?: string) =>
      status?.concurrency?.some((one) => one.group === group && one.job === id);
    for (let [level, below] = [1, run]; level < maxLevels; level++) {
      const above = family.parentOf(below);
      if (above === undefined) break;
      if (has(above) || has(above, below.metadata.labels?.[labels.job])) return true;
      below = above;
    }
    return job !== undefined && has(run) === true;
  }

  function turnOf(own: Member): ConcurrencyEvent | undefined {
    const where = `concurrency group "${own.group}"`;
    if (isDeadlocked(own))
      return {
        type: "SUPERSEDE",
        message: `the enclosing job or WorkflowRun is also in ${where}, so they would wait for each other forever; use a different group`,
      };
    const key = `${own.run.metadata.namespace}/${own.group}`;
    const members = cache
      .byIndex("group", key)
      .flatMap((run) => (run.status?.concurrency ?? []).map((membership) => ({ ...membership, run })))
      .filter((one) => one.group === own.group && one.phase !== "Cancelled" && !isDeadlocked(one))
      .sort(byAge);
    const first =
      members.find(({ phase }) => phase !== "Pending") ??
      members.find((one) => idOf(one) === promised.get(key)) ??
      members[0];
    if (first === undefined) return undefined;
    promised.set(key, idOf(first));
    const isFirst = idOf(first) === idOf(own);
    const later = members.findLast(
      (one) =>
        idOf(one) !== idOf(own) &&
        byAge(own, one) < 0 &&
        (one.cancelInProgress || !(isFirst || one === first || one.queue === "max")),
    );
    const ahead = members.filter((one) => one !== first && byAge(one, own) < 0 && idOf(one) !== idOf(own));
    if (!isFirst && own.queue === "max" && ahead.length >= maxQueued)
      return {
        type: "SUPERSEDE",
        message: `${maxQueued} runs and jobs are already waiting in ${where}, which is the limit`,
      };
    if (later !== undefined) return { type: "SUPERSEDE", message: `superseded by ${nameOf(later)} in ${where}` };
    return isFirst ? { type: "PROCEED" } : { type: "WAIT", message: `${nameOf(first)} is in progress in ${where}` };
  }

  return (run) =>
    new Map(run.status?.concurrency?.map((membership) => [membership.job, turnOf({ ...membership, run })]));
}
