import type { JobSpec } from "#api/kinds/job.ts";
import type { Run, RunStatus } from "#api/kinds/run.ts";
import type { WorkflowAction, WorkflowActionSpec, WorkflowActionStatus } from "#api/kinds/workflow-action.ts";
import type { WorkflowRun, WorkflowRunSpec, WorkflowRunStatus } from "#api/kinds/workflow-run.ts";
import type { ObjectMeta } from "#api/meta.ts";
import { runs, runtimes, workflowActions, workflowRuns } from "#api/resources.ts";
import type { AdmissionRequest, Violation } from "#apiserver/admission.ts";
import { createTally } from "#controllers/tally.ts";
import { createWorkflowRunTtl } from "#controllers/ttl/index.ts";
import { createWorkflowActionController } from "#controllers/workflow-action/index.ts";
import { createWorkflowRunController } from "#controllers/workflow-run/index.ts";
import { ControlPlane } from "#test/integration/support/control-plane.ts";
import { timestamp } from "#util/time.ts";

export const namespace = "default";

/** A step that runs a script. */
export const step = (name: string) => ({ name, run: "true" });

/** A job of steps, each of which is one child Run. */
export const job = (names: readonly string[], more: Partial<JobSpec> = {}): JobSpec => ({
  "runs-on": "bash",
  steps: names.map(step),
  ...more,
});

/** An Event that was emitted. */
export interface RecordedEvent {
  readonly kind: string;
  readonly type: string;
  readonly reason: string;
  readonly message: string;
}

/** WorkflowRuns and WorkflowActions with their real controllers. The tests control the child Runs. */
export class ActionFixture {
  /** Rules by which the API server rejects writes. A test can add rules at any time. */
  readonly admission: ((request: AdmissionRequest) => Violation[])[] = [];
  readonly plane = new ControlPlane([(request) => this.admission.flatMap((rule) => rule(request))]);
  readonly tally = createTally();
  readonly recordedEvents: RecordedEvent[] = [];

  async start(settings: { readonly actionTtlSeconds?: number } = {}): Promise<this> {
    if (!(await this.plane.find(runtimes, "bash")))
      await this.plane.create(runtimes, {
        metadata: { name: "bash", namespace },
        spec: { template: { spec: { containers: [{ name: "runtime", image: "x" }] } } },
      });

    const recorder = {
      event: ({ kind }: { kind: string }, type: string, reason: string, message: string) => {
        this.recordedEvents.push({ kind, type, reason, message });
      },
    };
    await this.plane.start((deps, informers) => {
      const all = { ...deps, recorder, tally: this.tally };
      return [
        createWorkflowRunController(all, informers, { workspaceTtlSeconds: 60 }),
        createWorkflowRunTtl(all, informers),
        createWorkflowActionController(all, informers, { ttlSeconds: settings.actionTtlSeconds ?? 86_400 }),
      ];
    });
    return this;
  }

  stop(): void {
    this.plane.stop();
  }

  async run(name: string, jobs: Record<string, JobSpec>, more: Partial<WorkflowRunSpec> = {}): Promise<WorkflowRun> {
    const created = await this.plane.create(workflowRuns, { metadata: { name, namespace }, spec: { jobs, ...more } });
    await this.plane.settle();
    return created;
  }

  /** Creates an action and lets the controllers process it. */
  async requestAction(
    target: string,
    action: string,
    more: Omit<Partial<WorkflowActionSpec>, "action"> = {},
    metadata: Partial<ObjectMeta> = {},
  ): Promise<WorkflowActionStatus> {
    const created = await this.create(target, action, more, metadata);
    await this.plane.settle();
    return (await this.action(created.metadata.name)).status ?? { phase: "Pending" };
  }

  create(
    target: string,
    action: string,
    more: Omit<Partial<WorkflowActionSpec>, "action"> = {},
    metadata: Partial<ObjectMeta> = {},
  ): Promise<WorkflowAction> {
    const named = {
      namespace,
      ...metadata,
      ...(metadata.name === undefined && { generateName: `${action.toLowerCase()}-` }),
    };
    return this.plane.client.of(workflowActions).create({
      metadata: named as ObjectMeta,
      spec: { workflowRef: { name: target }, action, ...more },
    });
  }

  /** Changes the spec, as a user who does not know about actions would. */
  async change(name: string, spec: Pick<WorkflowRunSpec, "suspend" | "shutdown">): Promise<void> {
    await this.plane.client.of(workflowRuns).patch({ name, namespace }, { spec });
    await this.plane.settle();
  }

  action(name: string): Promise<WorkflowAction> {
    return this.plane.client.of(workflowActions).get({ name, namespace });
  }

  target(name: string): Promise<WorkflowRun> {
    return this.plane.client.of(workflowRuns).get({ name, namespace });
  }

  /** Returns a run without its version, which every action changes, because its result is recorded for a moment. */
  async content(name: string): Promise<object> {
    const run = await this.target(name);
    return { ...run, metadata: { ...run.metadata, resourceVersion: undefined } };
  }

  async status(name: string): Promise<WorkflowRunStatus> {
    return (await this.target(name)).status ?? { phase: "Pending" };
  }

  /** Returns the child Run of a step's last attempt. */
  async child(of: string, jobId: string, stepName: string): Promise<Run | undefined> {
    const name = (await this.status(of)).jobs?.[jobId]?.steps?.find((step) => step.name === stepName)?.runName;
    return name === undefined ? undefined : this.plane.find(runs, name);
  }

  /** Ends a child Run as scheduler and agent would. */
  async finish(
    of: string,
    jobId: string,
    stepName: string,
    phase: "Succeeded" | "Failed" | "Cancelled" = "Succeeded",
    more: Partial<RunStatus> = {},
  ): Promise<void> {
    const child = await this.child(of, jobId, stepName);
    if (child === undefined) throw new Error(`${of}: ${jobId}/${stepName} has no Run`);

    await this.#end(child, phase, more);
  }

  /** Ends the child Run of a step of the Action that a step uses. */
  async finishInner(
    of: string,
    jobId: string,
    stepName: string,
    inner: string,
    phase: "Succeeded" | "Failed" | "Cancelled" = "Succeeded",
  ): Promise<void> {
    const user = (await this.status(of)).jobs?.[jobId]?.steps?.find(({ name }) => name === stepName);
    const name = user?.steps?.find((step) => step.name === inner)?.runName;
    const child = name === undefined ? undefined : await this.plane.find(runs, name);
    if (child === undefined) throw new Error(`${of}: ${jobId}/${stepName}/${inner} has no Run`);

    await this.#end(child, phase, {});
  }

  async #end(child: Run, phase: "Succeeded" | "Failed" | "Cancelled", more: Partial<RunStatus>): Promise<void> {
    const now = timestamp(this.plane.clock.now());
    const placed = { assignedPod: "p", assignedPodUID: "u", assignmentEpoch: 1 };
    const claimed = { ...placed, attempt: 1, startTime: now };
    const why =
      phase === "Succeeded" ? {} : { reason: phase === "Failed" ? "ExitNonZero" : "Cancelled", message: "no" };
    const statuses: RunStatus[] = [
      { phase: "Scheduled", ...placed },
      { phase: "Running", ...claimed },
      { phase, ...claimed, ...why, completionTime: now, ...more },
    ];
    let object = child;
    for (const status of statuses) object = await this.plane.client.of(runs).update({ ...object, status }, "status");
    await this.plane.settle();
  }
}
