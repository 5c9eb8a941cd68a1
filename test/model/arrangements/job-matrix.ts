import type { WorkflowRunSpec } from "#api/kinds/workflow-run.ts";
import { type JobMatrixEvent, restoreJobMatrix } from "#machines/job-matrix/machine.ts";
import { instancesSeen, withFailFast } from "../samples/job-matrix.ts";
import { arranged, type Scene } from "./arranged.ts";
import { arrangeNeeds, jobScenes } from "./turns.ts";
import { job, step, WorkflowStage } from "./workflow-stage.ts";

const now = 1_751_803_200_000;
const message = "text for people";
/** The subject; its instances are `build.0` and `build.1`. */
const subject = "build";
const timeout = "1m";

const expand: JobMatrixEvent = { type: "MATRIX_RESOLVED", instances: 2, now };
const running = instancesSeen({ phase: "Running" });
const succeeded = { ...instancesSeen({ phase: "Succeeded" }), outputs: {} };
const failed = instancesSeen({ phase: "Failed" });
const failedFast = withFailFast({ phase: "Failed" });
const cancelled: JobMatrixEvent = { ...instancesSeen({ phase: "Cancelled" }), ending: { reason: "TimedOut", message } };
const cannotStart: JobMatrixEvent = { type: "CANNOT_START", reason: "ExpressionFailed", message, now };

function scene(
  name: string,
  spec: WorkflowRunSpec,
  waiting: readonly JobMatrixEvent[],
  started: readonly JobMatrixEvent[] = [running, succeeded, failed, cancelled],
): Scene<WorkflowStage, JobMatrixEvent> {
  return {
    name,
    start: restoreJobMatrix(undefined),
    events: ({ value }) => (value === "Waiting" ? waiting : value === "Running" ? started : []),
    async build() {
      const stage = new WorkflowStage({ spec }, ({ status }) => status?.jobs?.[subject]?.phase ?? "Waiting");
      await stage.start();
      return stage;
    },
  };
}

const first = job([step("test")], { outputs: { none: "[]" } });
const matrix = (values: unknown) => ({ matrix: { n: values }, "fail-fast": false });

export const jobMatrixArrangements = arranged<WorkflowStage, JobMatrixEvent>({
  scenes: [
    ...jobScenes(WorkflowStage, restoreJobMatrix, job([step("test")], { strategy: matrix([1, 2]) })).needs,
    scene(
      "a job with a matrix by itself",
      { jobs: { build: job([step("test")], { strategy: matrix([1, 2]) }) }, timeout },
      [expand],
    ),
    scene(
      "an empty matrix with allow-empty",
      { jobs: { build: job([step("test")], { strategy: { ...matrix([]), "allow-empty": true } }) } },
      [{ type: "MATRIX_RESOLVED", instances: 0, now }],
    ),
    scene(
      "a matrix with fail-fast",
      { jobs: { build: job([step("test")], { strategy: { matrix: { n: [1, 2] } } }) } },
      [expand],
      [failedFast],
    ),
    scene(
      "a job whose matrix comes from another one, and is empty",
      {
        jobs: {
          first,
          build: job([step("test")], {
            needs: ["first"],
            strategy: matrix("${{ fromJSON(needs.first.outputs.none) }}"),
          }),
        },
      },
      [cannotStart],
    ),
  ],
  arrange: {
    ...arrangeNeeds,
    MATRIX_RESOLVED: (stage) => stage.exists(),
    async CANNOT_START(stage) {
      await stage.exists();
      await stage.succeed("first", "test");
    },
    async INSTANCES_SEEN(stage, event) {
      if (event === running) return;
      if (event === failedFast) {
        await stage.hasChild("build.1", "test");
        await stage.fail("build.0", "test");
        return stage.until(async () => (await stage.job("build.1")).reason === "InstanceFailed");
      }
      if (event !== cancelled) {
        await (event === failed ? stage.fail("build.0", "test") : stage.succeed("build.0", "test"));
        return stage.succeed("build.1", "test");
      }
      await stage.hasChild("build.0", "test");
      await stage.hasChild("build.1", "test");
      await stage.until(async () => (await stage.subject()).status?.phase === "Stopping");
      await stage.cancelled("build.0", "test");
      await stage.cancelled("build.1", "test");
    },
  },
});
