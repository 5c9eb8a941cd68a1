import type { AnyMachineSnapshot } from "xstate";
import type { StepStatus, WorkflowRunSpec } from "#api/kinds/workflow-run.ts";
import { runs } from "#api/resources.ts";
import { newStep, restoreStep, type StepEvent } from "#machines/step/machine.ts";
import { resultOutput } from "#workflows/runner-protocol.ts";
import { arranged, noAction, type Scene } from "./arranged.ts";
import { namespace } from "./pool.ts";
import { arrangeTurn, lateCleanupScene, stepScenes } from "./turns.ts";
import { job, step, type WorkflowFixture, WorkflowStage } from "./workflow-stage.ts";

const now = 1_751_803_200_000;
const message = "text for people";
const startTime = "2025-07-06T12:00:03.000000Z";
const runName = "ci-build-test-1a2b3c4d";

const start: StepEvent = { type: "DUE", runName, now };
const succeeded: StepEvent = { type: "CHILD_SUCCEEDED", exitCode: 0, now };
const failed: StepEvent = { type: "CHILD_FAILED", reason: "ExitNonZero", message, exitCode: 3, now };
const runCancelled: StepEvent = { type: "CHILD_CANCELLED", message, now };
const skipped: StepEvent = { type: "CHILD_SKIPPED", message, now };
const missing: StepEvent = { type: "CHILD_MISSING", now };
const taken: StepEvent = { type: "NAME_TAKEN", runName: "ci-build-test-5e6f7a8b", message, now };
const refused: StepEvent = { type: "CHILD_REFUSED", message, now };
const replace: StepEvent = { type: "EMPTY_WORKSPACE_LOST", runName: "ci-build-test-9c0d1e2f", message, now };
const seen: StepEvent = { type: "CHILD_SEEN", startTime };
const waits: StepEvent = { type: "CHILD_SEEN", startTime, reason: "InsufficientCapacity", message };
const cancel: StepEvent = { type: "CANCEL" };

const statusOf = (snapshot: AnyMachineSnapshot) => (snapshot as ReturnType<typeof restoreStep>).context.status;

/** Returns the events of a job's only step. Its observed reason for waiting does not change again. */
function events(snapshot: AnyMachineSnapshot): StepEvent[] {
  switch (snapshot.value) {
    case "Waiting":
      return [start];
    case "Running": {
      const { reason, startTime: known } = statusOf(snapshot);
      const progress = reason === undefined ? [...(known === undefined ? [seen] : []), waits] : [];
      // A Run that already existed cannot have been rejected.
      const refusal = known === undefined ? [refused] : [];
      return [...progress, ...refusal, succeeded, failed, runCancelled, missing, taken, replace, cancel];
    }
    case "Stopping":
      return [succeeded, failed, runCancelled, missing];
    default:
      return [];
  }
}

interface Setting extends WorkflowFixture {
  readonly name: string;
  /** Name of the subject in job `build`. */
  readonly step: string;
  /** The step's starting status when no Run names are left. Defaults to the initial status. */
  readonly usedUp?: StepStatus;
  readonly hasNeighbours?: true;
  readonly events: (snapshot: AnyMachineSnapshot) => StepEvent[];
  readonly follows?: (snapshot: AnyMachineSnapshot, event: StepEvent) => StepEvent | undefined;
}

class StepStage extends WorkflowStage {
  subjectStep = "subject";

  /** Name of the child Run of the subject, once it exists. */
  async runName(): Promise<string> {
    await this.hasChild("build", this.subjectStep);
    return (await this.child("build", this.subjectStep)).metadata.name;
  }
}

function scene(setting: Setting): Scene<StepStage, StepEvent> {
  const { usedUp, hasNeighbours, follows } = setting;
  return {
    name: setting.name,
    start: restoreStep(usedUp ?? newStep(setting.step)),
    ...(hasNeighbours && { hasNeighbours }),
    events: setting.events,
    ...(follows && { follows }),
    async build() {
      const stage = new StepStage(
        setting,
        ({ status }) => status?.jobs?.build?.steps?.find(({ name }) => name === setting.step)?.phase ?? "Waiting",
      );
      stage.subjectStep = setting.step;
      await stage.start();
      if (usedUp !== undefined) {
        await stage.exists();
        await stage.runName();
        await stage.useUpNames("build", setting.step);
      }
      return stage;
    },
  };
}

const timeout = "1m";
const alone: WorkflowRunSpec = { jobs: { build: job([step("test")]) }, timeout };
const two: WorkflowRunSpec = {
  jobs: { build: job([step("test"), step("package", "echo ${{ steps.test.outputs.tag }}")]) },
  timeout,
};

