import type { StepStatus } from "#api/kinds/workflow-run.ts";
import type { StepContext } from "#controllers/workflow-run/step/context.ts";
import { stepGateObservers } from "#controllers/workflow-run/step/observe-gate.ts";
import { type StepGateEvent, stepGateMachine } from "#machines/step-gate/machine.ts";
import { timestamp } from "#util/time.ts";
import type { GateWork } from "#workflows/plan.ts";
import { containing, inPhases, invalid, now } from "./job-objects.ts";
import { observerSituations, testObservers } from "./situations.ts";
import { type StepObjects, stepContextOf, stepPlan, stopping, turn, turnCases } from "./step-cases.ts";

const plan = stepPlan({ suspend: { duration: "10s", message: "Deploy?", outputs: { ok: { default: "yes" } } } });
const noDefault = stepPlan({ suspend: { duration: "10s", outputs: { ok: {} } } });
const due = { type: "DUE", now } as const;
const gateTurn = { ...turn, isGate: true };
const deadline = { now: now + 10_000 };
const phases = inPhases<StepStatus, StepObjects, StepGateEvent, StepContext<GateWork>>;

testObservers("step-gate", {
  inputs: observerSituations(stepGateMachine, stepGateObservers, {
    ...phases(["Waiting"], stepContextOf, {
      ...turnCases({ suspend: {} }, due),
      "the gate has a duration": [
        { plan },
        gateTurn,
        { ...due, message: "Deploy?", deadline: timestamp(deadline.now), question: { defaults: ["yes"] } },
      ],
      "the gate is a pause": [
        { plan: stepPlan({ suspend: { duration: "10s" } }) },
        gateTurn,
        { ...due, deadline: timestamp(deadline.now) },
      ],
      "the gate excludes an unknown submitter": [
        { plan: stepPlan({ suspend: { approvers: { excludeSubmitter: true } } }) },
        gateTurn,
        { ...due, restriction: { excludesSubmitter: true, authorsAreKnown: false } },
      ],
      "the gate has approvers": [
        { plan: stepPlan({ suspend: { duration: "10s", approvers: { users: ["ann"] } } }) },
        gateTurn,
        {
          ...due,
          deadline: timestamp(deadline.now),
          restriction: { excludesSubmitter: false, authorsAreKnown: false },
          question: { defaults: [] },
        },
      ],
      "the message is invalid": [
        { plan: stepPlan({ suspend: { message: invalid } }) },
        gateTurn,
        due,
        { type: "CANNOT_START", reason: "ExpressionFailed", message: containing("message: "), now },
      ],
    }),
    ...phases(["Suspended"], stepContextOf, {
      "the job is stopping": [
        { plan, job: stopping },
        { type: "CANCEL", now },
      ],
      "the deadline is near": [{ plan, now: deadline.now - 1 }],
      "the deadline is reached": ({ gate }) => [
        { plan, ...deadline },
        gate?.deadline !== undefined && {
          type: "DEADLINE_PASSED",
          outputs: { ok: "yes" },
          ...deadline,
        },
      ],
      "an output has no default": ({ gate }) => [
        { plan: noDefault, ...deadline },
        gate?.deadline !== undefined && { type: "DEADLINE_PASSED", ...deadline },
      ],
    }),
  }),
  sentBy: {
    JOB_RETRIED: "the statechart of the job",
    RESUME: "a Resume WorkflowAction",
    FAIL: "a Stop WorkflowAction",
  },
});
