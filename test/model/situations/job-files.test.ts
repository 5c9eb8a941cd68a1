/** The workspace of a job, and its moves. The rules are in docs/concepts/workspaces.md#saved-workspaces and isolation.md. */
import { expect } from "vitest";
import type { JobSpec } from "#api/kinds/job.ts";
import type { RunStatus } from "#api/kinds/run.ts";
import type { JobStatus, StepStatus } from "#api/kinds/workflow-run.ts";
import { labels } from "#api/labels.ts";
import { withPages } from "#clients/job-details.ts";
import { job, step } from "../arrangements/workflow-fixture.ts";
import { archiveOf } from "../samples/samples.ts";
import { booleans, namesOf, testCombinations } from "./job-combinations.ts";
import {
  ago,
  claimStore,
  compiled,
  containing,
  now,
  type Objects,
  ownedRun,
  ownedWorkspace,
  owner,
  planWith,
  podLost,
  runtimeWith,
  workspaceName,
} from "./job-objects.ts";

type Parts = Parameters<typeof ownedWorkspace>[1];

const build = job([step("a"), step("b")]);
const plan = planWith(build);
const archive = archiveOf("save");
const running = { phase: "Running", attempt: 1, startTime: ago(10_000) } as const;
const active: StepStatus = { name: "a", phase: "Running", runName: "r" };
const ended: StepStatus = { name: "a", phase: "Succeeded", runName: "r", completionTime: ago(1000) };
const next: StepStatus = { name: "b", phase: "Waiting" };
const bound = { phase: "Bound", boundPod: "p" } as const;
const save = { reason: "NodeDrain", request: "save", time: ago(0) } as const;
const restoreFrom = { name: "w", archive };
const crashing = [
  { type: "Ready", status: "False" as const, reason: "Other", message: "other", lastTransitionTime: ago(0) },
  {
    type: "PodReady",
    status: "False" as const,
    reason: "ServiceCrashing",
    message: "db exited",
    lastTransitionTime: ago(0),
  },
];

function around(status: JobStatus, parts: Parts | undefined, observed: Objects["observed"] = {}): Objects {
  const name = workspaceName(status);
  return { plan, observed: { workspaces: new Map(parts && [[name, ownedWorkspace(name, parts)]]), ...observed } };
}

/** The compiler adds steps for services and caches. */
function stepsIn(plan: Objects["plan"]): readonly { readonly name: string }[] {
  const work = plan.ok ? plan.plan.jobs.get("build")?.work : undefined;
  return work?.kind === "steps" ? work.steps : expect.unreachable(JSON.stringify(plan));
}

const withRun = (status: RunStatus | undefined) => ({ runs: new Map([["r", ownedRun("r", status)]]) });

/** Each workspace has the message with which its files are lost, or the archive that has them. */
interface Workspace extends Parts {
  readonly lost?: string;
  readonly archive?: string;
}

const workspaces = {
  new: {},
  bound: { status: bound },
  "being saved": { status: { ...bound, save } },
  saved: { status: { ...bound, save: { ...save, archive } }, archive },
  "saved, but about to expire": {
    spec: { ttlSecondsAfterUnused: 1 },
    status: { ...bound, save: { ...save, archive } },
  },
  "lost after its save": { status: { phase: "Lost", save: { ...save, archive } }, archive },
  "lost, while its Pod may still save it": { status: { phase: "Lost", save } },
  "lost during its restore": { spec: { restoreFrom }, status: { phase: "Lost" }, archive },
  "lost after its restore": { spec: { restoreFrom }, status: { phase: "Lost", restoreTime: ago(1) }, lost: podLost },
  lost: { status: { phase: "Lost" }, lost: podLost },
  "lost after a failed save": {
    status: { phase: "Lost", save: { reason: "NodeDrain", time: ago(0), error: "denied" } },
    lost: `${podLost}; they could not be saved: denied`,
  },
  "lost after a crash": { status: { phase: "Lost", conditions: crashing }, lost: `${podLost}; db exited` },
  "not restored": {
    spec: { restoreFrom },
    status: { phase: "Lost", reason: "RestoreFailed", message: "damaged" },
    lost: "the job's files could not be restored: damaged",
  },
  "not started": { status: { phase: "Lost", reason: "PodStartFailed", message: "no image" }, lost: "no image" },
  "being deleted": {
    metadata: { deletionTimestamp: ago(0) },
    status: { phase: "Released" },
    lost: "the job's files were deleted",
  },
} satisfies Record<string, Workspace>;

