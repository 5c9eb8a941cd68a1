/** Builds the objects around the job `build` of a WorkflowRun, for the situations of jobs and steps. */
import "#test/setup/add-ons.ts";
import { expect } from "vitest";
import type { JobSpec } from "#api/kinds/job.ts";
import type { PersistentWorkspace } from "#api/kinds/persistent-workspace.ts";
import type { Run } from "#api/kinds/run.ts";
import type { Runtime, RuntimeSpec } from "#api/kinds/runtime.ts";
import type { ActionSpec, WorkflowSpec } from "#api/kinds/workflow.ts";
import type { JobStatus, StepStatus, WorkflowRunSpec, WorkflowRunStatus } from "#api/kinds/workflow-run.ts";
import { contextOf, matrixStopOf, newAccumulator } from "#controllers/workflow-run/job/advance-jobs.ts";
import type { JobContext } from "#controllers/workflow-run/job/context.ts";
import type { Found, ObservedState } from "#controllers/workflow-run/run/context.ts";
import { reconcileTime } from "#kube/reconcile-time.ts";
import { observedStateOf, runtime } from "#test/support/large-workflows.ts";
import { parseTime, timestamp } from "#util/time.ts";
import { finish } from "#util/work.ts";
import { childWorkspaceName } from "#workflows/children/workspace.ts";
import { compileWorkflow } from "#workflows/compile/workflow.ts";
import type { InputValue } from "#workflows/inputs/inputs.ts";
import { planOf } from "#workflows/matrix/matrix.ts";
import type { Compiled, WorkflowPlan } from "#workflows/plan.ts";
import { freeBytes } from "#workflows/runs/status-budget.ts";
import { calledWorkflows } from "../arrangements/shared-scenarios.ts";
import { job, step } from "../arrangements/workflow-fixture.ts";

export const now = 1_751_803_201_000;
export const owner = { metadata: { name: "ci", namespace: "default", uid: "uid" }, spec: {} };
export const invalid = "${{ fromJSON('{') }}";
export const podLost = "the job's Pod was lost, along with its files";
export const ending = { reason: "Terminated", message: "not needed" } as const;
export const terminatedRun = { run: { phase: "Stopping", ...ending } } as const;
export const suspendedRun = { run: { phase: "Suspended" } } as const;
/** The run has exceeded its timeout, which its status does not show yet. */
export const overdueRun = { spec: { timeout: "1s" }, run: { startTime: timestamp(now - 1000) } };
export const slots = { jobs: { running: 0 }, isSuspended: false, isAboutToEnd: false };
export const containing = (text: string): string => expect.stringContaining(text);

export const ago = (ms: number): string => timestamp(now - ms);

/** @param called the Workflow with the name `custom` */
export function compiled(spec: WorkflowSpec, action?: ActionSpec, called?: WorkflowSpec): Compiled<WorkflowPlan> {
  return compileWorkflow(spec, {
    path: "spec",
    templates: { action: () => action, workflow: (name) => (name === "custom" ? called : calledWorkflows[name]) },
  });
}

/** Compiles a job that needs `left` and `right`. `left` needs `root`. */
export function planWith(build: JobSpec, action?: ActionSpec): Compiled<WorkflowPlan> {
  const root = job([step("test")]);
  return compiled(
    { jobs: { root, left: { ...root, needs: ["root"] }, right: root, build: { ...build, needs: ["left", "right"] } } },
    action,
  );
}

export interface Objects {
  readonly plan: Compiled<WorkflowPlan>;
  readonly id?: string;
  readonly spec?: WorkflowRunSpec;
  readonly inputs?: Readonly<Record<string, InputValue>>;
  readonly run?: Partial<WorkflowRunStatus>;
  /** By default, the dependencies have succeeded. */
  readonly jobs?: Readonly<Record<string, JobStatus>>;
  readonly workspace?: "Lost" | "foreign" | "absent" | "refused";
  readonly observed?: Partial<ObservedState>;
  readonly now?: number;
  /** The job in the API server, if it has changed since it was stored. */
  readonly stored?: JobStatus | undefined;
  /** The job before this reconcile, if it has changed since then. Undefined if it was not listed. */
  readonly before?: JobStatus | undefined;
  /** The number of bytes by which the status may still grow. */
  readonly bytesLeft?: number;
}

export const workspaceName = ({ attempt = 1, collision = 0, opened }: JobStatus) =>
  childWorkspaceName({ owner, job: { id: "build" }, jobAttempt: attempt, collision, opened });

export function ownedRun(
  name: string,
  status?: Run["status"],
  spec: Partial<Run["spec"]> = {},
  metadata: Partial<Run["metadata"]> = {},
): Found<Run> {
  return {
    kind: "owned",
    object: {
      metadata: { name, uid: "child", ...metadata },
      spec: { runtime: "bash", ...spec },
      ...(status && { status }),
    },
  };
}

