import { expect, test } from "vitest";
import type { PersistentWorkspace } from "#api/kinds/persistent-workspace.ts";
import type { WorkflowSpec } from "#api/kinds/workflow.ts";
import type { JobStatus, WorkflowRunSpec, WorkflowRunStatus } from "#api/kinds/workflow-run.ts";
import { annotations, labels } from "#api/labels.ts";
import type { Found, Graph, RunContext } from "#controllers/workflow-run/run/context.ts";
import {
  endingObservers,
  observeEnding,
  specObservers,
  workflowRunObservers,
} from "#controllers/workflow-run/run/observers.ts";
import { reconcileTime } from "#kube/reconcile-time.ts";
import { type WorkflowRunEvent, workflowRunMachine } from "#machines/workflow-run/machine.ts";
import type { ReuseFacts } from "#machines/workflow-run/reuse.ts";
import type { WorkflowRunFields } from "#machines/workflow-run/status.ts";
import { observedStateOf } from "#test/support/large-workflows.ts";
import { parseTime, timestamp } from "#util/time.ts";
import { compileWorkflow } from "#workflows/compile/workflow.ts";
import { templatesIn } from "#workflows/templates/collect-templates.ts";
import { artifact, at } from "../samples/samples.ts";
import { observerSituations, type Situation, testObservers } from "./situations.ts";

type RunSituation = Situation<typeof workflowRunMachine, RunContext>;
type Reports = (status: WorkflowRunFields) => (WorkflowRunEvent | false)[];

const now = at(1);
const job = { "runs-on": "bash", steps: [{ run: "true" }] };
const broken = "${{ fromJSON('{') }}";
const outputs = { version: "1" };

function compileGraph(more: Partial<WorkflowSpec> = {}): Graph & { kind: "plan" } {
  const spec = { jobs: { build: job, deploy: job }, outputs: { version: { value: "1" } }, ...more };
  return { kind: "plan", compiled: compileWorkflow(spec), inputs: {} };
}

const runWith = (spec: WorkflowRunSpec) => ({
  metadata: { name: "ci", uid: "u", labels: { [labels.job]: "call" } },
  spec,
});
const plain: RunContext = {
  ...observedStateOf(runWith({})),
  graph: compileGraph(),
  ...reconcileTime(now),
};
const soFar = ({ jobs }: WorkflowRunFields) => jobs && { outputs };

function situation(observed: Partial<RunContext>, reports: Reports = () => []): RunSituation {
  return (status) => ({
    observed: { ...plain, ...observed },
    reports: reports(status).filter((event) => event !== false),
  });
}

const spec = {
  "spec.suspend is not set": situation({}),
  "spec.suspend is set": situation({ run: runWith({ suspend: true }) }, () => [{ type: "SPEC_SUSPEND", now }]),
  "spec.shutdown is set": situation({ run: runWith({ shutdown: "Stop" }) }),
};

const top = { metadata: { name: "top", uid: "top" }, spec: {} };
function parentWith(fields: WorkflowRunFields | undefined, call?: JobStatus): RunSituation {
  const parent = { ...top, ...(call && { status: { phase: "Stopping" as const, ...fields, jobs: { call } } }) };
  const message = `WorkflowRun top no longer needs it: ${call?.message ?? "the calling job has ended"}`;
  return situation({ parent }, (status) => [
    call?.phase !== "Running" && {
      type: "PARENT_ENDING",
      parent: { ...fields, jobPhase: call?.phase },
      message,
      ...soFar(status),
      now,
    },
  ]);
}

const timed = runWith({ timeout: "1m" });
const elapsed =
  (ms: number, isLate: boolean): RunSituation =>
  (status) => {
    const time = (parseTime(status.startTime) ?? now) + ms;
    return situation({ run: timed, ...reconcileTime(time) }, () => [
      isLate && { type: "TIME_OUT", message: "the run took longer than 1m", now: time },
    ])(status);
  };