/** Each stage has the job's steps, the status of its Run, and whether the job can have written files. */
const stages = {
  "before its first step": [[{ ...next, name: "a" }, next], undefined, false],
  "with a new Run": [[active, next], undefined, false],
  "with a pending Run": [[active, next], { phase: "Pending" }, false],
  "with an assigned Run": [[active, next], { phase: "Scheduled" }, true],
  "between two attempts of a Run": [[active, next], { phase: "Pending", attempt: 1 }, true],
  "in an Action with a pending Run": [
    [{ name: "a", phase: "Running", steps: [active] }, next],
    { phase: "Pending" },
    false,
  ],
  "in an Action": [[{ name: "a", phase: "Running", steps: [active] }, next], { phase: "Running" }, true],
  "after a gate": [[{ name: "a", phase: "Succeeded" }, next], undefined, false],
  "between two steps": [[ended, next], undefined, true],
} satisfies Record<string, [StepStatus[], RunStatus | undefined, boolean]>;

testCombinations(
  "whether the files of a running job are lost or saved",
  { workspace: namesOf(workspaces), stage: namesOf(stages), isStatusFull: booleans },
  ({ workspace, stage, isStatusFull }) => {
    const parts: Workspace = workspaces[workspace];
    const [steps, run, hasFiles] = stages[stage];
    const status: JobStatus = { ...running, steps };
    const { lost, archive } = parts;
    const reason = parts.status?.save?.reason ?? "PodDeletion";

    const failure = { "not started": !hasFiles && "no image", "lost after a crash": "db exited" }[String(workspace)];
    return {
      status,
      objects: { ...around(status, parts, withRun(run)), ...(isStatusFull && { bytesLeft: 0 }) },
      reports: {
        WORKSPACE_LOST: hasFiles && lost !== undefined && { message: lost, now },
        ...(stage !== "after a gate" && {
          EMPTY_WORKSPACE_LOST: !hasFiles &&
            lost !== undefined &&
            workspace !== "not started" && { message: lost, now },
          WORKSPACE_REFUSED: failure
            ? { reason: "PodStartFailed", message: failure, ...(hasFiles && { duringOwnSteps: true }), now }
            : false,
        }),
        WORKSPACE_SAVED: archive !== undefined && { archive, reason, ...(isStatusFull && { isStatusFull }), now },
      },
    };
  },
);

testCombinations("a service that crashes while it starts", { started: [0, 1, 2] }, ({ started }) => {
  const plan = planWith({ ...job([step("a")]), services: { db: { image: "redis" } } });
  const names = stepsIn(plan);
  const steps = names.map(({ name }, index): StepStatus => {
    if (index >= started) return { ...next, name };
    return { ...(index === started - 1 ? active : ended), name };
  });
  const status: JobStatus = { ...running, steps };
  const workspace = { spec: { mode: "DedicatedPod" }, status: { ...bound, conditions: crashing } } as const;
  return {
    status,
    objects: { ...around(status, workspace, { ...withRun({ phase: "Running" }), hasContainers: true }), plan },
    reports: {
      // The first step starts the services.
      WORKSPACE_REFUSED: {
        reason: "PodStartFailed",
        message: "db exited",
        ...(started > 1 && { duringOwnSteps: true }),
        now,
      },
    },
  };
});

