import type { AnyMachineSnapshot } from "xstate";
import type { JobStatus, StepStatus, WorkflowRunSpec } from "#api/kinds/workflow-run.ts";
import { persistentWorkspaces } from "#api/resources.ts";
import { type JobEvent, restoreJob } from "#machines/job/machine.ts";
import { archiveOf } from "../samples/samples.ts";
import { arranged, noAction, type Scenario } from "./arranged.ts";
import { implicitJobScenarios } from "./implicit-jobs.ts";
import { namespace } from "./pool.ts";
import { arrangeNeeds, arrangeQueue, arrangeSuspension, jobScenarios, suspensionEvents } from "./shared-scenarios.ts";
import { artifact, job, step, WorkflowFixture } from "./workflow-fixture.ts";

const now = 1_751_803_200_000;
const message = "text for people";
const completionTime = "2025-07-06T12:00:08.000000Z";
/** The subject has the steps `test` and `package`, and `publish` after a gate. `first` is a sibling job. */
const subject = "build";

type Phases = readonly [StepStatus["phase"], StepStatus["phase"], StepStatus["phase"]?];

const stepAt = (name: string, phase: StepStatus["phase"]): StepStatus => ({
  name,
  phase,
  ...(phase !== "Waiting" && { attempt: 1, runName: `ci-build-${name}-1a2b3c4d` }),
  ...(["Succeeded", "Failed", "Cancelled"].includes(phase) && { completionTime }),
  ...(["Failed", "Skipped"].includes(phase) && { completionTime, reason: "ExitNonZero", message }),
});

const stepsAt = ([test, pack, publish]: Phases): StepStatus[] => [
  stepAt("test", test),
  stepAt("package", pack),
  ...(publish === undefined ? [] : [stepAt("publish", publish)]),
];
const steps = (...phases: Phases): JobEvent => ({ type: "STEPS", steps: stepsAt(phases) });

const ready: Extract<JobEvent, { type: "INPUTS_RESOLVED" }> = {
  type: "INPUTS_RESOLVED",
  steps: ["test", "package"],
  now,
};
const start: JobEvent = { type: "DUE", now };
const cancel: JobEvent = { type: "CANCEL", reason: "TimedOut", message, now };
const cannotStart: JobEvent = { type: "CANNOT_START", reason: "ArtifactMissing", message, now };
const outputsFailed: JobEvent = { type: "STEPS_FINISHED", reason: "ExpressionFailed", message, now };
const timeOut: JobEvent = { type: "TIME_OUT", message, now };
const retry = { attempts: 2, backoffMs: 0 };
const replace: JobEvent = { type: "EMPTY_WORKSPACE_LOST", message, now };
const taken: JobEvent = { type: "NAME_TAKEN", message, now };
const missing: JobEvent = { type: "WORKSPACE_MISSING" };
const workspaceRefused: JobEvent = { type: "WORKSPACE_REFUSED", reason: "ChildRefused", message, now };

const statusOf = (snapshot: AnyMachineSnapshot) => (snapshot as ReturnType<typeof restoreJob>).context.status;
const phasesOf = (snapshot: AnyMachineSnapshot) => statusOf(snapshot).steps?.map(({ phase }) => phase) ?? [];

/** Returns the event that results from the steps, or from a step that ends on request. */
function follows(snapshot: AnyMachineSnapshot, event: JobEvent): JobEvent | undefined {
  const [test, pack] = phasesOf(snapshot);
  if (snapshot.value === "Stopping") {
    if (test === "Running") return steps("Stopping", "Waiting");
    if (test === "Suspended") return steps("Cancelled", "Skipped");
    return test === "Cancelled" || test === "Waiting" ? { type: "STEPS_ENDED", now } : undefined;
  }

  switch (event.type) {
    case "INPUTS_RESOLVED":
      return start;
    case "DUE":
      return steps("Running", "Waiting");
    case "STEPS":
      if (pack === "Succeeded") return { type: "STEPS_FINISHED", now };
      if (test === "Failed") return { type: "STEPS_FINISHED", now };
      return test === "Succeeded" && pack === "Waiting" ? { type: "WORKSPACE_LOST", message, now } : undefined;
    default:
      return undefined;
  }
}

