/**
 * The scenarios that all kinds of jobs, or all kinds of steps, share. The subject comes after a job or step named
 * `first`.
 */

import type { AnyMachineSnapshot } from "xstate";
import type { JobSpec, StepSpec } from "#api/kinds/job.ts";
import type { WorkflowSpec } from "#api/kinds/workflow.ts";
import type { JobStatus, StepStatus, WorkflowRunSpec } from "#api/kinds/workflow-run.ts";
import { workflowRuns } from "#api/resources.ts";
import type { CommonJobEvent, QueueEvent } from "#machines/job/start.ts";
import type { RetryEvent, StepStartEvent } from "#machines/step/start.ts";
import type { SuspensionEvent } from "#machines/work/cleanup.ts";
import {
  adoptions,
  cleanupTurn,
  failedNeed,
  groupRejected,
  invalidIf,
  invalidTurn,
  lateCleanupStep,
  needsSeen,
  noSlot,
  outsideGithubJobs,
  outsideOnlyJobs,
  resumedRun,
  retryRequested,
  skipRequested,
  sourceFailed,
  suspendedRun,
  trueIf,
  turn,
} from "../samples/turns.ts";
import type { Arrangements, Event, Scenario } from "./arranged.ts";
import { finishEarlierRun, reuse } from "./earlier-run.ts";
import { provideSource } from "./implicit-jobs.ts";
import { namespace } from "./pool.ts";
import { job, runName, step, type WorkflowFixture, type WorkflowFixtureOptions } from "./workflow-fixture.ts";

type FixtureClass<S> = new (...args: ConstructorParameters<typeof WorkflowFixture>) => S;

const first = job([step("test")]);
const exclusive = { group: "deploy", "cancel-in-progress": true };
/** Jobs join a group in the order of their IDs, so `newer` replaces `build` and `first` before they start. */
export const replaceable = { ...first, concurrency: exclusive };
export const newer = { ...replaceable };
const githubJob = job([{ id: "test", github: { step: { run: "true" } } }], { github: {} });
export const calledWorkflows: Readonly<Record<string, WorkflowSpec>> = {
  inner: { inputs: { x: {} }, jobs: { inner: first } },
  called: { github: {}, jobs: { inner: githubJob } },
};

/**
 * Returns GitHub workflows that leave out a job of the same kind as `like`, and the ID of the job that a filter
 * excludes.
 */
export function leavingOut(like: JobSpec) {
  const plain = like.uses === undefined ? githubJob : { uses: "called", github: {} };
  const matrix = { ...plain, github: { strategy: { matrix: { n: [1, 2] } } } };
  const bySelection: WorkflowSpec = {
    github: { onlyJobs: ["first"] },
    jobs: { first: githubJob, build: like.strategy ? matrix : plain },
  };
  const byFilter: WorkflowSpec = {
    github: { settings: { matrix: { n: [like.strategy ? "3" : "2"] } } },
    jobs: { build: matrix },
  };
  return { bySelection, byFilter, id: like.strategy ? "build" : "build.0" };
}

function oneEvent<S extends WorkflowFixture, E extends Event>(
  name: string,
  start: AnyMachineSnapshot,
  event: E,
  create: () => S,
): Scenario<S, E> {
  return {
    name,
    start,
    hasNeighbours: true,
    events: (snapshot) => (snapshot === start ? [event] : []),
    async build() {
      const fixture = create();
      await fixture.start();
      return fixture;
    },
  };
}

