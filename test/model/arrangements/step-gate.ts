import type { StepSpec } from "#api/kinds/job.ts";
import { newStep } from "#machines/step/machine.ts";
import { restoreStepGate, type StepGateEvent } from "#machines/step-gate/machine.ts";
import { arranged, noAction, type Scene } from "./arranged.ts";
import { arrangeTurn, stepScenes } from "./turns.ts";
import { job, step, WorkflowStage } from "./workflow-stage.ts";

const now = 1_751_803_200_000;
const message = "text for people";

const start: StepGateEvent = { type: "DUE", now };
const elapsed = { type: "DEADLINE_PASSED", message, now } as const;

/** The gate `test`, before another step. */
function scene(
  name: string,
  gate: Partial<StepSpec>,
  events: Readonly<Record<string, readonly StepGateEvent[]>>,
): Scene<WorkflowStage, StepGateEvent> {
  return {
    name,
    start: restoreStepGate(newStep("test")),
    events: ({ value }) => events[String(value)] ?? [],
    async build() {
      const build = job([{ name: "test", suspend: {}, ...gate }, step("package")]);
      const stage = new WorkflowStage({ spec: { jobs: { build }, timeout: "1m" } }, ({ status }) => {
        return status?.jobs?.build?.steps?.[0]?.phase ?? "Waiting";
      });
      await stage.start();
      return stage;
    },
  };
}

export const stepGateArrangements = arranged<WorkflowStage, StepGateEvent>({
  scenes: [
    ...stepScenes(WorkflowStage, restoreStepGate, { suspend: {} }),
    scene(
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
    scene(
      "a gate with a time, and with an output that has no value then",
      { suspend: { duration: "10s", outputs: { ok: {} } } },
      { Waiting: [start], Suspended: [elapsed] },
    ),
    scene(
      "a gate whose message has no value",
      { suspend: { message: "${{ fromJSON('{') }}" } },
      { Waiting: [{ type: "CANNOT_START", reason: "ExpressionFailed", message, now }] },
    ),
    scene(
      "a gate with approvers",
      { suspend: { duration: "10s", approvers: { users: ["ann"] } } },
      {
        Waiting: [{ ...start, restriction: { excludesSubmitter: false, authorsAreKnown: false } }],
        Suspended: [{ ...elapsed, outputs: {} }],
      },
    ),
    scene(
      "a gate that excludes an unknown submitter",
      { suspend: { approvers: { excludeSubmitter: true } } },
      { Waiting: [{ ...start, restriction: { excludesSubmitter: true, authorsAreKnown: false } }] },
    ),
    scene(
      "a gate with a duration",
      { suspend: { duration: "10s" } },
      { Waiting: [start], Suspended: [{ ...elapsed, outputs: {} }] },
    ),
  ],
  arrange: {
    JOB_RETRIED: (stage) => stage.fail("build", "first"),
    TURN_SEEN: arrangeTurn,
    DEADLINE_PASSED: noAction,
    FAIL: (stage) => stage.ask("Stop", { stop: { nodeFieldSelector: "name=build/test" } }),
    DUE: (stage) => stage.exists(),
    CANNOT_START: (stage) => stage.exists(),
    RESUME: (stage) => stage.ask("Resume"),
    CANCEL: noAction,
  },
});