/** Returns the events of a job that has a Runtime and no siblings. */
function events(snapshot: AnyMachineSnapshot): JobEvent[] {
  const [test, pack] = phasesOf(snapshot);
  switch (snapshot.value) {
    case "Waiting":
      return [ready];
    case "Running":
      if (pack === "Running") return [steps("Succeeded", "Succeeded"), cancel];
      return [
        steps("Succeeded", "Running"),
        steps("Failed", "Skipped"),
        steps("Succeeded", "Waiting"),
        ...[replace, missing, taken, workspaceRefused, cancel],
      ];
    case "Stopping":
      // If the job could run cleanup, a non-cleanup step is skipped when its turn comes.
      if (test !== "Stopping") return [];
      return [steps("Cancelled", statusOf(snapshot).stopTime === undefined ? "Waiting" : "Skipped")];
    default:
      return [];
  }
}

interface ScenarioOptions {
  readonly name: string;
  readonly spec: WorkflowRunSpec;
  readonly hasRuntime?: false;
  /** The job's starting status when no workspace names are left. Defaults to the initial status. */
  readonly namesExhausted?: JobStatus;
  readonly hasNeighbours?: true;
  readonly events: (snapshot: AnyMachineSnapshot) => JobEvent[];
  readonly follows?: (snapshot: AnyMachineSnapshot, event: JobEvent) => JobEvent | undefined;
}

function scenario(settings: ScenarioOptions): Scenario<WorkflowFixture, JobEvent> {
  const { name, spec, hasRuntime = true, namesExhausted, hasNeighbours } = settings;
  return {
    name,
    start: restoreJob(namesExhausted),
    ...(hasNeighbours && { hasNeighbours }),
    events: settings.events,
    follows: settings.follows ?? follows,
    async build() {
      const stateOf: ConstructorParameters<typeof WorkflowFixture>[1] = ({ status }) =>
        status?.jobs?.[subject]?.phase ?? "Waiting";
      const fixture = new WorkflowFixture({ spec, hasRuntime }, stateOf);
      await fixture.start();
      if (namesExhausted !== undefined) {
        await fixture.exists();
        await fixture.hasWorkspace(subject);
        await fixture.exhaustNames(subject);
        await fixture.hasWorkspace(subject);
      }

      return fixture;
    },
  };
}

const build = job([step("test"), step("package")]);
const timeout = "1m";
const alone: WorkflowRunSpec = { jobs: { build }, timeout };
const queued: WorkflowRunSpec = { jobs: { first: job([step("test")]), build }, parallelism: 1, timeout };
const consumer = job(
  [{ ...step("test"), artifacts: [{ from: "jobs.first.artifacts.dist", path: "dist" }] }, step("package")],
  {
    needs: ["first"],
  },
);
const needing: WorkflowRunSpec = { jobs: { first: job([step("test")]), build: consumer }, timeout };
const withOutputs = { ...build, outputs: { version: "${{ steps.test.outputs.version }}" } };

/** Builds a status in which all workspace names were taken or lost. */
const exhausted = (phase: "Queued" | "Running", ...phases: Phases): JobStatus => ({
  phase,
  attempt: 1,
  collision: 100,
  steps: stepsAt(phases),
});

const nothing = () => undefined;

/** For a job without a Runtime, nothing starts and nothing needs cleanup. */
function followsNothing(_: AnyMachineSnapshot, { type }: JobEvent): JobEvent | undefined {
  if (type === "INPUTS_RESOLVED") return start;
  return type === "CANCEL" || type === "TIME_OUT" ? { type: "STEPS_ENDED", now } : undefined;
}

const cleaning = job([step("test"), { ...step("package"), if: "always()" }], { timeout: "30s" });

