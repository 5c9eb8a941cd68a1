import type { AnyMachineSnapshot } from "xstate";
import type { JobStatus, WorkflowRunSpec, WorkflowRunStatus } from "#api/kinds/workflow-run.ts";
import { labels } from "#api/labels.ts";
import { persistentWorkspaces, workflowRuns, workflows } from "#api/resources.ts";
import { step as send } from "#machines/lib/settle.ts";
import {
  restoreWorkflowRun,
  type WorkflowRunEvent,
  workflowRunMachine,
  workflowRunStatus,
} from "#machines/workflow-run/machine.ts";
import { timestamp } from "#util/time.ts";
import { reuseFailures } from "../samples/workflow-run.ts";
import { ownerReferences } from "../situations/action-requests.ts";
import { arranged, noAction, type Scenario } from "./arranged.ts";
import { finishEarlierRun, reuse } from "./earlier-run.ts";
import { namespace } from "./pool.ts";
import { artifact, job, step, WorkflowFixture, type WorkflowFixtureOptions } from "./workflow-fixture.ts";

const now = 1_751_803_200_000;
const message = "text for people";
const completionTime = "2025-07-06T12:00:08.000000Z";

type Jobs = Record<string, JobStatus>;
type JobsEvent = Extract<WorkflowRunEvent, { type: "JOBS" }>;

/** Builds the event for the subject's jobs. There is one job, `build`, with one step, `test`. */
const at = (phase: JobStatus["phase"]): JobsEvent => {
  const hasEnded = ["Succeeded", "Failed", "Cancelled"].includes(phase);
  const build: JobStatus = { phase, attempt: 1, ...(hasEnded && { completionTime, reason: "StepFailed", message }) };
  return { type: "JOBS", jobs: { build } satisfies Jobs };
};

const start: WorkflowRunEvent = { type: "START", jobs: ["build"], now };
const freeze: WorkflowRunEvent = { type: "FREEZE", name: "snapshot" };
const timeOut: WorkflowRunEvent = { type: "TIME_OUT", message, now };
const retry: WorkflowRunEvent = { type: "RETRY", jobs: { build: { phase: "Waiting", attempt: 2 } }, now };
/** A job that was waiting for `first` is no longer needed. */
const skipped: JobsEvent = {
  type: "JOBS",
  jobs: {
    build: { phase: "Skipped", attempt: 1, completionTime, reason: "Stopped", message },
    first: { phase: "Succeeded", completionTime },
  },
};
const suspend: WorkflowRunEvent = { type: "SUSPEND", now };
const resume: WorkflowRunEvent = { type: "RESUME", now };
const specSuspend: WorkflowRunEvent = { type: "SPEC_SUSPEND", now };
const stop: WorkflowRunEvent = { type: "STOP", message, now };
const terminate: WorkflowRunEvent = { type: "TERMINATE", message, now };
const recorded: WorkflowRunEvent = {
  type: "RECORD_ACTIONS",
  records: [{ uid: "u", name: "a", action: "Stop", at: completionTime, outcome: "Succeeded" }],
};
const forgotten: WorkflowRunEvent = { type: "FORGET_ACTIONS", uids: ["u"] };

const waits: WorkflowRunEvent = { type: "WORKSPACE_WAITS", message, now };
const ready: WorkflowRunEvent = { type: "WORKSPACE_READY", now };
const invalid = (reason: "InvalidWorkflow" | "WorkflowNotFound" | "NameCollision"): WorkflowRunEvent => ({
  type: "INVALID",
  reason,
  message,
  now,
});

/** The job `first` has succeeded, and `build` is running or has also succeeded. */
const both: JobsEvent = {
  type: "JOBS",
  jobs: { ...at("Running").jobs, first: at("Succeeded").jobs.build as JobStatus },
};

/** The job `build` is ready and queued after another job. */
const behind = (first: JobStatus["phase"]): JobsEvent => ({
  type: "JOBS",
  jobs: { ...at("Queued").jobs, first: { phase: first, ...(first === "Succeeded" && { completionTime }) } },
});

const phaseOf = (snapshot: AnyMachineSnapshot, id = "build"): string | undefined =>
  (snapshot as ReturnType<typeof restoreWorkflowRun>).context.status.jobs?.[id]?.phase;

