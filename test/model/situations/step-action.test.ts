import type { StepStatus } from "#api/kinds/workflow-run.ts";
import type { StepContext } from "#controllers/workflow-run/step/context.ts";
import { stepActionObservers } from "#controllers/workflow-run/step/observe-action.ts";
import { type StepActionEvent, stepActionMachine } from "#machines/step-action/machine.ts";
import type { StoppingParent } from "#machines/work/cleanup.ts";
import type { ActionWork } from "#workflows/plan.ts";
import { type Case, inPhases, now, podLost, stoppingParent, suspendedRun, suspension } from "./job-objects.ts";
import { observerSituations, testObservers } from "./situations.ts";
import {
  cancelAfter,
  type StepObjects,
  stepContextOf,
  stepPlan,
  stoppedAgo,
  stopping,
  stoppingJob,
  turnCases,
} from "./step-cases.ts";

const plan = stepPlan({ uses: "build" });
const cleanup = stepPlan({ uses: "build", if: "always()" });
const limited = stepPlan({ uses: "build", timeout: "30s", "continue-on-error": true });
const end = { outputs: { version: "1" }, now };
const phases = inPhases<StepStatus, StepObjects, StepActionEvent, StepContext<ActionWork>>;

const some = ({ steps = [] }: StepStatus, ...wanted: string[]) => steps.some(({ phase }) => wanted.includes(phase));
const finished = (status: StepStatus, more = {}): StepActionEvent | false =>
  !some(status, "Running", "Waiting") && { type: "STEPS_FINISHED", ...end, ...more };

const ended = (status: StepStatus, parents: StoppingParent[]): StepActionEvent | false =>
  !some(status, "Running") && {
    type: "STEPS_ENDED",
    stopping: parents,
    ...end,
  };

const after =
  (ms: number) =>
  (status: StepStatus): Case<StepObjects, StepActionEvent> => [
    { plan: limited, now: now + ms },
    finished(status, { now: now + ms, ...(some(status, "Failed") && { continued: true }) }),
    ms === 30_000 && {
      type: "TIME_OUT",
      message: "the step took longer than 30s",
      now: now + ms,
    },
  ];

testObservers("step-action", {
  inputs: observerSituations(stepActionMachine, stepActionObservers, {
    ...phases(
      ["Waiting"],
      stepContextOf,
      turnCases({ uses: "build" }, { type: "DUE", steps: ["test", "package"], now } as const),
    ),
    ...phases(["Running"], stepContextOf, {
      "the timeout is near": after(29_999),
      "the timeout is reached": after(30_000),
      "the job is stopping": (status) => [{ plan, job: stopping }, finished(status), cancelAfter(0, false)],
      "the cleanup deadline is near": (status) => [
        { plan: cleanup, job: stoppedAgo(299_999) },
        finished(status),
        cancelAfter(299_999, true),
      ],
      "the cleanup deadline is reached": (status) => [
        { plan: cleanup, job: stoppedAgo(300_000) },
        finished(status),
        cancelAfter(300_000, true),
      ],
      "the Pod is lost": (status) => [
        { plan, workspace: "Lost" },
        finished(status),
        some(status, "Waiting") &&
          some(status, "Succeeded", "Cancelled") && {
            type: "WORKSPACE_LOST",
            message: podLost,
            continued: false,
            ...end,
          },
      ],
    }),
    ...phases(["Stopping"], stepContextOf, {
      "the job continues": (status) => [{ plan }, ended(status, [stoppingParent(status)]), suspension(false)],
      "the job cleans up in a suspended run": (status) => [
        { plan, job: stopping, ...suspendedRun },
        status.reason === "Timeout"
          ? ended(status, [stoppingJob("Stopping"), stoppingParent(status)])
          : ended(status, [stoppingJob("Stopping")]),
        suspension(true),
      ],
      "the files are lost": (status) => [
        { plan, workspace: "Lost" },
        ended(status, [stoppingParent(status, false)]),
        suspension(false),
      ],
    }),
  }),
  sentBy: { JOB_RETRIED: "the statechart of the job", STEPS: "the statecharts of the Action's steps" },
});