/** A job whose second step cleans up. */
function followsCleaning(snapshot: AnyMachineSnapshot, event: JobEvent): JobEvent | undefined {
  const [test, pack] = phasesOf(snapshot);
  if (snapshot.value !== "Stopping" || test !== "Cancelled") return follows(snapshot, event);
  return pack === "Succeeded" ? { type: "STEPS_ENDED", now } : undefined;
}

const gated = job([{ name: "test", suspend: {} }, step("package")]);
const resumed = steps("Succeeded", "Waiting");

/** A job that begins with a gate. */
function followsGate(snapshot: AnyMachineSnapshot, event: JobEvent): JobEvent | undefined {
  if (event.type === "DUE") return steps("Suspended", "Waiting");
  return event === resumed
    ? steps("Succeeded", "Running")
    : event.type === "STEPS" && snapshot.value !== "Stopping"
      ? undefined
      : follows(snapshot, event);
}

const gatedLater = job([step("test"), { name: "package", suspend: {} }, step("publish")]);
const lostAtGate: JobEvent = { type: "WORKSPACE_LOST", message, now };

/** A job that loses its files while it waits at a gate. */
function followsLoss(_: AnyMachineSnapshot, event: JobEvent): JobEvent | undefined {
  if (event.type === "INPUTS_RESOLVED") return start;
  if (event.type === "DUE") return steps("Running", "Waiting", "Waiting");
  if (event === lostAtGate) return steps("Succeeded", "Cancelled", "Waiting");

  const isFinished = event.type === "STEPS" && event.steps[1]?.phase === "Cancelled";
  return isFinished ? { type: "STEPS_ENDED", now } : undefined;
}

const hasLimit: WorkflowRunSpec = { jobs: { build: { ...build, timeout: "30s" } } };
const canRetry: WorkflowRunSpec = { jobs: { build: { ...build, timeout: "30s", retry: { attempts: 2 } } } };

/** A job that is retried after its first attempt fails. */
function followsTwice(snapshot: AnyMachineSnapshot, event: JobEvent): JobEvent | undefined {
  if (snapshot.value === "Queued") return start;

  const next = follows(snapshot, event);
  const isEnd = next?.type === "STEPS_FINISHED" || next?.type === "STEPS_ENDED" || next?.type === "WORKSPACE_LOST";
  return isEnd ? { ...next, retry } : next;
}

const continued: Scenario<WorkflowFixture, JobEvent> = {
  name: "a job that a Retry continues from its failed step",
  start: restoreJob({ phase: "Waiting", attempt: 2, steps: stepsAt(["Succeeded", "Waiting"]) }),
  events: ({ value }) => (value === "Waiting" ? [ready] : []),
  follows: (_, { type }) => (type === "INPUTS_RESOLVED" ? start : undefined),
  async build() {
    const fixture = new WorkflowFixture({ spec: alone }, ({ status }) => status?.jobs?.[subject]?.phase);
    await fixture.start();
    await fixture.exists();
    await fixture.setWorkspace(subject, { phase: "Bound", boundPod: "p", boundPodUID: "u" });
    await fixture.succeed(subject, "test");
    await fixture.fail(subject, "package");
    await fixture.until(async () => (await fixture.state()) === "Failed");
    // The Suspend keeps the job in Waiting until its path begins.
    await Promise.all([
      fixture.requestAction("Retry", { retry: { fromFailedStep: true } }),
      fixture.requestAction("Suspend"),
    ]);
    await fixture.until(async () => (await fixture.subject()).status?.phase === "Suspended");
    return fixture;
  },
};

const archive = archiveOf("save");
const saved: JobEvent = { type: "WORKSPACE_SAVED", archive, reason: "NodeDrain", now };
const savedAgain: JobEvent = { ...saved, archive: archiveOf("again") };
const move: JobEvent[] = [saved, savedAgain, { type: "RESTORE_DUE" }, { type: "RESTORE_STARTED", now }];
const saveProblem: JobEvent = { type: "SAVE_PROBLEM", message };
const bound = { phase: "Bound", boundPod: "p", boundPodUID: "u" } as const;
const save = { reason: "NodeDrain", time: completionTime } as const;