const statusOf = (snapshot: AnyMachineSnapshot) => (snapshot as ReturnType<typeof restoreWorkflowRun>).context.status;

/**
 * Returns the run's workspace condition, which is absent, shows that a job is waiting, or shows that no job waits any
 * more.
 */
const workspaceReadyOf = (snapshot: AnyMachineSnapshot): string | undefined =>
  (snapshot as ReturnType<typeof restoreWorkflowRun>).context.status.conditions?.find(
    ({ type }) => type === "WorkspaceReady",
  )?.status;

/** A workspace that was found is never given up. */
function workspaceEvents(snapshot: AnyMachineSnapshot): WorkflowRunEvent[] {
  const reported = workspaceReadyOf(snapshot);
  return reported === undefined ? [waits] : reported === "False" ? [ready] : [];
}

/** Returns the event that results from the jobs, or from the first job of a run that has just started. */
function follows(snapshot: AnyMachineSnapshot, event: WorkflowRunEvent): WorkflowRunEvent | undefined {
  switch (event.type) {
    case "FREEZE":
      return start;
    case "START":
      return at("Running");
    case "TIME_OUT":
    case "STOP":
    case "TERMINATE":
      if (snapshot.value !== "Stopping" || phaseOf(snapshot) === "Stopping") return recorded;
      if (phaseOf(snapshot) === "Running") return at("Stopping");
      return phaseOf(snapshot) === "Queued" ? skipped : { type: "JOBS_ENDED", now };
    case "JOBS_ENDED":
      // A run with nothing to wait for ended in the same pass as the action.
      return phaseOf(snapshot) === "Cancelled" || statusOf(snapshot).shutdown === undefined ? undefined : recorded;
    case "SUSPEND":
    case "RESUME":
      return recorded;
    case "RETRY":
      return recorded;
    case "RECORD_ACTIONS":
      return forgotten;
    case "FORGET_ACTIONS":
      return statusOf(snapshot).attempt === 2 && phaseOf(snapshot) === "Waiting" ? at("Running") : undefined;
    case "JOBS": {
      const phase = phaseOf(snapshot);
      const { shutdown } = statusOf(snapshot);
      if (phase === "Stopping") return shutdown === undefined ? undefined : recorded;
      if (phase === "Succeeded") return snapshot.value === "Suspended" ? undefined : { type: "JOBS_SUCCEEDED", now };
      if (phase === "Failed") return { type: "JOB_FAILED", now };
      return phase === "Cancelled" || phase === "Skipped" ? { type: "JOBS_ENDED", now } : undefined;
    }
    default:
      return undefined;
  }
}

/** Returns the suspension event that has an effect. */
const toggle = (snapshot: AnyMachineSnapshot): WorkflowRunEvent => (statusOf(snapshot).suspended ? resume : suspend);

/** A terminated run is not terminated again, because that would have no effect. */
const escalation = (snapshot: AnyMachineSnapshot): WorkflowRunEvent[] =>
  statusOf(snapshot).shutdown === "Terminate" ? [] : [terminate];

function events(first: readonly WorkflowRunEvent[], snapshot: AnyMachineSnapshot): WorkflowRunEvent[] {
  switch (snapshot.value) {
    case "Pending":
      return [...first];
    case "Running":
      return [at("Succeeded"), at("Failed"), timeOut, stop, terminate, ...workspaceEvents(snapshot), toggle(snapshot)];
    case "Suspended":
      // Jobs that finished in the meantime would count on resuming. Here, the run is stopped instead.
      if (phaseOf(snapshot) !== "Running") return [timeOut, stop, terminate];
      return [at("Succeeded"), timeOut, stop, terminate, ...workspaceEvents(snapshot), toggle(snapshot)];
    case "Stopping":
      return [
        at("Cancelled"),
        ...(statusOf(snapshot).shutdown === undefined ? [stop] : []),
        ...escalation(snapshot),
        toggle(snapshot),
      ];
    case "Succeeded":
    case "Failed":
      return ["Succeeded", "Failed"].includes(phaseOf(snapshot) ?? "") ? [retry] : [];
    default:
      return [];
  }
}

