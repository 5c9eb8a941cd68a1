/** Guarantee 8: an alert fires if a schedule entry stops producing successes without a user's decision. */
import type { Workflow } from "#api/kinds/workflow.ts";
import type { WorkflowAction } from "#api/kinds/workflow-action.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { labels } from "#api/labels.ts";
import { workflowActions, workflowRuns, workflows } from "#api/resources.ts";
import { hasEnded } from "#api/workflows/phases.ts";
import { workflowMetrics } from "#controllers/workflow-metrics.ts";
import { maxSkewMs, resourceOf, type SimulatedCluster } from "../cluster.ts";
import type { Rule } from "../rules/rule.ts";
import { entriesOf } from "../workloads/schedules.ts";

/** The highest value of each gauge that raises no alert, according to charts/kruntimes/monitoring/alerts.yaml. */
const thresholds = new Map([
  ["kruntimes_workflow_failing", 0],
  ["kruntimes_workflow_schedule_delay_seconds", 600],
  ["kruntimes_workflow_schedule_stall_seconds", 600],
]);

/** Returns the names of the Workflows whose metrics meet the condition of an alert. */
export function alertingWorkflows(cluster: SimulatedCluster): Set<string | undefined> {
  const sources = {
    workflows: cluster.objects(workflows),
    workflowRuns: new Set(cluster.objects(workflowRuns)),
    runs: new Set(),
    batches: new Set(),
  };
  const samples = workflowMetrics(sources, cluster.clock.now()).flatMap(({ name, samples }) =>
    samples.filter(({ value }) => value > (thresholds.get(name) ?? Infinity)),
  );
  return new Set(samples.map((sample) => sample.labels?.workflow));
}

/** Checks that an entry whose last run ended without success raises an alert, however its runs were deleted. */
export class AlertRule implements Rule {
  readonly #cluster: SimulatedCluster;
  /** The last version of each scheduled run, by name. */
  readonly #runs = new Map<string, WorkflowRun>();
  /** The names of the runs for which a user has created a WorkflowAction. */
  readonly #decided = new Set<string | undefined>();

  constructor(cluster: SimulatedCluster) {
    this.#cluster = cluster;
  }

  readonly change: NonNullable<Rule["change"]> = ({ resource, object }) => {
    if (resource === resourceOf(workflowActions))
      this.#decided.add((object as unknown as WorkflowAction).spec.workflowRef?.name);
    if (resource === resourceOf(workflowRuns) && object.metadata.labels?.[labels.scheduleId] !== undefined)
      this.#runs.set(object.metadata.name, object as unknown as WorkflowRun);
  };

  /** Lists the Workflows that should raise an alert, but do not yet. */
  unsettled(): string[] {
    const alerting = alertingWorkflows(this.#cluster);
    return this.#cluster
      .objects(workflows)
      .filter((workflow) => this.#hasFailedEntry(workflow) && !alerting.has(workflow.metadata.name))
      .map(({ metadata }) => `Workflow ${metadata.name} has a failed schedule entry, but raises no alert`);
  }

  #hasFailedEntry(workflow: Workflow): boolean {
    return entriesOf(workflow).some(({ suspend }, index) => {
      const { id, since = "" } = workflow.status?.schedules?.[index] ?? {};
      const own = [...this.#runs.values()].filter(
        ({ metadata, spec }) =>
          spec.workflowRef?.name === workflow.metadata.name && metadata.labels?.[labels.scheduleId] === id,
      );
      // A new entry can get the ID of a removed entry. A user's action can have changed the result of a run.
      const known = own.filter((run) => run.status?.phase === "Succeeded" || this.#isDecided(run));
      const after = Math.max(Date.parse(since), ...known.map(endOf)) + 2 * maxSkewMs;
      return !suspend && own.some((run) => hasEnded(run.status?.phase) && endOf(run) > after);
    });
  }

  #isDecided({ metadata }: WorkflowRun): boolean {
    return this.#decided.has(metadata.name) || this.#cluster.deletedByUser.has(metadata.name);
  }
}

const endOf = ({ status }: WorkflowRun): number =>
  Date.parse(status?.completionTime ?? status?.startTime ?? "1970-01-01T00:00:00Z");
