import { expect } from "vitest";
import type { PersistentWorkspace } from "#api/kinds/persistent-workspace.ts";
import type { JobStatus } from "#api/kinds/workflow-run.ts";
import { labels } from "#api/labels.ts";
import type { JobContext } from "#controllers/workflow-run/job/context.ts";
import { jobObservers } from "#controllers/workflow-run/job/observe-steps.ts";
import { type JobEvent, jobMachine } from "#machines/job/machine.ts";
import { parseTime, timestamp } from "#util/time.ts";
import { artifact, job, step } from "../arrangements/workflow-fixture.ts";
import { archiveOf } from "../samples/samples.ts";
import { implicitJobCases } from "./implicit-job-cases.ts";
import {
  cancel,
  groupCases,
  instanceCases,
  queuedCases,
  satisfied,
  sentByRetry,
  slotsSeen,
  waitingCases,
} from "./job-cases.ts";
import {
  type Case,
  containing,
  inPhases,
  invalid,
  jobContextOf,
  now,
  type Objects,
  ownedRun,
  planWith,
  podLost,
  stoppingParent,
  suspendedRun,
  suspension,
  terminatedRun,
  workspaceName,
} from "./job-objects.ts";
import { observerSituations, testObservers } from "./situations.ts";

const outputs = { version: "1" };
const build = job([step("test"), step("package")], { outputs, timeout: "30s" });
const plan = planWith(build);
const retrying = planWith({ ...build, retry: { attempts: 10 } });
const badOutput = planWith({ ...build, outputs: { version: invalid }, "continue-on-error": true });
const consumer = planWith({
  ...build,
  steps: [{ ...step("test"), artifacts: [{ from: "jobs.left.artifacts.dist", path: "dist" }] }, step("package")],
});
const retry = { retry: expect.objectContaining({ attempts: 10 }), isEnding: false };
const resolved = { type: "INPUTS_RESOLVED", steps: ["test", "package"], now } as const;
const due = { type: "DUE", now } as const;

const phases = inPhases<JobStatus, Objects, JobEvent, JobContext>;
const some = ({ steps = [] }: JobStatus, ...wanted: string[]) =>
  steps.some(({ phase, continued }) => wanted.includes(continued ? "Succeeded" : phase));
const isActive = (status: JobStatus) => some(status, "Running", "Suspended", "Stopping");
const isOpen = (status: JobStatus) => isActive(status) || some(status, "Waiting");
const finished = (status: JobStatus, more: object = { outputs }): JobEvent | false =>
  !isOpen(status) && { type: "STEPS_FINISHED", now, ...more };

const unavailable =
  (workspace: Objects["workspace"] & string, { isClaimed = false, mayRetry = false } = {}) =>
  (status: JobStatus): Case<Objects, JobEvent> => {
    const runs = new Map(
      status.steps?.map(({ runName = "" }) => [
        runName,
        ownedRun(runName, { phase: isClaimed ? "Running" : "Pending" }),
      ]),
    );
    const isSaved = status.savedFiles !== undefined;
    const hasFiles = isSaved || some(status, "Succeeded", "Failed", "Cancelled") || (isClaimed && isActive(status));
    const more = mayRetry && retry;
    const lost: JobEvent = {
      type: "WORKSPACE_LOST",
      message:
        workspace === "Lost" ? podLost : isSaved ? containing("could not be restored") : "the job's files were deleted",
      ...(isOpen(status) && !isActive(status) && { outputs }),
      ...more,
      now,
    };
    const unused = {
      Lost: { type: "EMPTY_WORKSPACE_LOST", message: podLost, now },
      absent: { type: "WORKSPACE_MISSING" },
      refused: { type: "WORKSPACE_REFUSED", reason: "ChildRefused", message: "no quota", now },
      foreign: {
        type: "NAME_TAKEN",
        message: `a PersistentWorkspace named ${workspaceName(status)} already exists and has a different owner`,
        now,
      },
    } as const;
    return [
      { plan: mayRetry ? retrying : plan, workspace, observed: { runs } },
      isSaved && workspace === "absent"
        ? isActive(status) && { type: "RESTORE_DUE" }
        : hasFiles
          ? lost
          : unused[workspace],
      finished(status, { outputs, ...more }),
      slotsSeen(status),
      due,
    ];
  };