const stopping = { phase: "Stopping", message: "enough" } as const;
const endings = {
  "the calling job cleans up": parentWith({ shutdown: "Stop" }, { phase: "Running", workflowRunName: "ci" }),
  "the parent was stopped": parentWith({ shutdown: "Stop", reason: "Stopped" }, stopping),
  "the parent timed out": parentWith({ reason: "TimedOut" }, stopping),
  "the parent has no such job": parentWith(undefined),
  "just before the timeout": elapsed(59_999, false),
  "at the timeout": elapsed(60_000, true),
};

const pending =
  (graph: Graph, ...reports: WorkflowRunEvent[]): RunSituation =>
  (status) =>
    status.phase === "Pending" ? { observed: { ...plain, graph }, reports } : undefined;
const start = { type: "START", jobs: ["build", "deploy"], rulesVersion: 2, now } as const;
const invalid = { type: "INVALID", reason: "InvalidWorkflow", now } as const;

/**
 * @param success the event if every job succeeded
 * @param waits the explanation for each job whose workspace cannot be placed
 */
function started(
  observed: Partial<RunContext>,
  success: WorkflowRunEvent | false,
  known: { outputs?: Record<string, string> },
  waits: Record<string, string> = {},
): RunSituation {
  const build = situation(observed, ({ jobs = {}, concurrency = [] }) => {
    const phases = Object.values(jobs).map(({ phase }) => phase);
    const ended = phases.every((phase) => /Succeeded|Failed|Cancelled|Skipped/.test(phase));
    const message = Object.entries(waits)
      .filter(([id]) => /Queued|Running/.test(`${jobs[id]?.phase}`))
      .map(([id, why]) => `job ${id} is waiting for a workspace: ${why}`)
      .join("; ");
    return [
      concurrency.some((each) => !each.job && each.phase === "Cancelling") && {
        type: "SUPERSEDED",
        message: "by a newer run",
        isReplaced: true,
        now,
      },
      ended && (/Failed|Cancelled/.test(phases.join()) ? { type: "JOB_FAILED", ...known, now } : success),
      ended && { type: "JOBS_ENDED", ...known, now },
      message ? { type: "WORKSPACE_WAITS", message, now } : { type: "WORKSPACE_READY", now },
    ];
  });
  return (status) => (status.phase === "Pending" ? undefined : build(status));
}

function workspace(id: string | undefined, status?: PersistentWorkspace["status"]): Found<PersistentWorkspace> {
  const metadata = { name: "w", uid: "w", ...(id && { labels: { [labels.job]: id } }) };
  return { kind: "owned", object: { metadata, spec: { runtime: "bash" }, ...(status && { status }) } };
}

const workspaces = (...all: Found<PersistentWorkspace>[]) => ({
  workspaces: new Map(all.map((each, n) => [`w${n}`, each])),
});
const unplaced = { phase: "Pending", reason: "NoReadyRuntimePods" } as const;
const succeeded = { type: "JOBS_SUCCEEDED", now } as const;
const unavailable = { kind: "unavailable", error: "timeout" } as const;

const progress = {
  "inline jobs": pending(compileGraph(), start),
  "a saved Workflow with a run-name": pending(
    { ...compileGraph({ "run-name": "Run ${{ run.name }}" }), snapshotRef: "s" },
    { ...start, displayName: "Run ci", snapshotRef: "s" },
  ),
  "a run-name without a value": pending(compileGraph({ "run-name": broken }), {
    ...invalid,
    message: expect.stringMatching(/^run-name: .*JSON/),
  }),
  "a job needs an unknown job": pending(compileGraph({ jobs: { build: { ...job, needs: ["lint"] } } }), {
    ...invalid,
    message: expect.stringContaining("lint"),
  }),
  "the Workflow is not saved yet": pending({ kind: "unfrozen", name: "s" }, { type: "FREEZE", name: "s" }),
  "the Workflow is missing": pending(
    { kind: "missing", workflow: "w" },
    { ...invalid, reason: "WorkflowNotFound", message: "there is no Workflow w" },
  ),
  "the snapshot's name is taken": pending(
    { kind: "collision", name: "s" },
    {
      ...invalid,
      reason: "NameCollision",
      message: "a ControllerRevision named s already exists and has a different owner; delete it",
    },
  ),
  "the Workflow cannot be read": pending(unavailable),
  "the snapshot cannot be read": started({ graph: unavailable }, false, {}),
  "an output has no value": started(
    { graph: compileGraph({ outputs: { version: { value: broken } } }) },
    {
      type: "OUTPUTS_FAILED",
      reason: "ExpressionFailed",
      message: expect.stringContaining('output "version"'),
      outputs: {},
      now,
    },
    { outputs: {} },
  ),
  "workspaces are new, bound or unrelated": started(
    workspaces(
      { kind: "foreign" },
      workspace("build"),
      workspace("build", { ...unplaced, phase: "Bound" }),
      workspace(undefined, unplaced),
    ),
    { ...succeeded, outputs },
    { outputs },
  ),
  "workspaces cannot be placed": started(
    workspaces(workspace("deploy", unplaced), workspace("build", { ...unplaced, message: "no Pod" })),
    { ...succeeded, outputs },
    { outputs },
    { build: "no Pod", deploy: "NoReadyRuntimePods" },
  ),
};