function scenario(
  name: string,
  first: readonly WorkflowRunEvent[],
  options: WorkflowFixtureOptions,
  change: Partial<Scenario<WorkflowFixture, WorkflowRunEvent>> = {},
): Scenario<WorkflowFixture, WorkflowRunEvent> {
  return {
    name,
    start: restoreWorkflowRun(undefined),
    events: (snapshot) => events(first, snapshot),
    follows,
    async build() {
      const fixture = new WorkflowFixture(options, ({ status }) => status?.phase ?? "Pending");
      await fixture.start();
      return fixture;
    },
    ...change,
  };
}

const jobs = { build: job([step("test")]) };
const inline: WorkflowRunSpec = { jobs, timeout: "1m" };
const referring: WorkflowRunSpec = { workflowRef: { name: "build" }, timeout: "1m" };

const parentStopped: WorkflowRunEvent = { type: "PARENT_ENDING", parent: { jobPhase: "Stopping" }, message, now };
const parentTerminated: WorkflowRunEvent = {
  ...parentStopped,
  parent: { jobPhase: "Stopping", shutdown: "Terminate" },
};
const superseded: WorkflowRunEvent = { type: "SUPERSEDED", message, now };

/**
 * A nested run that is interrupted in the given status. The snapshot cannot be read, so the jobs of both runs stay as
 * they are.
 */
function nested(
  status: WorkflowRunStatus,
  ...offered: WorkflowRunEvent[]
): Scenario<WorkflowFixture, WorkflowRunEvent> {
  const begin = restoreWorkflowRun(status);
  return {
    name: `a nested run with ${status.jobs?.build?.phase ?? "no"} jobs`,
    start: begin,
    events: (snapshot) => (snapshot === begin ? offered : []),
    async build() {
      const fixture = new WorkflowFixture(
        {
          spec: referring,
          loses: ({ verb, resource }) => verb === "get" && resource.startsWith("controllerrevisions"),
        },
        (run) => run.status?.phase,
      );
      const top = await fixture.plane.create(
        workflowRuns,
        { metadata: { name: "top", namespace }, spec: referring },
        { phase: "Running", jobs: { call: { phase: "Running", workflowRunName: "ci" } } },
      );
      const owners = ownerReferences.map((owner) => ({ ...owner, uid: top.metadata.uid }));
      const metadata = { name: "ci", namespace, labels: { [labels.job]: "call" }, ownerReferences: owners };
      const earlier = status.phase === "Stopping" ? [running("Running")] : [];
      await fixture.plane.create(workflowRuns, { metadata, spec: referring }, ...earlier, status);
      await fixture.start();
      return fixture;
    },
  };
}

const running = (phase: JobStatus["phase"]): WorkflowRunStatus => ({
  phase: "Running",
  attempt: 1,
  progress: "0/1",
  jobs: at(phase).jobs,
});
const suspended = (phase: JobStatus["phase"]): WorkflowRunStatus =>
  workflowRunStatus(send(workflowRunMachine, restoreWorkflowRun(running(phase)), suspend).snapshot);

async function patchStatus({ plane }: WorkflowFixture, name: string, status: object): Promise<void> {
  await plane.client.of(workflowRuns).patch({ name, namespace }, { status }, { subresource: "status" });
}

/** A run that reuses an earlier run. If the only job of that run has succeeded, nothing is left to run. */
function reusing(earlier: JobStatus["phase"], isSuspended: boolean): Scenario<WorkflowFixture, WorkflowRunEvent> {
  const planned = {
    reuse: { ...reuse, uid: "", attempt: 1, jobs: [] },
    jobs: { build: { phase: "Waiting" as const } },
  };
  const first: WorkflowRunEvent =
    earlier === "Failed" ? { type: "REUSE_SEEN", plan: planned, now } : reuseFailures.rejected;
  const base = scenario(
    `the reuse of a job that has ${earlier}`,
    [],
    { spec: { ...inline, reuse, ...(isSuspended && { suspend: true }) } },
    {
      events: ({ value }) => (value === "Pending" ? [isSuspended ? specSuspend : start] : []),
      follows: (_, event) => {
        if (event.type === "SPEC_SUSPEND") return start;
        if (event.type === "START") return first;
        return event.type === "REUSE_SEEN" && event.plan ? { type: "REUSE_SEEN", now } : undefined;
      },
    },
  );
  return {
    ...base,
    async build() {
      const fixture = await base.build();
      await finishEarlierRun(fixture, { build: { phase: earlier } });
      return fixture;
    },
  };
}