const archive = archiveOf("save");

/** The job's workspace has been saved, or is a new workspace that will restore the archive. */
const moving =
  (fixture: "saved" | "new") =>
  (status: JobStatus): Case<Objects, JobEvent> => {
    const name = workspaceName(status);
    const save = { reason: "NodeDrain", request: "save", archive, time: timestamp(now) } as const;
    const object: PersistentWorkspace = {
      metadata: { name, uid: name, labels: { [labels.attempt]: String(status.attempt) } },
      spec: { runtime: "bash", ...(fixture === "new" && { restoreFrom: { name, archive } }) },
      status: fixture === "new" ? { phase: "Pending" } : { phase: "Bound", save },
    };
    const isSaved = status.savedFiles !== undefined;
    return [
      { plan, observed: { workspaces: new Map([[name, { kind: "owned", object }]]) } },
      fixture === "saved" && !isSaved && { type: "WORKSPACE_SAVED", archive, reason: "NodeDrain", now },
      fixture === "new" && isSaved && { type: "RESTORE_STARTED", image: expect.any(String), now },
      finished(status),
      !isActive(status) && { type: "STEPS_ENDED", stopping: [stoppingParent(status)], outputs, now },
      suspension(false),
    ];
  };

const requestedNow =
  (stored: (status: JobStatus) => JobStatus | undefined) =>
  (status: JobStatus): Case<Objects, JobEvent> => [
    { plan, workspace: "absent", stored: stored(status) },
    slotsSeen(status),
    due,
  ];

const after =
  (ms: number) =>
  (status: JobStatus): Case<Objects, JobEvent> => {
    const time = { now: Number(parseTime(status.startTime)) + ms };
    return [
      { plan, ...time },
      finished(status, { outputs, ...time }),
      ms === 30_000 && { type: "TIME_OUT", message: "the job took longer than 30s", ...time },
    ];
  };

const stoppingFor =
  (ms: number) =>
  (status: JobStatus): Case<Objects, JobEvent> => {
    const time = { now: (parseTime(status.stopTime) ?? now) + ms };
    const parent = stoppingParent(status, true, time.now);
    return [
      { plan, ...time },
      !isActive(status) && { type: "STEPS_ENDED", stopping: [parent], outputs, ...time },
      { ...suspension(false), ...time },
    ];
  };

/** The Runs of 26 jobs are being created, 30 wait for a slot in the job's Runtime, and 5 wait for another Runtime. */
function backlog(): Objects {
  const names = Array.from({ length: 61 }, (_, index) => `job-${index}`);
  const started = (runName: string): JobStatus => ({
    phase: "Running",
    steps: [{ name: "test", phase: "Running", runName }],
  });
  const waiting = (name: string, index: number) =>
    [
      name,
      ownedRun(
        name,
        { phase: "Pending", reason: "InsufficientCapacity" },
        { runtime: index < 30 ? "bash" : "other", workspace: { name: "unbound" } },
      ),
    ] as const;
  return {
    plan,
    jobs: Object.fromEntries(names.map((name) => [name, started(name)])),
    observed: {
      runs: new Map(names.slice(26).map(waiting)),
      firstSeenTimes: new Map([["child", now - 500]]),
      workspaces: new Map([
        [
          "unbound",
          {
            kind: "owned",
            object: {
              metadata: { name: "unbound", uid: "w" },
              spec: { runtime: "bash", bindingMode: "WaitForFirstRun" },
            },
          },
        ],
      ]),
    },
  };
}

const outputError = (status: JobStatus, reason: string) =>
  !some(status, "Failed", "Cancelled") && { reason, message: containing("output") };