testCombinations(
  "lost files that only a cache would need",
  { remaining: [1, 2], mayRetry: booleans },
  ({ remaining, mayRetry }) => {
    const cache = { id: "cache", uses: "actions/cache@v4", with: { path: "a", key: "a" } };
    const plan = planWith(job([cache, step("a")], mayRetry ? { retry: { attempts: 2 } } : {}));
    const names = stepsIn(plan);
    const steps = names.map(({ name }, index) => ({ ...(index < names.length - remaining ? ended : next), name }));
    const failure = mayRetry ? "Queued BackingOff" : "Failed WorkspaceLost";
    return {
      status: { ...running, steps },
      objects: { plan, workspace: "Lost" },
      reports: { WORKSPACE_LOST: expect.objectContaining({ message: podLost }) },
      leadsTo: remaining === 1 ? "Running" : failure,
    };
  },
);

testCombinations("lost files at a gate that only a cache follows", { hasLaterStep: booleans }, ({ hasLaterStep }) => {
  const cache = { id: "cache", uses: "actions/cache@v4", with: { path: "a", key: "a" } };
  const plan = planWith(job([cache, { name: "gate", suspend: {} }, ...(hasLaterStep ? [step("a")] : [])]));
  const names = stepsIn(plan).map(({ name }) => name);
  const gate = names.indexOf("gate");
  const steps = names.map((name, index) =>
    index === gate ? { name, phase: "Suspended" as const } : { ...(index < gate ? ended : next), name },
  );
  return {
    status: { ...running, phase: "Suspended", steps },
    objects: { plan, workspace: "Lost" },
    reports: { WORKSPACE_LOST: expect.objectContaining({ message: podLost }) },
    leadsTo: hasLaterStep ? "Stopping WorkspaceLost" : "Suspended",
  };
});

const attempt = (number: number) => ({ labels: { [labels.attempt]: String(number) } });
const saved = { ...bound, save: { ...save, archive } };
const savedAgain = { ...bound, save: { ...save, archive: archiveOf("again") } };

/** The workspace of a job that has taken over an archive. */
const successors = {
  "still the saved workspace": { metadata: attempt(2), status: saved },
  "the saved workspace of an earlier attempt": { metadata: attempt(1), status: { ...saved, phase: "Released" } },
  "a saved workspace without a label": { status: { ...saved, phase: "Released" } },
  "the failed restore of an earlier attempt": {
    metadata: attempt(1),
    spec: { restoreFrom },
    status: { phase: "Lost", reason: "RestoreFailed", message: "damaged" },
  },
  "the failed restore of this attempt": {
    metadata: attempt(2),
    spec: { restoreFrom },
    status: { phase: "Lost", reason: "RestoreFailed", message: "damaged" },
  },
  deleted: undefined,
  restoring: { metadata: attempt(2), spec: { restoreFrom } },
  "restoring another archive": {
    metadata: attempt(2),
    spec: { restoreFrom: { name: "w", archive: archiveOf("old") } },
  },
  "lost during the restore": { metadata: attempt(2), spec: { restoreFrom }, status: { phase: "Lost" } },
  "saved again": { metadata: attempt(2), spec: { restoreFrom }, status: savedAgain },
} satisfies Record<string, Parts | undefined>;

testCombinations(
  "the restore of a saved job",
  { successor: namesOf(successors), needsFiles: booleans, hasRuntime: booleans },
  ({ successor, needsFiles, hasRuntime }) => {
    const steps = [ended, needsFiles ? { ...active, name: "b" } : next];
    const status: JobStatus = { ...running, attempt: 2, savedFiles: archive, steps };
    const hasFailed = successor === "the failed restore of this attempt";
    return {
      status,
      objects: around(status, successors[successor], { runtimeOf: () => (hasRuntime ? runtimeWith() : undefined) }),
      reports: {
        RESTORE_DUE: successor === "deleted" && needsFiles && {},
        RESTORE_STARTED: (successor === "restoring" || hasFailed) && { ...(hasRuntime && { image: "x" }), now },
        WORKSPACE_SAVED: successor === "saved again" && { archive: archiveOf("again"), reason: "NodeDrain", now },
        WORKSPACE_LOST: hasFailed && { message: containing("could not be restored: damaged"), now },
      },
    };
  },
);

