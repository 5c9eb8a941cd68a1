import type { AnyMachineSnapshot } from "xstate";
import type { JobSpec } from "#api/kinds/job.ts";
import type { RunStatus } from "#api/kinds/run.ts";
import type { JobStatus, WorkflowRunSpec } from "#api/kinds/workflow-run.ts";
import { runs, workflowRuns } from "#api/resources.ts";
import { type JobWorkflowEvent, type JobWorkflowSnapshot, restoreJobWorkflow } from "#machines/job-workflow/machine.ts";
import { timestamp } from "#util/time.ts";
import { arranged, noAction, type Scenario } from "./arranged.ts";
import { namespace } from "./pool.ts";
import { arrangeNeeds, arrangeQueue, jobScenarios, replaceable } from "./shared-scenarios.ts";
import { job, step, WorkflowFixture } from "./workflow-fixture.ts";

const now = 1_751_803_200_000;
const message = "text for people";
const subject = "build";
const workflowRunName = "ci-build-1a2b3c4d";

const ready: JobWorkflowEvent = { type: "INPUTS_RESOLVED", now };
const start: JobWorkflowEvent = { type: "DUE", workflowRunName, now };
const cannotStart: JobWorkflowEvent = { type: "CANNOT_START", reason: "ExpressionFailed", message, now };
const childSeen: JobWorkflowEvent = { type: "CHILD_SEEN", startTime: "2025-07-06T12:00:03.000000Z" };
const succeeded: JobWorkflowEvent = { type: "CHILD_SUCCEEDED", now };
const failed: JobWorkflowEvent = { type: "CHILD_FAILED", reason: "JobFailed", message, now };
const replaced: JobWorkflowEvent = { ...failed, wasReplaced: true };
const ended: JobWorkflowEvent = { type: "CHILD_ENDED", now };
const missing: JobWorkflowEvent = { type: "CHILD_MISSING", now };
const taken: JobWorkflowEvent = { type: "NAME_TAKEN", workflowRunName: "ci-build-5e6f7a8b", message, now };
const childRefused: JobWorkflowEvent = { type: "CHILD_REFUSED", message, now };
const cancel: JobWorkflowEvent = { type: "CANCEL", reason: "TimedOut", message, now };
const retry: JobWorkflowEvent = { ...failed, retry: { attempts: 2, backoffMs: 0 } };

const statusOf = (snapshot: AnyMachineSnapshot) => (snapshot as JobWorkflowSnapshot).context.status;

function events(snapshot: AnyMachineSnapshot): JobWorkflowEvent[] {
  const isObserved = statusOf(snapshot).startTime !== undefined;
  switch (snapshot.value) {
    case "Waiting":
      return [ready];
    case "Running":
      return [...(isObserved ? [] : [childSeen, childRefused]), succeeded, failed, missing, taken, cancel];
    case "Stopping":
      // The timeout is so long that the controller has recorded the child by then.
      return isObserved ? [ended, missing] : [ended];
    default:
      return [];
  }
}

const follows = (_: AnyMachineSnapshot, event: JobWorkflowEvent) =>
  event.type === "INPUTS_RESOLVED" ? start : undefined;

interface ScenarioOptions {
  readonly name: string;
  readonly spec: WorkflowRunSpec;
  readonly namesExhausted?: JobStatus;
  /** The group of the called Workflow. */
  readonly concurrency?: JobSpec["concurrency"];
  readonly events: (snapshot: AnyMachineSnapshot) => JobWorkflowEvent[];
  readonly follows?: (snapshot: AnyMachineSnapshot, event: JobWorkflowEvent) => JobWorkflowEvent | undefined;
}

/** A fixture that tracks the child WorkflowRun, whose job `inner` has one step, `test`. */
class CallFixture extends WorkflowFixture {
  async childName(): Promise<string> {
    await this.until(async () => {
      const name = (await this.job(subject)).workflowRunName;
      return name !== undefined && (await this.plane.find(workflowRuns, name))?.metadata.ownerReferences !== undefined;
    });
    return (await this.job(subject)).workflowRunName ?? "";
  }

  /** Finishes the child's only step. */
  async setInner(status: Pick<RunStatus, "phase" | "reason" | "message">): Promise<void> {
    const child = await this.childName();
    const runNameOf = async () =>
      (await this.plane.find(workflowRuns, child))?.status?.jobs?.inner?.steps?.[0]?.runName ?? "";
    await this.until(async () => (await this.plane.find(runs, await runNameOf())) !== undefined);
    const client = this.plane.client.of(runs);
    const run = await client.get({ name: await runNameOf(), namespace });
    const completionTime = timestamp(this.plane.clock.now());
    await client.update({ ...run, status: { ...run.status, attempt: 1, completionTime, ...status } }, "status");
  }
}

function scenario({
  name,
  spec,
  namesExhausted,
  concurrency,
  ...settings
}: ScenarioOptions): Scenario<CallFixture, JobWorkflowEvent> {
  return {
    name,
    start: restoreJobWorkflow(namesExhausted),
    events: settings.events,
    follows: settings.follows ?? follows,
    async build() {
      const inner = {
        inputs: { x: {} },
        ...(concurrency !== undefined && { concurrency }),
        jobs: { inner: job([step("test")]) },
      };
      const fixture = new CallFixture({ spec, workflows: { inner } }, ({ status }) => {
        return status?.jobs?.[subject]?.phase ?? "Waiting";
      });
      await fixture.start();
      if (namesExhausted !== undefined) {
        await fixture.exists();
        await fixture.childName();
        await fixture.exhaustNames(subject);
      }

      return fixture;
    },
  };
}