/** A job that needs its saved files at once. */
const followsMove = (snapshot: AnyMachineSnapshot, event: JobEvent): JobEvent | undefined =>
  move.includes(event) ? move[move.indexOf(event) + 1] : followsCleaning(snapshot, event);

const joinQueue: JobEvent = { type: "QUEUE_SEEN", waitsFor: "OtherWork", since: now };
const leaveQueue: JobEvent = { type: "QUEUE_SEEN", waitsFor: "Nothing", since: now };
const reachGate = steps("Succeeded", "Suspended", "Waiting");

/** A job whose first step waits behind other work, until it starts, finishes unseen, or is cancelled. */
const behindOtherWork: ScenarioOptions = {
  name: "a job that waits for capacity",
  spec: { jobs: { build: gatedLater }, timeout },
  events(snapshot) {
    const { queuedSince, queuedMs } = statusOf(snapshot);
    if (snapshot.value === "Waiting") return [{ ...ready, steps: ["test", "package", "publish"] }];
    if (queuedSince === undefined) return queuedMs === undefined ? [joinQueue] : [];
    return snapshot.value === "Running" ? [leaveQueue, reachGate, cancel] : [leaveQueue];
  },
  follows(snapshot, event) {
    if (event === cancel) return steps("Stopping", "Waiting", "Waiting");
    return event === reachGate ? leaveQueue : followsLoss(snapshot, event);
  },
};

const shared = jobScenarios(WorkflowFixture, restoreJob, build);

