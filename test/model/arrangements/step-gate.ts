import type { StepSpec } from "#api/kinds/job.ts";
import { newStep } from "#machines/step/machine.ts";
import { restoreStepGate, type StepGateEvent } from "#machines/step-gate/machine.ts";
import { arranged, noAction, type Scenario } from "./arranged.ts";
import { arrangeTurn, stepScenarios } from "./shared-scenarios.ts";
import { job, step, WorkflowFixture } from "./workflow-fixture.ts";

const now = 1_751_803_200_000;
const message = "text for people";

const start: StepGateEvent = { type: "DUE", now };
const elapsed = { type: "DEADLINE_PASSED", now } as const;

/** The gate `test`, before another step. */
function scenario(
  name: string,
  gate: Partial<StepSpec>,
  events: Readonly<Record<string, readonly StepGateEvent[]>>,
): Scenario<WorkflowFixture, StepGateEvent> {
  return {
    name,
    start: restoreStepGate(newStep("test")),
    events: ({ value }) => events[String(value)] ?? [],
    async build() {
      const build = job([{ name: "test", suspend: {}, ...gate }, step("package")]);
      const fixture = new WorkflowFixture({ spec: { jobs: { build }, timeout: "1m" } }, ({ status }) => {
        return status?.jobs?.build?.steps?.[0]?.phase ?? "Waiting";
      });
      await fixture.start();
      return fixture;
    },
  };
}

export const stepGateArrangements = arranged<WorkflowFixture, StepGateEvent>({
  scenarios: [
    ...stepScenarios(WorkflowFixture, restoreStepGate, { suspend: {} }),
    scenario(
      "a gate",
      { suspend: { outputs: { ok: { default: "yes" } } } },
      {
        Waiting: [start],
        Suspended: [
          { type: "RESUME", now },
          { type: "FAIL", reason: "GateStopped", message, now },
          { type: "CANCEL", now },
        ],
      },
    ),
    scenario(
      "a gate with a time, and with an output that has no value then",
      { suspend: { duration: "10s", outputs: { ok: {} } } },
      { Waiting: [{ ...start, question: { defaults: [null] } }], Suspended: [elapsed] },
    ),
    scenario(
      "a gate whose message has no value",
      { suspend: { message: "${{ fromJSON('{') }}" } },
      { Waiting: [{ type: "CANNOT_START", reason: "ExpressionFailed", message, now }] },
    ),
    scenario(
      "a gate with approvers",
      { suspend: { duration: "10s", approvers: { users: ["ann"] } } },
      {
        Waiting: [
          { ...start, restriction: { excludesSubmitter: false, authorsAreKnown: false }, question: { defaults: [] } },
        ],
        Suspended: [{ ...elapsed, outputs: {} }],
      },
    ),
    scenario(
      "a gate that excludes an unknown submitter",
      { suspend: { approvers: { excludeSubmitter: true } } },
      { Waiting: [{ ...start, restriction: { excludesSubmitter: true, authorsAreKnown: false } }] },
    ),
    scenario(
      "a gate with a duration",
      { suspend: { duration: "10s" } },
      { Waiting: [start], Suspended: [{ ...elapsed, outputs: {} }] },
    ),
  ],
  arrange: {
    JOB_RETRIED: (fixture) => fixture.fail("build", "first"),
    TURN_SEEN: arrangeTurn,
    DEADLINE_PASSED: noAction,
    FAIL: (fixture) => fixture.requestAction("Stop", { stop: { nodeFieldSelector: "name=build/test" } }),
    DUE: (fixture) => fixture.exists(),
    CANNOT_START: (fixture) => fixture.exists(),
    RESUME: (fixture) => fixture.requestAction("Resume"),
    CANCEL: noAction,
  },
});