export const stepArrangements = arranged<StepStage, StepEvent>({
  scenes: [
    ...stepScenes(StepStage, restoreStep, step("test")),
    lateCleanupScene(StepStage, restoreStep, step("test")),
    scene({
      name: "a step without a Runtime",
      step: "test",
      spec: alone,
      hasRuntime: false,
      events: ({ value }) => (value === "Waiting" ? [{ type: "PARENT_ENDED", reason: "TimedOut", message, now }] : []),
    }),
    scene({ name: "a step by itself", step: "test", spec: alone, events }),
    scene({
      name: "a step without another name for its Run",
      step: "test",
      spec: alone,
      usedUp: { name: "test", phase: "Running", attempt: 1, collision: 100, runName },
      events: ({ value }) => (value === "Running" ? [taken, replace] : []),
    }),
    scene({
      name: "a step whose first request to its Run to end is lost",
      step: "test",
      spec: alone,
      loses: once(({ verb, body }) => verb === "patch" && JSON.stringify(body).includes("termination")),
      events: ({ value }) => (value === "Waiting" ? [start] : value === "Running" ? [cancel] : []),
      follows: (snapshot, event) =>
        event === cancel && snapshot.value === "Stopping" ? { type: "TERMINATION_MISSING" } : undefined,
    }),
    scene({
      name: "a GitHub step that its Run skips",
      step: "set-up-job",
      spec: { workflowRef: { name: "github" }, timeout },
      workflows: {
        github: {
          github: {},
          jobs: { build: job([{ id: "test", github: { step: { run: "true" } } }], { github: {} }) },
        },
      },
      hasNeighbours: true,
      events: ({ value }) =>
        ({ Waiting: [start], Running: [skipped, cancel], Stopping: [skipped] })[String(value)] ?? [],
    }),
    scene({
      name: "a step after another one",
      step: "package",
      spec: two,
      hasNeighbours: true,
      events: ({ value }) =>
        value === "Waiting"
          ? [start, { type: "CANNOT_START", reason: "ExpressionFailed", message, now }]
          : value === "Running"
            ? [{ type: "WORKSPACE_LOST", message, now }]
            : [],
    }),
  ],
  arrange: {
    JOB_RETRIED: (stage) => stage.fail("build", "first"),
    TURN_SEEN: arrangeTurn,
    PARENT_ENDED: (stage) => stage.exists(),
    WORKSPACE_LOST: (stage) => stage.loseWorkspace("build"),
    TERMINATION_MISSING: noAction,
    async DUE(stage) {
      await stage.exists();
      if (stage.subjectStep === "package") await stage.succeed("build", "test", { outputs: { tag: "v1" } });
    },
    async CANNOT_START(stage) {
      await stage.exists();
      await stage.succeed("build", "test");
    },
    async CHILD_SEEN(stage, { reason, message: childMessage }) {
      const name = await stage.runName();
      // Either the Run is observed again, or it still exists after a while.
      if (reason === undefined) await touch(stage, name);
      else
        await stage.setRun("build", stage.subjectStep, {
          phase: "Pending",
          reason,
          ...(childMessage && { message: childMessage }),
        });
    },
    CHILD_SUCCEEDED: (stage) => stage.succeed("build", stage.subjectStep),
    CHILD_SKIPPED: (stage) =>
      stage.succeed("build", stage.subjectStep, { outputs: { [resultOutput]: '{"skipped":true}' } }),
    CHILD_FAILED: (stage) => stage.fail("build", stage.subjectStep),
    CHILD_CANCELLED: (stage) => stage.cancelled("build", stage.subjectStep),
    async CHILD_MISSING(stage) {
      await stage.deleteChild(runs, await stage.runName());
    },
    async NAME_TAKEN(stage) {
      await stage.usurp(runs, await stage.runName());
    },
    async CHILD_REFUSED(stage) {
      const name = await stage.runName();
      stage.refuses = runs.kind;
      await stage.deleteChild(runs, name);
    },
    EMPTY_WORKSPACE_LOST: (stage) => stage.loseWorkspace("build"),
    CANCEL: (stage) => stage.exists(), // triggered by its time limit
  },
});

function once<T>(holds: (it: T) => boolean): (it: T) => boolean {
  let open = true;
  return (it) => {
    const does = open && holds(it);
    if (does) open = false;
    return does;
  };
}

async function touch(stage: StepStage, name: string): Promise<void> {
  const labels = { "test.example.com/touched": String(stage.plane.clock.now()) };
  await stage.plane.client.of(runs).patch({ name, namespace }, { metadata: { labels } });
}