export const jobArrangements = arranged<WorkflowFixture, JobEvent>({
  scenarios: [
    ...shared.needs,
    ...implicitJobScenarios,
    ...shared.queue(),
    shared.suspended,
    shared.backlog,
    continued,
    scenario(behindOtherWork),
    scenario({
      name: "a job whose Pod must go",
      spec: { jobs: { build: cleaning } },
      events: (snapshot) => {
        if (snapshot.value === "Waiting") return [ready];
        if (snapshot.value === "Running") return [saved, saveProblem, timeOut];
        return phasesOf(snapshot)[0] === "Stopping" ? [steps("Cancelled", "Running")] : [saved];
      },
      follows: followsMove,
    }),
    scenario({
      name: "a job that waits long at a gate",
      spec: { jobs: { build: gated } },
      events: (snapshot) => {
        if (statusOf(snapshot).savedFiles !== undefined) return [savedAgain];
        return snapshot.value === "Waiting"
          ? [ready]
          : [saved, saveProblem, { type: "GATE_WAITING", waitedMs: 600_000 }];
      },
      follows: followsGate,
    }),
    scenario({ name: "a single job", spec: alone, events }),
    scenario({
      name: "a job without a Runtime",
      spec: alone,
      hasRuntime: false,
      events: ({ value }) =>
        value === "Waiting" ? [ready] : value === "Running" ? [replace, missing, taken, workspaceRefused, cancel] : [],
      follows: followsNothing,
    }),
    scenario({
      name: "a job without a Runtime and without another name",
      spec: alone,
      hasRuntime: false,
      namesExhausted: exhausted("Running", "Waiting", "Waiting"),
      events: ({ value }) => (value === "Running" ? [replace, taken] : []),
      follows: nothing,
    }),
    scenario({
      name: "a running job without another name",
      spec: alone,
      namesExhausted: exhausted("Running", "Running", "Waiting"),
      events: ({ value }) => (value === "Running" ? [replace, taken] : []),
    }),
    scenario({
      name: "a job behind another one",
      spec: queued,
      hasNeighbours: true,
      events: ({ value }) =>
        value === "Waiting"
          ? [ready]
          : value === "Queued"
            ? [start, cancel, replace, missing, taken, workspaceRefused]
            : [],
      follows: (snapshot, event) => (event.type === "INPUTS_RESOLVED" ? undefined : follows(snapshot, event)),
    }),
    scenario({
      name: "a job behind another one, without another name",
      spec: queued,
      hasNeighbours: true,
      namesExhausted: exhausted("Queued", "Waiting", "Waiting"),
      events: ({ value }) => (value === "Queued" ? [replace, taken] : []),
    }),
    scenario({
      name: "a job that needs another one",
      spec: needing,
      hasNeighbours: true,
      events: ({ value }) => (value === "Waiting" ? [ready, cannotStart] : []),
    }),
    scenario({
      name: "a job with a time limit",
      spec: hasLimit,
      events: (snapshot) => (snapshot.value === "Running" ? [timeOut] : events(snapshot)),
    }),
    scenario({
      name: "a job that is suspended while it cleans up",
      spec: hasLimit,
      events: (snapshot) =>
        snapshot.value === "Stopping"
          ? suspensionEvents(snapshot)
          : snapshot.value === "Running"
            ? [timeOut]
            : events(snapshot),
    }),
    scenario({
      name: "a job whose run times out between two attempts",
      spec: { jobs: { build: { ...build, retry: { attempts: 2, backoff: "1m" } } }, timeout: "30s" },
      events: (snapshot) =>
        snapshot.value === "Queued"
          ? [cancel]
          : snapshot.value === "Running"
            ? [steps("Failed", "Skipped")]
            : events(snapshot),
      follows: (snapshot, event) => (event.type === "STEPS_FINISHED" ? undefined : followsTwice(snapshot, event)),
    }),
    scenario({
      name: "a job with a time limit and without a Runtime",
      spec: hasLimit,
      hasRuntime: false,
      events: ({ value }) => (value === "Waiting" ? [ready] : value === "Running" ? [timeOut] : []),
      follows: followsNothing,
    }),
    scenario({
      name: "a job that cleans up when its time is over",
      spec: { jobs: { build: cleaning } },
      events: (snapshot) => {
        const [test, pack] = phasesOf(snapshot);
        if (snapshot.value !== "Stopping") return snapshot.value === "Running" ? [timeOut] : events(snapshot);
        if (test === "Stopping") return [steps("Cancelled", "Running")];
        return pack === "Running" ? [steps("Cancelled", "Succeeded")] : [];
      },
      follows: followsCleaning,
    }),
    scenario({
      name: "a job with a gate",
      spec: { jobs: { build: gated }, timeout },
      events: ({ value }) => (value === "Waiting" ? [ready] : value === "Suspended" ? [resumed, cancel] : []),
      follows: followsGate,
    }),
    scenario({
      name: "a job with a gate and a time limit",
      spec: { jobs: { build: { ...gated, timeout: "30s" } } },
      events: ({ value }) => (value === "Waiting" ? [ready] : value === "Suspended" ? [timeOut] : []),
      follows: followsGate,
    }),
    scenario({
      name: "a job whose files go while it waits at a gate",
      spec: { jobs: { build: gatedLater }, timeout },
      events: ({ value }) => {
        if (value === "Waiting") return [{ ...ready, steps: ["test", "package", "publish"] }];
        return value === "Running"
          ? [steps("Succeeded", "Suspended", "Waiting")]
          : value === "Suspended"
            ? [lostAtGate]
            : [];
      },
      follows: followsLoss,
    }),
    scenario({
      name: "a job that may be tried again",
      spec: canRetry,
      events: (snapshot) =>
        snapshot.value === "Running"
          ? [steps("Failed", "Skipped"), steps("Succeeded", "Waiting"), timeOut]
          : events(snapshot),
      follows: followsTwice,
    }),
    scenario({
      name: "a job with an output that its steps do not give",
      spec: { jobs: { build: withOutputs }, timeout },
      events: (snapshot) => events(snapshot).filter(({ type }) => type === "INPUTS_RESOLVED" || type === "STEPS"),
      follows: (snapshot, event) => {
        const next = follows(snapshot, event);
        return next?.type === "STEPS_FINISHED" && phasesOf(snapshot)[1] === "Succeeded" ? outputsFailed : next;
      },
    }),
  ],
  arrange: {
    ...arrangeNeeds,
    ...arrangeQueue,
    BACKLOG_SEEN: (fixture) => fixture.exists(),
    async QUEUE_SEEN(fixture, event) {
      if (event === joinQueue)
        return fixture.setRun(subject, "test", { phase: "Pending", reason: "InsufficientCapacity" });
      if ((await fixture.state()) !== "Suspended") await fixture.claim(subject, "test");
    },
    STEPS_FINISHED: noAction,
    async INPUTS_RESOLVED(fixture) {
      await fixture.exists();
      if ((await fixture.subject()).status?.suspended) await fixture.requestAction("Resume");
      if (hasFirst(fixture) && fixture.options.spec.parallelism === undefined) {
        await fixture.succeed("first", "test", { artifactRefs: [artifact("dist")] });
      }
    },
    async CANNOT_START(fixture) {
      await fixture.exists();
      await fixture.succeed("first", "test");
    },
    async DUE(fixture) {
      if (fixture.options.spec.parallelism !== undefined) await fixture.succeed("first", "test");
    },
    async STEPS(fixture, event) {
      if (event === resumed) return fixture.requestAction("Resume");
      if (fixture.options.spec.jobs?.build?.steps?.[0]?.suspend !== undefined) return; // follows automatically

      switch (event.steps.map(({ phase }) => phase).join(" ")) {
        case "Succeeded Running":
        case "Succeeded Suspended Waiting":
          return fixture.succeed(subject, "test");
        case "Succeeded Succeeded":
          return fixture.succeed(subject, "package");
        case "Failed Skipped":
          return fixture.fail(subject, "test");
        case "Cancelled Waiting":
        case "Cancelled Skipped":
        case "Cancelled Running":
          return fixture.cancelled(subject, "test");
        case "Cancelled Succeeded":
          return fixture.succeed(subject, "package");
        case "Succeeded Waiting":
          // The files are lost while the first step is running, so the second step cannot start.
          await fixture.claim(subject, "test");
          await fixture.loseWorkspace(subject);
          return fixture.succeed(subject, "test");
        default:
          return; // follows automatically
      }
    },
    STEPS_ENDED: noAction,
    async WORKSPACE_LOST(fixture, event) {
      if (event === lostAtGate) await fixture.loseWorkspace(subject);
    },
    EMPTY_WORKSPACE_LOST: (fixture) => fixture.loseWorkspace(subject),
    async WORKSPACE_MISSING(fixture) {
      await fixture.hasWorkspace(subject);
      await fixture.deleteChild(persistentWorkspaces, await fixture.workspaceName(subject));
    },
    async NAME_TAKEN(fixture) {
      await fixture.hasWorkspace(subject);
      await fixture.occupyName(persistentWorkspaces, await fixture.workspaceName(subject));
    },
    async WORKSPACE_REFUSED(fixture) {
      await fixture.hasWorkspace(subject);
      fixture.rejectedKind = persistentWorkspaces.kind;
      await fixture.deleteChild(persistentWorkspaces, await fixture.workspaceName(subject));
    },
    WORKSPACE_SAVED: (fixture, { archive }) =>
      fixture.setWorkspace(subject, { ...bound, save: { ...save, request: "save", archive } }),
    SAVE_PROBLEM: (fixture) => fixture.setWorkspace(subject, { ...bound, save: { ...save, error: message } }),
    async RESTORE_DUE(fixture) {
      const key = { namespace, name: await fixture.workspaceName(subject) };
      await fixture.plane.client.of(persistentWorkspaces).patch(key, { metadata: { finalizers: null } });
    },
    RESTORE_STARTED: noAction,
    async GATE_WAITING(fixture) {
      await fixture.pool.enableSaving();
      await fixture.setWorkspace(subject, bound);
      await fixture.plane.elapse(599_000);
    },
    TIME_OUT: noAction,
    SUSPENSION_SEEN: arrangeSuspension,
  },
});

const hasFirst = ({ options }: WorkflowFixture): boolean => options.spec.jobs?.first !== undefined;
