import type { WorkflowRunSpec } from "#api/kinds/workflow-run.ts";
import { type JobMatrixEvent, restoreJobMatrix } from "#machines/job-matrix/machine.ts";
import { instancesSeen, withFailFast } from "../samples/job-matrix.ts";
import { arranged, type Scenario } from "./arranged.ts";
import { arrangeNeeds, jobScenarios, newer, replaceable } from "./shared-scenarios.ts";
import { job, step, WorkflowFixture } from "./workflow-fixture.ts";

const now = 1_751_803_200_000;
const message = "text for people";
/** The subject; its instances are `build.0` and `build.1`. */
const subject = "build";
const timeout = "1m";

const expand: JobMatrixEvent = { type: "MATRIX_RESOLVED", instances: 2, now };
const running = instancesSeen({ phase: "Running" });
const succeeded = { ...instancesSeen({ phase: "Succeeded" }), outputs: {} };
const failed = instancesSeen({ phase: "Failed" });
const replaced = instancesSeen({ phase: "Cancelled", reason: "Superseded" });
const failedFast = withFailFast({ phase: "Failed" });
const cancelled: JobMatrixEvent = { ...instancesSeen({ phase: "Cancelled" }), ending: { reason: "TimedOut", message } };
const cannotStart: JobMatrixEvent = { type: "CANNOT_START", reason: "ExpressionFailed", message, now };

function scenario(
  name: string,
  spec: WorkflowRunSpec,
  waiting: readonly JobMatrixEvent[],
  started: readonly JobMatrixEvent[] = [running, succeeded, failed, cancelled],
): Scenario<WorkflowFixture, JobMatrixEvent> {
  return {
    name,
    start: restoreJobMatrix(undefined),
    events: ({ value }) => (value === "Waiting" ? waiting : value === "Running" ? started : []),
    async build() {
      const fixture = new WorkflowFixture({ spec }, ({ status }) => status?.jobs?.[subject]?.phase ?? "Waiting");
      await fixture.start();
      return fixture;
    },
  };
}

const first = job([step("test")], { outputs: { none: "[]" } });
const matrix = (values: unknown) => ({ matrix: { n: values }, "fail-fast": false });

export const jobMatrixArrangements = arranged<WorkflowFixture, JobMatrixEvent>({
  scenarios: [
    ...jobScenarios(WorkflowFixture, restoreJobMatrix, job([step("test")], { strategy: matrix([1, 2]) })).needs,
    scenario(
      "a single job with a matrix",
      { jobs: { build: job([step("test")], { strategy: matrix([1, 2]) }) }, timeout },
      [expand],
    ),
    {
      ...scenario(
        "a matrix whose instances are replaced",
        { jobs: { build: { ...replaceable, strategy: matrix([1, 2]) }, newer } },
        [expand],
      ),
      // `newer` replaces the instances as soon as they exist.
      follows: (_, event) => (event === expand ? replaced : undefined),
    },
    scenario(
      "an empty matrix with allow-empty",
      { jobs: { build: job([step("test")], { strategy: { ...matrix([]), "allow-empty": true } }) } },
      [{ type: "MATRIX_RESOLVED", instances: 0, now }],
    ),
    scenario(
      "a matrix with fail-fast",
      { jobs: { build: job([step("test")], { strategy: { matrix: { n: [1, 2] } } }) } },
      [expand],
      [failedFast],
    ),
    scenario(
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
    MATRIX_RESOLVED: (fixture) => fixture.exists(),
    async CANNOT_START(fixture) {
      await fixture.exists();
      await fixture.succeed("first", "test");
    },
    async INSTANCES_SEEN(fixture, event) {
      if (event === running || event === replaced) return;
      if (event === failedFast) {
        await fixture.hasChild("build.1", "test");
        await fixture.fail("build.0", "test");
        return fixture.until(async () => (await fixture.job("build.1")).reason === "InstanceFailed");
      }

      if (event !== cancelled) {
        await (event === failed ? fixture.fail("build.0", "test") : fixture.succeed("build.0", "test"));
        return fixture.succeed("build.1", "test");
      }

      await fixture.hasChild("build.0", "test");
      await fixture.hasChild("build.1", "test");
      await fixture.until(async () => (await fixture.subject()).status?.phase === "Stopping");
      await fixture.cancelled("build.0", "test");
      await fixture.cancelled("build.1", "test");
    },
  },
});
