import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { workflowRuns } from "#api/resources.ts";
import { isActive } from "#machines/derive.ts";
import { resourceOf, type World } from "../world.ts";
import type { Report, Rule } from "./rule.ts";

/** Runs and jobs that have their turn in a group, or are at work without it. */
const holders = (world: World, group: string): string[] =>
  world.objects(workflowRuns).flatMap(({ metadata, status }) =>
    (status?.concurrency ?? [])
      .filter((place) => place.group === group)
      .filter(
        ({ phase, job }) =>
          phase === "InProgress" ||
          phase === "Cancelling" ||
          Object.entries(status?.jobs ?? {}).some(([id, one]) => id === (job ?? id) && one.steps?.some(isActive)),
      )
      .map(({ job = "" }) => `${metadata.name}/${job}`),
  );

/** Whether another one of its group is before a job, or without `job` before the run. */
export const waitsForTurn = (world: World, { status }: WorkflowRun, job?: string): boolean =>
  status?.concurrency?.some(
    (place) => place.job === job && place.phase === "Pending" && holders(world, place.group).length > 0,
  ) ?? false;

/** One at a time, also while controllers take over from each other and writes arrive late. */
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