/** A run whose earlier run has failed in job `deploy`. */
function reusing(earlierJobs: Record<string, JobStatus> | undefined): Partial<RunContext> {
  const { compiled } = compileGraph();
  const definition = {
    spec: { jobs: { build: job, deploy: job } },
    templates: templatesIn({ workflows: [], actions: [] }),
  };
  const metadata = { name: "earlier", uid: "earlier-uid", annotations: { [annotations.submitter]: "ann" } };
  const run = { metadata, spec: {}, status: { phase: "Failed" as const, jobs: earlierJobs ?? {} } };
  const plan = compiled.ok ? compiled.plan : expect.unreachable();
  return {
    run: runWith({ reuse: { name: "earlier" } }),
    graph: { ...compileGraph(), definition },
    earlier: earlierJobs ? { run, compiled: { run, definition, plan, inputs: {} } } : {},
  };
}

const failedEarlier = reusing({ build: { phase: "Succeeded" }, deploy: { phase: "Failed" } });
const missing = "WorkflowRun earlier exists neither in the cluster nor in the archive";
const reused = { name: "earlier", uid: "earlier-uid", attempt: 1 };
const recorded = { uid: "earlier-uid", attempt: 1 };
const isPending = (status: WorkflowRunFields) => status.jobs === undefined;
const awaitsPlan = ({ reuse }: WorkflowRunFields) => reuse !== undefined && !reuse.confirmed;

const reuse: Record<string, RunSituation> = {
  "the earlier run is missing": situation(reusing(undefined), (status) => [
    isPending(status) && { ...invalid, reason: "CannotReuse", message: missing },
    !status.reuse?.confirmed && {
      type: "REUSE_SEEN",
      mismatch: { recorded: status.reuse && recorded, message: missing },
      now,
    },
  ]),
  "the earlier run has failed": (status) => {
    if (status.phase !== "Pending" && status.jobs?.build?.phase !== "Waiting" && !status.reuse?.jobs) return undefined;

    const isPlanned = status.reuse?.jobs !== undefined;
    const plan = {
      reuse: {
        ...reused,
        jobs: [expect.objectContaining({ decision: "Keep" }), expect.objectContaining({ decision: "Run" })],
      },
      jobs: { ...status.jobs, build: { phase: "Succeeded" as const, origin: { name: "earlier", uid: "earlier-uid" } } },
    };
    const stored = { ...runWith({ reuse: { name: "earlier" } }), status: status as WorkflowRunStatus };
    if (!isPlanned && (status.jobs?.deploy?.phase ?? "Waiting") !== "Waiting") return undefined;
    return situation({ ...failedEarlier, run: stored }, () => [
      isPending(status) && { ...start, reused: { reuse: reused, authors: ["ann"] } },
      awaitsPlan(status) && { type: "REUSE_SEEN", ...(!isPlanned && { plan }), now },
    ])(status);
  },
};
const { START, INVALID, REUSE_SEEN } = workflowRunObservers;