testCombinations(
  "why a job cannot move",
  { error: [undefined, "denied", "full"], recorded: [undefined, "denied"], isStatusFull: booleans },
  ({ error, recorded, isStatusFull }) => {
    const status: JobStatus = { ...running, steps: [active, next], ...(recorded && { cannotMove: recorded }) };
    const parts = { status: { ...bound, ...(error && { save: { ...save, error } }) } };
    return {
      status,
      objects: { ...around(status, parts), ...(isStatusFull && { bytesLeft: 0 }) },
      reports: { SAVE_PROBLEM: error !== recorded && !(error && isStatusFull) && { message: error } },
    };
  },
);

const atGate = {
  bound: { status: bound },
  unbound: {},
  missing: undefined,
  "asked to save": { spec: { save: true }, status: bound },
  dedicated: { spec: { mode: "DedicatedPod" }, status: bound },
} satisfies Record<string, Parts | undefined>;

testCombinations(
  "how long a job that could release its Pod has waited at a gate",
  { workspace: namesOf(atGate), saveWorkspaces: [undefined, false, true], waitedMs: [599_999, 600_000] },
  ({ workspace, saveWorkspaces, waitedMs }) => {
    const gate: StepStatus = { name: "b", phase: "Suspended", startTime: ago(waitedMs) };
    const status: JobStatus = { ...running, phase: "Suspended", steps: [{ ...ended, startTime: ago(700_000) }, gate] };
    const runtime =
      saveWorkspaces === undefined ? undefined : runtimeWith({ artifactStore: claimStore, saveWorkspaces });
    const canRelease = workspace === "bound" && saveWorkspaces === true;
    return {
      status,
      objects: around(status, atGate[workspace], { runtimeOf: () => runtime }),
      reports: { GATE_WAITING: canRelease && { waitedMs } },
      wakesAt: canRelease && waitedMs < 600_000 && now + 1,
    };
  },
);

testCombinations(
  "a cleanup step that waits for its files, for up to an hour",
  {
    workspace: ["bound", "being saved", "saved", "restoring", "taken over"],
    run: ["no step", "not created", "new", "Pending", "Scheduled", "Running"],
    waitedMs: [3_599_999, 3_600_000],
  },
  ({ workspace, run, waitedMs }) => {
    const isTakenOver = workspace === "taken over";
    const status: JobStatus = {
      ...running,
      phase: "Stopping",
      reason: "Stopped",
      message: "stopped",
      stopTime: ago(0),
      steps: [ended, run === "no step" ? next : { ...active, name: "b" }],
      ...(isTakenOver && { savedFiles: archive }),
    };
    const takenOver = { metadata: { deletionTimestamp: ago(waitedMs) }, status: saved };
    const parts = isTakenOver ? takenOver : workspace === "restoring" ? successors.restoring : workspaces[workspace];
    const hasRun = run !== "no step" && run !== "not created";
    const object = {
      metadata: { name: "r", uid: "r", creationTimestamp: ago(waitedMs) },
      spec: { runtime: "bash" },
      ...(hasRun && run !== "new" && { status: { phase: run } }),
    };

    const isBlocked = hasRun ? run !== "Running" && workspace !== "bound" : run === "not created" && isTakenOver;
    const isPaused = isBlocked && waitedMs < 3_600_000;
    return {
      status,
      objects: around(status, parts, { runs: new Map(hasRun ? [["r", { kind: "owned", object }]] : []) }),
      reports: { SUSPENSION_SEEN: { isSuspended: false, ...(isPaused && { awaitsFiles: true }), now } },
      wakesAt: isPaused && now + 1,
    };
  },
);