const timeout = "1m";
const call = (more: Partial<JobSpec> = {}): JobSpec => ({ uses: "inner", ...more });
const first = job([step("test")]);

const shared = jobScenarios(CallFixture, restoreJobWorkflow, call());

export const jobWorkflowArrangements = arranged<CallFixture, JobWorkflowEvent>({
  scenarios: [
    ...shared.needs,
    ...shared.queue(),
    {
      ...scenario({
        name: "a job that continues its child",
        spec: { jobs: { build: call() } },
        events: ({ value }) => (value === "Queued" ? [{ ...start, startTime: timestamp(now) }] : []),
      }),
      start: restoreJobWorkflow({ phase: "Queued" }),
      hasNeighbours: true,
    },
    scenario({ name: "a job that is a Workflow", spec: { jobs: { build: call() }, timeout }, events }),
    scenario({
      name: "a job whose called run is replaced",
      spec: { jobs: { build: call() } },
      concurrency: replaceable.concurrency,
      events: ({ value }) => (value === "Running" ? [replaced] : value === "Waiting" ? [ready] : []),
    }),
    scenario({
      name: "a job that stops before it has recorded its child",
      spec: { jobs: { build: call() }, timeout: "500ms" },
      events: (snapshot) => {
        if (snapshot.value === "Stopping") return [missing];
        return snapshot.value === "Running" ? [cancel] : events(snapshot);
      },
    }),
    scenario({
      name: "a job that is a Workflow, without another name",
      spec: { jobs: { build: call() } },
      namesExhausted: { phase: "Running", attempt: 1, collision: 100, workflowRunName },
      events: ({ value }) => (value === "Running" ? [taken] : []),
    }),
    scenario({
      name: "a job that is a Workflow and may be tried again",
      spec: { jobs: { build: call({ retry: { attempts: 2 } }) } },
      events: (snapshot) =>
        snapshot.value === "Running" && statusOf(snapshot).attempt === 1
          ? [retry]
          : snapshot.value === "Waiting"
            ? [ready]
            : [],
      follows: (_, event) => (event.type === "INPUTS_RESOLVED" || event === retry ? start : undefined),
    }),
    scenario({
      name: "a job whose run times out between two attempts",
      spec: { jobs: { build: call({ retry: { attempts: 2, backoff: "1m" } }) }, timeout: "30s" },
      events: (snapshot) =>
        snapshot.value === "Queued" ? [cancel] : snapshot.value === "Running" ? [retry] : events(snapshot),
    }),
    scenario({
      name: "a job with a batch whose Runtime does not exist",
      spec: { jobs: { build: { "runs-on": "missing", batch: { completions: 1, run: "true" } } } },
      events: ({ value }) => (value === "Waiting" ? [ready] : [{ type: "RUNTIME_MISSING", message }]),
      follows: (_, event) => (event.type === "INPUTS_RESOLVED" ? { type: "RUNTIME_MISSING", message } : undefined),
    }),
    scenario({
      name: "a job behind another one",
      spec: { jobs: { first, build: call() }, parallelism: 1, timeout },
      events: ({ value }) => (value === "Waiting" ? [ready] : value === "Queued" ? [cancel] : []),
      follows: () => undefined,
    }),
    scenario({
      name: "a job that needs another one, and a value that is none",
      spec: { jobs: { first, build: call({ needs: ["first"], with: { x: "${{ fromJSON('{') }}" } }) } },
      events: ({ value }) => (value === "Waiting" ? [cannotStart] : []),
    }),
  ],
  arrange: {
    ...arrangeNeeds,
    ...arrangeQueue,
    INPUTS_RESOLVED: (fixture) => fixture.exists(),
    async CANNOT_START(fixture) {
      await fixture.exists();
      await fixture.succeed("first", "test");
    },
    RUNTIME_MISSING: noAction,
    async DUE(fixture, { startTime }) {
      if (startTime === undefined) return;

      await fixture.exists();
      await fixture.setInner({ phase: "Failed", reason: "ExitNonZero", message });
      await fixture.until(async () => (await fixture.subject()).status?.phase === "Failed");
      await fixture.requestAction("Retry");
    },
    CHILD_SEEN: noAction, // after a while
    CHILD_SUCCEEDED: (fixture) => fixture.setInner({ phase: "Succeeded" }),
    async CHILD_FAILED(fixture, { wasReplaced }) {
      if (!wasReplaced) return fixture.setInner({ phase: "Failed", reason: "ExitNonZero", message });

      await fixture.setInner({ phase: "Running" });
      const spec = { jobs: { newer: replaceable } };
      await fixture.plane.create(workflowRuns, { metadata: { name: "newer", namespace }, spec });
      const child = await fixture.childName();
      await fixture.until(async () => (await fixture.plane.find(workflowRuns, child))?.status?.phase === "Stopping");
      await fixture.setInner({ phase: "Cancelled", reason: "Cancelled", message });
    },
    CHILD_ENDED: (fixture) => fixture.setInner({ phase: "Cancelled", reason: "Cancelled", message }),
    async CHILD_MISSING(fixture) {
      await fixture.deleteChild(workflowRuns, await fixture.childName());
    },
    async NAME_TAKEN(fixture) {
      await fixture.occupyName(workflowRuns, await fixture.childName(), { workflowRef: { name: "none" } });
    },
    async CHILD_REFUSED(fixture) {
      const name = await fixture.childName();
      fixture.rejectedKind = workflowRuns.kind;
      await fixture.deleteChild(workflowRuns, name);
    },
  },
});