/** A run that has started with this status, and whose earlier run now has the status `earlier`. */
function cannotReuse(
  facts: Omit<ReuseFacts, "now">,
  earlier: Partial<WorkflowRunStatus>,
  status: Partial<WorkflowRunStatus> = {},
  workflow: Partial<WorkflowSpec> = {},
): RunSituation {
  const { run = plain.run, earlier: { compiled } = {} } = failedEarlier;
  if (compiled === undefined) return expect.unreachable();

  const changed = { ...compiled.run, status: { phase: "Failed" as const, ...compiled.run.status, ...earlier } };
  const observed = {
    run: { ...run, status: { phase: "Running" as const, reuse: reused, ...status } },
    graph: { ...compileGraph(workflow), definition: compiled.definition },
    earlier: { run: changed, compiled: { ...compiled, run: changed } },
  };
  return situation(observed, () => [{ type: "REUSE_SEEN", ...facts, now }]);
}

const succeededJob = { phase: "Succeeded" } as const;
const adoptedJob = {
  ...succeededJob,
  origin: { name: "earlier", uid: "earlier-uid" },
  artifacts: { dist: { ...artifact("dist", "producer"), retentionSeconds: 1 } },
};
const obstacles = {
  "the earlier run was retried": cannotReuse(
    { mismatch: { recorded, found: { ...recorded, attempt: 2 }, message: expect.stringContaining("was retried") } },
    { attempt: 2 },
  ),
  "the earlier run has not finished": cannotReuse(
    { mismatch: { recorded, found: recorded, message: expect.stringContaining("has not finished") } },
    { phase: "Running" },
  ),
  "the source job has failed": cannotReuse(
    { endedFetch: { phase: "Failed" } },
    {},
    { jobs: { source: { phase: "Failed" } } },
    { source: { git: { repoURL: "https://git.example.com/team/app", "runs-on": "bash" } } },
  ),
  "every job would be kept": cannotReuse(
    { rejection: expect.stringContaining("every job of earlier would be kept") },
    { jobs: { build: succeededJob, deploy: succeededJob } },
  ),
  "an adopted artifact has expired": cannotReuse(
    { artifactLoss: expect.stringContaining('its artifact "dist"') },
    { completionTime: timestamp(now - 2000) },
    { reuse: { ...reused, jobs: [] }, jobs: { build: adoptedJob } },
  ),
};
/** The sampled jobs have neither a source job nor artifacts, so the observer gets the status of the situation's run. */
const ofStoredStatus: typeof workflowRunObservers = {
  REUSE_SEEN: (context) => REUSE_SEEN?.(context, context.run.status ?? {}),
};

const byAction = "an accepted WorkflowAction";
testObservers("workflow-run", {
  inputs: [
    ...observerSituations(workflowRunMachine, specObservers, spec),
    ...observerSituations(workflowRunMachine, endingObservers, endings),
    ...observerSituations(workflowRunMachine, workflowRunObservers, progress),
    ...observerSituations(workflowRunMachine, { START, INVALID, REUSE_SEEN } as typeof workflowRunObservers, reuse),
    ...observerSituations(workflowRunMachine, ofStoredStatus, obstacles),
  ],
  sentBy: {
    JOBS: "the statecharts of the jobs",
    SUSPEND: byAction,
    RESUME: byAction,
    STOP: byAction,
    TERMINATE: byAction,
    RETRY: byAction,
    RECORD_ACTIONS: "the inbox",
    FORGET_ACTIONS: "the inbox",
  },
});

test("a timeout counts only while the statechart would accept it", () => {
  const observed = { ...plain, run: timed };
  const status: WorkflowRunStatus = { phase: "Running", startTime: timestamp(1000) };
  const early = reconcileTime(60_999);
  const late = reconcileTime(61_000);
  expect([observeEnding({ ...observed, ...early }, status), early.nextDeadline()]).toEqual([undefined, 61_000]);
  expect(observeEnding({ ...observed, ...late }, status)?.type).toBe("TIME_OUT");
  expect(observeEnding({ ...plain, ...late }, status)).toBeUndefined();
  expect(observeEnding({ ...observed, ...late }, { phase: "Running" })).toBeUndefined();
  expect(
    observeEnding({ ...observed, ...late }, { ...status, phase: "Stopping", reason: "Terminated" }),
  ).toBeUndefined();
  expect(late.nextDeadline()).toBeUndefined();
});