export function jobScenarios<S extends WorkflowFixture>(
  FixtureType: FixtureClass<S>,
  restore: (status: JobStatus) => AnyMachineSnapshot,
  build: JobSpec,
) {
  const scenario = <const E extends Event>(
    name: string,
    event: E,
    options: WorkflowFixtureOptions,
    phase: JobStatus["phase"] = "Waiting",
    id = "build",
  ) =>
    oneEvent(
      name,
      restore({ phase }),
      event,
      () =>
        new FixtureType(
          { ...options, workflows: { ...calledWorkflows, ...options.workflows } },
          ({ status }) => status?.jobs?.[id]?.phase,
        ),
    );
  const run = (more: Partial<JobSpec>, spec: WorkflowRunSpec = {}) => ({
    spec: { jobs: { first, build: { ...build, ...more } }, ...spec },
  });
  const from = (github: WorkflowSpec) => ({ spec: { workflowRef: { name: "github" } }, workflows: { github } });
  const needing = run({ needs: ["first"] }, { timeout: "1m" });
  const { bySelection, byFilter, id } = leavingOut(build);
  const commit = "${{ run.commit }}";
  const withInvalidRef: WorkflowSpec = {
    inputs: { ref: { default: "" } },
    source: { git: { repoURL: "https://git.example.com/team/app", commitSHA: "${{ inputs.ref }}", "runs-on": "bash" } },
    jobs: { build: { ...build, ...(build.uses && { with: { x: commit } }) } },
  };
  const cancel = { type: "CANCEL", reason: "TimedOut", message: "too late", now: 0 } as const;
  const needs: Scenario<S, CommonJobEvent>[] = [
    scenario("a job whose dependency is running", { ...needsSeen, needs: ["Running"] }, needing),
    scenario("a job whose dependency fails", failedNeed, needing),
    scenario("a waiting job of a run that times out", cancel, needing),
    scenario("a job whose condition is false", { ...trueIf, value: false }, run({ if: "false" })),
    scenario(
      "a job whose dependency is replaced",
      { ...trueIf, checksStatus: true, valueIfCancelled: false },
      { spec: { jobs: { first: replaceable, newer, build: { ...build, needs: ["first"], if: "!cancelled()" } } } },
    ),
    scenario("a job whose condition is invalid", invalidIf, run({ if: "fromJSON('{')" })),
    scenario("a job that a user skips", skipRequested, run({ if: "fromJSON('{')" })),
    ...adoptions.map((event) => scenario("a job that is adopted", event, run({}, { reuse }))),
    {
      // The job has no dependency, which would be a second reason to wait.
      ...scenario(
        "a job that waits for the plan",
        { ...needsSeen, isReusePending: true },
        run({ if: "false" }, { reuse }),
      ),
      follows: (_, { type }) => (type === "NEEDS_SEEN" ? { ...trueIf, value: false } : undefined),
    },
    scenario("a job that is not selected", { ...needsSeen, selection: outsideGithubJobs }, from(bySelection)),
    scenario(
      "a job that onlyJobs leaves out",
      { ...needsSeen, selection: outsideOnlyJobs },
      run({}, { trial: {}, onlyJobs: ["first"] }),
    ),
    scenario("a job that a filter excludes", { ...trueIf, exclusions: ["--matrix"] }, from(byFilter), "Waiting", id),
    scenario("a job whose source cannot be fetched", sourceFailed, from(withInvalidRef)),
    ...(["Succeeded", "Failed", "Cancelled", "Skipped"] as const).map((endedAs) =>
      scenario("a job of a retried run", { ...retryRequested, endedAs }, needing, endedAs),
    ),
  ];
  const queue = (): Scenario<S, QueueEvent>[] => [
    scenario(
      "a job with a concurrency group",
      { type: "GROUP_NOT_HELD" },
      run({ concurrency: { group: "deploy" } }, { parallelism: 1 }),
    ),
    scenario("a job with an invalid group", groupRejected, run({ concurrency: { group: "${{ fromJSON('{') }}" } })),
    scenario(
      "a waiting job that is replaced",
      { ...groupRejected, reason: "Superseded" },
      { spec: { jobs: { build: { ...build, concurrency: exclusive }, newer } } },
    ),
    scenario(
      "a stopping job that is replaced",
      { type: "SUPERSEDED" },
      { spec: { jobs: { build: { ...build, concurrency: exclusive } } } },
      "Stopping",
    ),
    scenario("a job without a slot", noSlot, run({}, { parallelism: 1 }), "Queued"),
  ];
  const suspended = scenario("a job of a suspended run", { ...trueIf, isSuspended: true }, run({}, { suspend: true }));
  const backlog = scenario(
    "an instance behind 56 started instances",
    { type: "BACKLOG_SEEN", backlog: 56, inGroup: false },
    run({ strategy: { matrix: { n: Array.from({ length: 57 }, (_, n) => n) } } }),
    "Waiting",
    "build.56",
  );
  return { needs, queue, suspended, backlog };
}

const exists = (fixture: WorkflowFixture) => fixture.exists();

/** Suspends and resumes the run of a job or step that is cleaning up. */
export const suspensionEvents = ({ context }: AnyMachineSnapshot): SuspensionEvent[] => [
  context.status.pauseTime === undefined ? suspendedRun : resumedRun,
];

export const arrangeSuspension = (fixture: WorkflowFixture, { isSuspended }: SuspensionEvent): Promise<void> =>
  fixture.requestAction(isSuspended ? "Suspend" : "Resume");

export const arrangeQueue = {
  GROUP_NOT_HELD: exists,
  GROUP_REJECTED: exists,
  SLOTS_SEEN: exists,
  async SUPERSEDED(fixture: WorkflowFixture): Promise<void> {
    await fixture.exists();
    await fixture.until(async () => (await fixture.job("build")).startTime !== undefined);
    await fixture.requestAction("Stop");
    await fixture.until(async () => (await fixture.job("build")).phase === "Stopping");

    const spec = { jobs: { newer: { ...first, concurrency: exclusive } } };
    await fixture.plane.create(workflowRuns, { metadata: { name: "newer", namespace }, spec });
  },
};

