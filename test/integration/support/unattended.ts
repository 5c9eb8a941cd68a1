import { onTestFinished } from "vitest";
import type { WorkflowSpec } from "#api/kinds/workflow.ts";
import type { WorkflowRunSpec } from "#api/kinds/workflow-run.ts";
import { workflowRuns, workflows } from "#api/resources.ts";
import type { Informers } from "#controllers/informers.ts";
import { createRetention } from "#controllers/retention/controller.ts";
import type { RetentionSettings } from "#controllers/retention/plan.ts";
import { createWorkflowRunTtl } from "#controllers/ttl/index.ts";
import { createWorkflowActionController } from "#controllers/workflow-action/index.ts";
import { workflowMetrics } from "#controllers/workflow-metrics.ts";
import { createWorkflowResult } from "#controllers/workflow-result/controller.ts";
import { createWorkflowRunController } from "#controllers/workflow-run/index.ts";
import { createWorkflowSchedule } from "#controllers/workflow-schedule/controller.ts";
import { createWorkflowTemplate } from "#controllers/workflow-template/index.ts";
import { ControlPlane } from "./control-plane.ts";

export const named = (name: string) => ({ name, namespace: "default" });

/** Jobs that take the given time without needing a Pod. */
export const lasting = (duration: string): WorkflowSpec["jobs"] => ({
  work: { "runs-on": "bash", steps: [{ suspend: { duration } }] },
});

/** The controllers that start, report and delete WorkflowRuns. */
export class UnattendedPlane extends ControlPlane {
  /** The Events of the schedules, as `REASON: MESSAGE`. */
  readonly events: string[] = [];
  #informers: Informers | undefined;

  /** Starts at midnight UTC on March 31, 2030, when Europe changes to daylight saving time. */
  static async open(retention?: RetentionSettings): Promise<UnattendedPlane> {
    const plane = new UnattendedPlane();
    onTestFinished(() => plane.stop());
    plane.clock.advance(Date.parse("2030-03-31") - plane.clock.now());
    await plane.startAll(retention);
    return plane;
  }

  startAll(retention?: RetentionSettings): Promise<void> {
    const event = (_object: unknown, _type: string, reason: string, message: string) =>
      void this.events.push(`${reason}: ${message}`);
    return this.start((deps, informers) => {
      this.#informers = informers;
      return [
        createWorkflowTemplate(deps, informers),
        createWorkflowSchedule({ ...deps, recorder: { event } }, informers, retention),
        createWorkflowResult(deps, informers),
        createWorkflowRunTtl(deps, informers),
        createWorkflowRunController(deps, informers, { workspaceTtlSeconds: 1 }),
        createWorkflowActionController(deps, informers, { ttlSeconds: 60 }),
        ...(retention ? [createRetention(deps, informers, retention)] : []),
      ];
    });
  }

  /** Lets the controllers react to each timer before the next timer fires. */
  async wait(seconds: number): Promise<void> {
    let isFinished = false;
    this.clock.after(seconds * 1000, () => {
      isFinished = true;
    });
    await this.until(() => isFinished, seconds * 1000);
  }

  async define(spec: Partial<WorkflowSpec> = {}, name = "nightly"): Promise<void> {
    await this.create(workflows, { metadata: named(name), spec: { jobs: lasting("5s"), ...spec } });
    await this.settle();
  }

  async submit(name: string, spec: WorkflowRunSpec = {}, annotations = {}): Promise<void> {
    const metadata = { ...named(name), annotations };
    await this.create(workflowRuns, { metadata, spec: { workflowRef: { name: "nightly" }, ...spec } });
    await this.settle();
  }

  async runs() {
    return (await this.client.of(workflowRuns).list({})).items;
  }

  async names(): Promise<string[]> {
    return (await this.runs()).map(({ metadata }) => metadata.name);
  }

  metric(name: string): number[] | undefined {
    const all = this.#informers && workflowMetrics(this.#informers, this.clock.now());
    return all?.find((metric) => metric.name === `kruntimes_${name}`)?.samples.map(({ value }) => value);
  }
}