/** A run that has started, and finds that its earlier run has changed since then. */
function losingEarlierRun(
  cause: "missing" | "retried" | "ineligible" | "lostArtifact",
  status: WorkflowRunStatus,
): Scenario<WorkflowFixture, WorkflowRunEvent> {
  const begin = restoreWorkflowRun(status);
  return {
    name: `a ${status.phase} run that cannot reuse (${cause})`,
    start: begin,
    events: (snapshot) => (snapshot === begin ? [reuseFailures[cause]] : []),
    async build() {
      const spec = { jobs, reuse };
      const fixture = new WorkflowFixture({ spec }, (run) => run.status?.phase);
      const { plane } = fixture;
      const artifacts = { dist: { ...artifact("dist"), retentionSeconds: 1 } };
      const earlier = await plane.create(
        workflowRuns,
        { metadata: { ...reuse, namespace }, spec: { jobs, ...(cause === "ineligible" && { trial: {} }) } },
        running("Running"),
        {
          phase: "Failed",
          attempt: 1,
          completionTime: timestamp(plane.clock.now() - 2000),
          jobs: { build: { phase: "Succeeded", artifacts } },
        },
      );

      const origin = { ...reuse, uid: cause === "missing" ? "deleted" : earlier.metadata.uid };
      const recorded = { ...origin, attempt: cause === "retried" ? 2 : 1, jobs: [] };
      const adopted = { build: { phase: "Succeeded" as const, origin, artifacts } };
      const stored = { ...status, reuse: recorded, jobs: adopted };
      await plane.create(workflowRuns, { metadata: { name: "ci", namespace }, spec }, stored);
      return fixture;
    },
  };
}

/** A run that reuses an earlier run, and whose Git ref is empty. */
function reusingWithoutSource(isSuspended: boolean): Scenario<WorkflowFixture, WorkflowRunEvent> {
  const git = { repoURL: "https://git.example.com/team/app", commitSHA: "${{ inputs.ref }}", "runs-on": "bash" };
  const app = { inputs: { ref: { default: "" } }, source: { git }, jobs };
  const spec = { workflowRef: { name: "app" }, reuse, ...(isSuspended && { suspend: true }) };
  const base = scenario(
    "a reuse without a source",
    [],
    { spec, workflows: { app } },
    {
      events: ({ value }) => (value === "Pending" ? [isSuspended ? specSuspend : freeze] : []),
      follows(_, { type }) {
        if (type === "SPEC_SUSPEND") return freeze;
        if (type === "FREEZE") return start;
        return type === "START" ? reuseFailures.noSource : undefined;
      },
    },
  );
  return {
    ...base,
    async build() {
      const fixture = await base.build();
      await finishEarlierRun(fixture, { build: { phase: "Failed" } });
      return fixture;
    },
  };
}