testObservers("job", {
  inputs: observerSituations(jobMachine, jobObservers, {
    ...phases(["Waiting"], jobContextOf, {
      ...waitingCases(build, resolved),
      ...instanceCases(build, resolved),
      ...groupCases(build, resolved),
      ...implicitJobCases,
      "started jobs are waiting": [
        backlog(),
        ...satisfied,
        resolved,
        { type: "BACKLOG_SEEN", backlog: 56, inGroup: false },
      ],
      "the steps just fit": [{ plan, bytesLeft: 512 }, ...satisfied, resolved],
      "the steps do not fit": [
        { plan, bytesLeft: 511 },
        ...satisfied,
        resolved,
        { type: "CANNOT_START", reason: "StatusTooLarge", message: containing("2 more steps"), now },
      ],
      "the matrix has reserved the space": [
        { plan: planWith({ ...build, strategy: { matrix: { n: [1] } } }), id: "build.0", bytesLeft: 0 },
        ...satisfied,
        resolved,
      ],
      "runs-on is invalid": [
        { plan: planWith({ ...build, "runs-on": invalid }) },
        ...satisfied,
        resolved,
        { type: "CANNOT_START", reason: "ExpressionFailed", message: containing("runs-on: "), now },
      ],
      "an artifact is missing": [
        { plan: consumer },
        ...satisfied,
        resolved,
        { type: "CANNOT_START", reason: "ArtifactMissing", message: containing("dist"), now },
      ],
      "the Runtime has no store": [
        { plan: consumer, jobs: { left: { phase: "Succeeded", artifacts: { dist: artifact("dist") } } } },
        ...satisfied,
        resolved,
        { type: "CANNOT_START", reason: "ArtifactStoreMismatch", message: containing("bash"), now },
      ],
    }),
    ...phases(["Queued"], jobContextOf, {
      ...queuedCases(build, () => due),
      "the job is not stored yet": requestedNow(() => undefined),
      "the workspace was just requested": requestedNow(({ steps: _, ...status }) => status),
      "the workspace was just renamed": requestedNow((status) => ({ ...status, collision: 50 })),
      "the attempt has just begun": requestedNow((status) => ({ ...status, attempt: 0 })),
    }),
    ...phases(["Queued", "Running", "Suspended"], jobContextOf, {
      "the Pod is lost": unavailable("Lost"),
      "the Pod is lost after a claim, with attempts left": unavailable("Lost", { isClaimed: true, mayRetry: true }),
      "the workspace is missing": unavailable("absent"),
      "the workspace is rejected": unavailable("refused"),
      "the workspace has another owner": unavailable("foreign"),
    }),
    ...phases(["Running", "Suspended"], jobContextOf, {
      "the timeout is near": after(29_999),
      "the timeout is reached": after(30_000),
      "the run is ending": (status) => [
        { plan: retrying, ...terminatedRun },
        cancel,
        finished(status, { outputs, ...retry, isEnding: true }),
      ],
      "an output is invalid": (status) => [
        { plan: badOutput },
        finished(status, { continued: true, ...outputError(status, "ExpressionFailed") }),
      ],
      "the outputs do not fit": (status) => [
        { plan, bytesLeft: 0 },
        finished(status, { ...outputError(status, "OutputsTooLarge") }),
      ],
    }),
    ...phases(["Running", "Suspended", "Stopping"], jobContextOf, {
      "the workspace is saved": moving("saved"),
      "a new workspace refers to the archive": moving("new"),
    }),
    ...phases(["Stopping"], jobContextOf, {
      "the cleanup deadline is near": stoppingFor(299_999),
      "the cleanup deadline is reached": stoppingFor(300_000),
      "the files of a suspended run are lost, with attempts left": (status) => [
        { plan: retrying, workspace: "Lost", ...suspendedRun },
        suspension(true),
        !isActive(status) && { type: "STEPS_ENDED", stopping: [stoppingParent(status, false)], outputs, ...retry, now },
      ],
    }),
  }),
  sentBy: { ...sentByRetry, STEPS: "the statecharts of the steps" },
  impossible: {
    "a job that has kept its files requests no workspace": /INPUTS_RESOLVED 1; .*WORKSPACE_REFUSED 2/,
    "a saved job has no empty workspace":
      /WORKSPACE_SAVED((?!RESTORE_STARTED).)*(EMPTY_WORKSPACE_LOST|NAME_TAKEN|WORKSPACE_REFUSED)/,
  },
});