testCombinations(
  "an empty workspace that a job must give up",
  {
    job: ["queued", "running", "queued with kept files", "queued without another name"],
    workspace: ["unbound", "shared", "dedicated"],
    isDraining: booleans,
    isolating: ["no Runtime", "its Runtime", "the host of its container"],
  },
  ({ job, workspace, isDraining, isolating }) => {
    const queued: JobStatus = { phase: "Queued", attempt: 2, steps: [{ ...next, name: "a" }, next] };
    const statuses: Record<typeof job, JobStatus> = {
      queued,
      running: { ...queued, phase: "Running", startTime: ago(0) },
      "queued with kept files": {
        ...queued,
        opened: { runAttempt: 2, attempt: 2, filesOf: { attempt: 1, collision: 0 } },
      },
      "queued without another name": { ...queued, collision: 100 },
    };
    const status = statuses[job];
    const parts: Parts = {
      spec: { runtime: "node", ...(workspace === "dedicated" && { mode: "DedicatedPod" }) },
      ...(workspace !== "unbound" && { status: bound }),
    };
    const isolated = { "no Runtime": "", "its Runtime": "node", "the host of its container": "bash" }[isolating];
    const spec: JobSpec = { ...build, container: "node" };

    const lacksIsolation = isolated !== "" && workspace !== "dedicated";
    const leaves = job === "queued" && workspace === "shared" && isDraining;
    const message = lacksIsolation ? "requires an isolated Pod" : leaves && "accepts no new work";
    return {
      status,
      objects: {
        ...around(status, parts, {
          hasContainers: true,
          isPodDraining: (name) => isDraining && name === "p",
          runtimeOf: (name) => runtimeWith({ isolatedPods: { max: 1, defaultForJobs: name === isolated } }, name),
        }),
        plan: compiled({ jobs: { build: spec } }),
      },
      reports: { EMPTY_WORKSPACE_LOST: message && { message: containing(message), now } },
    };
  },
);

testCombinations(
  "that a job leaves an unready Pod only when its first step can no longer start there",
  { reason: ["ReplacingWorkspace", "WorkspacePodNotReady"], run: ["Pending", "Running", "deleted"] },
  ({ reason, run }) => {
    const status: JobStatus = { ...running, steps: [{ ...active, reason }, next] };
    const observed = run === "deleted" ? {} : withRun({ phase: run });
    const leaves = reason === "ReplacingWorkspace" && run === "deleted";
    return {
      status,
      objects: around(status, { status: bound }, observed),
      reports: { EMPTY_WORKSPACE_LOST: leaves && { message: containing("not ready"), now } },
    };
  },
);

testCombinations(
  "a long rejection in full only if the status has the space",
  { length: [100, 1000], bytesLeft: [undefined, 10_000, 0], hasPages: booleans },
  ({ length, bytesLeft, hasPages }) => {
    const status: JobStatus = { phase: "Queued", attempt: 1, steps: [{ ...next, name: "a" }, next] };
    const jobs = { build: status };
    const stored = { ...owner, status: { phase: "Running" as const, jobDetails: { pages: ["page"], recent: "[]" } } };
    const run = withPages(stored, [{ name: "page", length: 0, jobs }]);
    const rejections = new Map([[workspaceName(status), "x".repeat(length)]]);

    // A long message alone must not move the jobs out of the object, which holds 768 KiB.
    const fits = length === 100 || bytesLeft === undefined || (hasPages && bytesLeft > 0);
    const message = fits ? "x".repeat(length) : `${"x".repeat(127)}…`;
    return {
      status,
      objects: {
        ...around(status, undefined, { rejections, ...(hasPages && { run }) }),
        ...(bytesLeft !== undefined && { bytesLeft }),
      },
      reports: { WORKSPACE_MISSING: false, WORKSPACE_REFUSED: { reason: "ChildRefused", message, now } },
    };
  },
);