export const ownedWorkspace = (
  name: string,
  { metadata, spec, status }: { [Part in "metadata" | "spec" | "status"]?: Partial<PersistentWorkspace[Part]> },
): Found<PersistentWorkspace> => ({
  kind: "owned",
  object: {
    metadata: { name, uid: name, ...metadata },
    spec: { runtime: "bash", ...spec },
    ...(status && { status: { phase: "Pending", ...status } }),
  },
});

export const runtimeWith = (spec: Partial<RuntimeSpec> = {}, name = "bash"): Runtime => ({
  metadata: { ...runtime.metadata, name },
  spec: { ...runtime.spec, ...spec },
});

export const claimStore = { driver: "Filesystem", filesystem: { volumeClaimName: "store" } } as const;

/** The facts of CANNOT_START. */
export const cannotStart = (reason: string, text: string) => ({ reason, message: containing(text), now });

/** Derives the job's context from the objects, with the controller's own code. */
export function jobContextOf(status: JobStatus, objects: Objects): JobContext {
  const { plan, id = "build", workspace = "Bound", bytesLeft } = objects;
  const done = { phase: "Succeeded" } as const;
  const jobs: Record<string, JobStatus> = { root: done, left: done, right: done, [id]: status, ...objects.jobs };
  const name = workspaceName(status);
  const runStatus: WorkflowRunStatus = { phase: "Running", jobs, ...objects.run };
  const observed: ObservedState = {
    ...empty,
    run: { ...owner, spec: objects.spec ?? {}, status: runStatus },
    graph: { kind: "plan", compiled: plan, inputs: objects.inputs ?? {} },
    workspaces: new Map(
      workspace === "absent" || workspace === "refused"
        ? []
        : [
            [
              name,
              workspace === "foreign"
                ? { kind: workspace }
                : {
                    kind: "owned",
                    object: { metadata: { name, uid: name }, spec: { runtime: "bash" }, status: { phase: workspace } },
                  },
            ],
          ],
    ),
    rejections: new Map(workspace === "refused" ? [[name, "no quota"]] : []),
    ...objects.observed,
  };
  const subject = plan.ok && planOf(plan.plan, id);
  if (!subject) throw new RangeError(`there is no job ${id}: ${JSON.stringify(plan)}`);

  const state = finish(newAccumulator({ ...observed, ...reconcileTime(objects.now ?? now) }, plan.plan, runStatus));
  const context = contextOf(state, subject, id, id === subject.id ? {} : { stop: matrixStopOf(state, subject) });
  const { [id]: _, ...otherJobs } = context.jobs;
  return {
    ...context,
    ...(bytesLeft !== undefined && { runBudget: context.runBudget.minus(freeBytes(observed.run.status) - bytesLeft) }),
    ...("before" in objects && { jobs: { ...otherJobs, ...(objects.before && { [id]: objects.before }) } }),
    ...("stored" in objects && {
      run: { ...owner, status: { phase: "Running", jobs: objects.stored ? { [id]: objects.stored } : {} } },
    }),
  };
}

const empty = observedStateOf(owner);

/** Objects, and the events that the observers must report for them. */
export type Case<Input, Event> = readonly [Input, ...(Event | false)[]];

/** Turns named cases into situations that occur only in the given phases. */
export function inPhases<Status extends { readonly phase: string }, Input, Event, Observed>(
  phases: readonly Status["phase"][],
  observe: (status: Status, input: Input) => Observed,
  cases: Readonly<Record<string, NoInfer<Case<Input, Event> | ((status: Status) => Case<Input, Event>)>>>,
) {
  return Object.fromEntries(
    Object.entries(cases).map(([name, testCase]) => [
      `${phases}: ${name}`,
      (stored: { readonly phase: string }) => {
        if (!phases.includes(stored.phase)) return undefined;

        const [input, ...events] = typeof testCase === "function" ? testCase(stored as Status) : testCase;
        return {
          observed: observe(stored as Status, input),
          reports: events.filter((event): event is Event => event !== false),
        };
      },
    ]),
  );
}

export const suspension = (isSuspended: boolean) => ({ type: "SUSPENSION_SEEN", isSuspended, now }) as const;

/** The facts that the observers must report about a stopping job or Action. */
export function stoppingParent(
  { stopTime, pauseTime, steps = [] }: JobStatus | StepStatus,
  hasFiles = true,
  time = now,
) {
  return {
    ...(stopTime && { cleanupUsedMs: (parseTime(pauseTime) ?? time) - Number(parseTime(stopTime)) }),
    steps: steps.map(({ phase }) => phase),
    hasFiles,
    isTerminating: false,
  };
}
