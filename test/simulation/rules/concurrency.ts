import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { workflowRuns } from "#api/resources.ts";
import { isActive } from "#machines/derive.ts";
import { resourceOf, type World } from "../world.ts";
import type { Report, Rule } from "./rule.ts";

/** Returns the runs and jobs that hold a group's turn, or are running without it. */
const holders = (world: World, group: string): string[] =>
  world.objects(workflowRuns).flatMap(({ metadata, status }) =>
    (status?.concurrency ?? [])
      .filter((membership) => membership.group === group)
      .filter(
        ({ phase, job }) =>
          phase === "InProgress" ||
          phase === "Cancelling" ||
          Object.entries(status?.jobs ?? {}).some(([id, one]) => id === (job ?? id) && one.steps?.some(isActive)),
      )
      .map(({ job = "" }) => `${metadata.name}/${job}`),
  );

/** Reports whether another member of the group is ahead of the job, or of the run if `job` is omitted. */
export const waitsForTurn = (world: World, { status }: WorkflowRun, job?: string): boolean =>
  status?.concurrency?.some(
    (membership) =>
      membership.job === job && membership.phase === "Pending" && holders(world, membership.group).length > 0,
  ) ?? false;

/** Only one member of a group runs at a time, even during controller failovers and with late writes. */
export function concurrencyRules(world: World, report: Report): Rule {
  return {
    change({ resource, object }) {
      if (resource !== resourceOf(workflowRuns)) return;
      for (const { group } of (object as unknown as WorkflowRun).status?.concurrency ?? []) {
        const all = holders(world, group);
        if (all.length > 1) report("one of a concurrency group is in progress", `group ${group}`, all.join());
      }
    },
  };
}