export const arrangeNeeds: Omit<Arrangements<WorkflowFixture, CommonJobEvent>["arrange"], "CANNOT_START"> = {
  CANCEL: exists, // the run times out
  async NEEDS_SEEN(fixture, { isReusePending }) {
    if (isReusePending) await finishEarlierRun(fixture, { first: { phase: "Failed" } });

    await fixture.exists();
  },
  async ADOPT(fixture, { result }) {
    await finishEarlierRun(fixture, { first: { phase: "Failed" }, build: result });
    await fixture.exists();
  },
  SOURCE_FAILED: exists,
  async IF_EVALUATED(fixture, { dependencies, fetchedCommit, comparison }) {
    await fixture.exists();
    if (fetchedCommit ?? comparison) await provideSource(fixture);
    if (dependencies.length > 0) await fixture.fail("first", "test");
  },
  async SKIP_REQUESTED(fixture) {
    await fixture.exists();
    await fixture.fail("first", "test");
    await fixture.until(async () => (await fixture.subject()).status?.phase === "Failed");
    await fixture.requestAction("Skip", { skip: { nodeFieldSelector: "job=build" } });
  },
  async RETRY_REQUESTED(fixture, { endedAs }) {
    await fixture.exists();
    await fixture.fail("first", "test");
    await fixture.until(async () => (await fixture.subject()).status?.phase === "Failed");
    // A Retry reopens every job that depends on a failed job, however it ended.
    const status = { jobs: { build: { phase: endedAs } } };
    await fixture.plane.client
      .of(workflowRuns)
      .patch({ name: runName, namespace }, { status }, { subresource: "status" });
    await fixture.requestAction("Retry");
  },
};

export function stepScenarios<S extends WorkflowFixture>(
  FixtureType: FixtureClass<S>,
  restore: (status: StepStatus) => AnyMachineSnapshot,
  subject: StepSpec,
): Scenario<S, StepStartEvent | RetryEvent>[] {
  const create = (more: Partial<StepSpec>, settings: Partial<JobSpec> = {}) => {
    const build = job([step("first"), { ...subject, name: "subject", ...more }], settings);
    const actions = { build: { steps: [step("test")] } };
    return new FixtureType(
      { spec: { jobs: { build }, timeout: "1m" }, actions },
      ({ status }) => status?.jobs?.build?.steps?.[1]?.phase,
    );
  };

  const scenario = (name: string, event: StepStartEvent, more: Partial<StepSpec> = {}) =>
    oneEvent(name, restore({ name: "subject", phase: "Waiting" }), event, () => create(more));
  const retried = (phase: StepStatus["phase"]): Scenario<S, RetryEvent> => {
    const ended = { name: "subject", phase };
    const base = oneEvent<S, RetryEvent>("a step of a retried job", restore(ended), { type: "JOB_RETRIED" }, () =>
      create({}, { retry: { attempts: 2 } }),
    );
    return {
      ...base,
      async build() {
        const fixture = await base.build();
        await fixture.exists();
        await fixture.hasChild("build", "first");
        // When the first step fails, the job resets every step, however it ended.
        const status = { jobs: { build: { steps: [await fixture.step("build", "first"), ended] } } };
        await fixture.plane.client
          .of(workflowRuns)
          .patch({ name: runName, namespace }, { status }, { subresource: "status" });
        return fixture;
      },
    };
  };

  return [
    ...(["Succeeded", "Failed", "Cancelled", "Skipped"] as const).map(retried),
    scenario("a step of a suspended run", { ...turn, isSuspended: true }),
    scenario("a step of a job that cleans up", cleanupTurn),
    scenario("a step after a failed step", { ...turn, value: false, failedStep: "first" }),
    scenario("a step whose condition is false", { ...turn, value: false }, { if: "false" }),
    scenario("a step whose condition is invalid", invalidTurn, { if: "fromJSON('{')" }),
  ];
}

/** A cleanup step that keeps running after its job has timed out. */
export function lateCleanupScenario<S extends WorkflowFixture>(
  FixtureType: FixtureClass<S>,
  restore: (status: StepStatus) => AnyMachineSnapshot,
  subject: StepSpec,
): Scenario<S, typeof lateCleanupStep> {
  const build = job([{ ...subject, name: "subject", if: "always()" }], { timeout: "10s" });
  const options = { spec: { jobs: { build } }, actions: { build: { steps: [step("test")] } } };
  const create = () => new FixtureType(options, ({ status }) => status?.jobs?.build?.steps?.[0]?.phase);
  return oneEvent(
    "a cleanup step that runs out of time",
    restore({ name: "subject", phase: "Running" }),
    lateCleanupStep,
    create,
  );
}

export async function arrangeTurn(
  fixture: WorkflowFixture,
  { isSuspended, stopping, failedStep }: StepStartEvent,
): Promise<void> {
  const reaches = (phase: string) => fixture.until(async () => (await fixture.subject()).status?.phase === phase);
  await fixture.exists();
  await fixture.hasChild("build", "first");
  if (isSuspended) {
    await fixture.requestAction("Suspend");
    await reaches("Suspended");
  }

  if (stopping.length > 0) await reaches("Stopping");

  await (failedStep === undefined ? fixture.succeed("build", "first") : fixture.fail("build", "first"));
}