export const workflowRunArrangements = arranged<WorkflowFixture, WorkflowRunEvent>({
  scenarios: [
    scenario("inline jobs", [start], { spec: inline }),
    scenario("a Workflow that is referred to", [freeze, invalid("WorkflowNotFound")], { spec: referring }),
    scenario(
      "a Workflow with an output that has no value",
      [freeze],
      { spec: referring, outputs: { version: { value: "${{ fromJSON('{') }}" } } },
      {
        events: (snapshot) =>
          snapshot.value === "Pending" ? [freeze] : snapshot.value === "Running" ? [at("Succeeded")] : [],
        follows: (snapshot, event) => {
          const next = follows(snapshot, event);
          return next?.type === "JOBS_SUCCEEDED"
            ? { type: "OUTPUTS_FAILED", reason: "ExpressionFailed", message, now }
            : next;
        },
      },
    ),
    scenario("jobs that need each other", [invalid("InvalidWorkflow")], {
      spec: { jobs: { build: job([step("test")], { needs: ["build"] }) } },
    }),
    scenario(
      "a job that is ready and cannot start, since its workspace cannot be created",
      [start],
      { spec: { jobs: { first: job([step("test")]), ...jobs }, parallelism: 1, timeout: "1m" } },
      {
        events: (snapshot) => {
          if (snapshot.value === "Pending") return [{ type: "START", jobs: ["first", "build"], now }];
          if (snapshot.value !== "Running") return [];
          return phaseOf(snapshot, "first") === "Running" ? [behind("Succeeded")] : [timeOut, stop, terminate];
        },
        follows: (_, event) => {
          if (event.type === "START") return behind("Running");
          return event.type === "JOBS" && event !== skipped ? undefined : follows(_, event);
        },
      },
    ),
    scenario(
      "a job that cleans up",
      [start],
      { spec: { jobs: { build: job([step("test")], { if: "always()" }) }, timeout: "1m" } },
      {
        events: (snapshot) => {
          if (snapshot.value === "Pending") return [start];
          if (snapshot.value === "Running") return [stop];
          if (snapshot.value !== "Stopping") return [];
          return phaseOf(snapshot) === "Running"
            ? [at("Succeeded"), timeOut, ...escalation(snapshot), ...workspaceEvents(snapshot)]
            : [at("Cancelled")];
        },
        follows: (snapshot, event) => {
          if (event.type === "STOP") return recorded;
          // The action completed while the job was cleaning up.
          if (event.type === "JOBS_ENDED") return undefined;
          if (phaseOf(snapshot) === "Stopping" && statusOf(snapshot).reason === "TimedOut") return undefined;

          const ends = event.type === "JOBS" && phaseOf(snapshot) === "Succeeded";
          return ends ? { type: "JOBS_ENDED", now } : follows(snapshot, event);
        },
      },
    ),
    scenario(
      "an action that comes at the same moment as the end of a job, and is rejected",
      [start],
      { spec: { jobs: { first: job([step("test")]), ...jobs }, parallelism: 1 }, comesWithAction: true },
      {
        events: (snapshot) => {
          if (snapshot.value === "Pending") return [{ type: "START", jobs: ["first", "build"], now }];
          return snapshot.value === "Running" && phaseOf(snapshot, "first") === "Running" ? [both] : [];
        },
        follows: (snapshot, event) => {
          if (event.type === "START") return behind("Running");
          if (event.type === "JOBS") return phaseOf(snapshot, "first") === "Succeeded" ? recorded : undefined;
          return follows(snapshot, event);
        },
      },
    ),
    scenario(
      "an action that comes at the same moment as the end of the run, and is rejected",
      [start],
      { spec: inline, comesWithAction: true },
      {
        events: (snapshot) =>
          snapshot.value === "Pending" ? [start] : snapshot.value === "Running" ? [at("Succeeded")] : [],
        follows: (snapshot, event) => (event.type === "JOBS_SUCCEEDED" ? recorded : follows(snapshot, event)),
      },
    ),
    scenario(
      "a start in suspension",
      [],
      { spec: { ...inline, suspend: true } },
      {
        events: (snapshot) => {
          if (snapshot.value === "Pending") return [specSuspend];
          return snapshot.value === "Suspended" && phaseOf(snapshot) === "Waiting" ? [resume] : [];
        },
        follows: (snapshot, event) => {
          if (event.type === "SPEC_SUSPEND") return start;
          if (event.type === "RESUME") return at("Running");
          if (event.type === "START") return undefined;
          if (event.type === "JOBS") return statusOf(snapshot).observedSpecSuspend ? recorded : undefined;
          return follows(snapshot, event);
        },
      },
    ),
    scenario(
      "templates that cannot be read, so that it stays Pending",
      [],
      { spec: referring, loses: ({ resource }) => resource.startsWith("controllerrevisions") },
      { events: (snapshot) => (snapshot.value === "Pending" ? [stop, terminate, toggle(snapshot)] : []) },
    ),
    ...[false, true].flatMap((isSuspended) => [reusing("Failed", isSuspended), reusing("Succeeded", isSuspended)]),
    ...[false, true].map(reusingWithoutSource),
    ...(["missing", "retried", "ineligible", "lostArtifact"] as const).flatMap((cause) =>
      [running, suspended].map((status) => losingEarlierRun(cause, status("Waiting"))),
    ),
    nested({ phase: "Pending" }, parentStopped),
    ...[running, suspended].flatMap((status) => [
      // The first scenario is the one that mutants get. With an active job, a stop and a termination take equivalent
      // transitions.
      nested(status("Waiting"), parentStopped, parentTerminated),
      nested(status("Running"), parentStopped, parentTerminated, superseded),
    ]),
    nested({ ...running("Running"), phase: "Stopping", shutdown: "Stop", reason: "Stopped" }, parentTerminated),
    nested({ ...running("Running"), phase: "Stopping", reason: "TimedOut" }, superseded),
  ],
  arrange: {
    PARENT_ENDING: (fixture, { parent: { shutdown = "Stop" } }) =>
      patchStatus(fixture, "top", { phase: "Stopping", shutdown, jobs: { call: { phase: "Stopping" } } }),
    SUPERSEDED: (fixture) =>
      patchStatus(fixture, "ci", {
        concurrency: [{ phase: "Cancelling", group: "g", joinTime: timestamp(now), message }],
      }),
    async FREEZE(fixture) {
      const { outputs } = fixture.options;
      const spec = outputs === undefined ? { jobs } : { jobs, outputs };
      await fixture.plane.create(workflows, { metadata: { name: "build", namespace }, spec });
      await fixture.exists();
    },
    START: (fixture) => fixture.exists(),
    INVALID: (fixture) => fixture.exists(),
    async STOP(fixture) {
      await fixture.exists();
      await fixture.requestAction("Stop");
    },
    async TERMINATE(fixture) {
      await fixture.exists();
      await fixture.requestAction("Terminate");
    },
    async SUSPEND(fixture) {
      await fixture.exists();
      await fixture.requestAction("Suspend");
    },
    async RESUME(fixture) {
      await fixture.exists();
      await fixture.requestAction("Resume");
    },
    SPEC_SUSPEND: (fixture) => fixture.exists(),
    RETRY: (fixture) =>
      fixture.requestAction("Retry", { retry: { restartSuccessful: true, nodeFieldSelector: "job=build" } }),
    async REUSE_SEEN(fixture, { mismatch, artifactLoss, endedFetch }) {
      // These runs are stored before the controller starts, and fail in their first reconcile.
      if (mismatch ?? artifactLoss) await fixture.start();
      if (endedFetch === undefined || !fixture.options.spec.suspend) return;

      // A suspended run starts no job, so the test ends the source job.
      await fixture.until(async () => (await fixture.subject()).status?.phase === "Suspended");
      await patchStatus(fixture, "ci", { jobs: { source: endedFetch } });
    },
    RECORD_ACTIONS: noAction,
    FORGET_ACTIONS: noAction,
    async JOBS(fixture, event) {
      if (fixture.options.comesWithAction) {
        if (event.jobs.first?.phase === "Succeeded") return fixture.together("first");
        return event.jobs.build?.phase === "Succeeded" ? fixture.together("build") : undefined;
      }

      if (event.jobs.build?.phase === "Skipped") return;
      if (event.jobs.first?.phase === "Succeeded") {
        await fixture.hasWorkspace("build");
        fixture.loses = ({ verb, resource }) => verb === "create" && resource.startsWith("persistentworkspaces");
        await fixture.deleteChild(persistentWorkspaces, await fixture.workspaceName("build"));
        return fixture.succeed("first", "test");
      }

      switch (event.jobs.build?.phase) {
        case "Succeeded":
          return fixture.succeed("build", "test");
        case "Failed":
          return fixture.fail("build", "test");
        case "Cancelled":
          return fixture.cancelled("build", "test");
        default:
          return;
      }
    },
    JOBS_SUCCEEDED: noAction,
    OUTPUTS_FAILED: noAction,
    JOB_FAILED: noAction,
    JOBS_ENDED: noAction,
    TIME_OUT: noAction,
    WORKSPACE_WAITS: (fixture) =>
      fixture.setWorkspace("build", { phase: "Pending", reason: "NoReadyRuntimePods", message: "no Pod is ready" }),
    WORKSPACE_READY: (fixture) => fixture.setWorkspace("build", { phase: "Bound", boundPod: "p", boundPodUID: "u" }),
  },
});
