import { propertiesOf, stableJson } from "#util/json.ts";
import {
  always,
  claims,
  common,
  condition,
  field,
  finished,
  type HandlesEvent,
  has,
  isSameMessage,
  type Move,
  number,
  type Oracle,
  reportsOutputs,
  type Status,
} from "./oracle.ts";

const ends = ["Succeeded", "Failed", "Cancelled", "Skipped"];
const runEnds = ["Succeeded", "Failed"];
const hasEnded = (member: Status) => ends.includes(member.phase);
const hasPassed = (member: Status) => hasEnded(member) && !isUnsuccessful(member);

const jobsOf = (run: Status) => Object.values((run.jobs ?? {}) as Readonly<Record<string, Status>>);

const isActive = (member: Status) => ["Running", "Suspended", "Stopping"].includes(member.phase);

const isUnsuccessful = (member: Status) =>
  (member.phase === "Failed" && member.continued !== true) ||
  member.phase === "Cancelled" ||
  (member.phase === "Skipped" &&
    ["Stopped", "Terminated", "TimedOut", "InstanceFailed"].includes(String(member.reason)));
const differs = (a: unknown, b: unknown) => stableJson(a) !== stableJson(b);

const records = (status: Status) => (status.appliedActions ?? []) as readonly { readonly uid: string }[];
const severity = (status: Status) => ["Stop", "Terminate"].indexOf(String(status.shutdown)) + 1;
/** A user or a concurrency group has ended the attempt. */
const isDecided = (status: Status) => has(status, "shutdown") && !has(status, "shutdownInherited");
const isKnown: HandlesEvent = (before, event) =>
  records(before).some(({ uid }) => (field(event, "uids") as readonly string[]).includes(uid));
const recording = { RECORD_ACTIONS: true, FORGET_ACTIONS: isKnown } as const;

const jobsDiffer: HandlesEvent = (before, event) =>
  field(event, "git") !== undefined ||
  differs(before.jobs ?? {}, field(event, "jobs")) ||
  differs(before.concurrency ?? [], field(event, "concurrency") ?? []);
const allJobsEnded = (before: Status) => jobsOf(before).every(hasEnded);
const workspaceReady = (before: Status) => condition(before, "WorkspaceReady");

const isInProgress = (status: Status) => status.phase === "Running" || status.phase === "Suspended";
const isSuspended = (status: Status) => status.suspended === true;
/** Repeating a mark that changes no behaviour has no effect. */
const marks = { SUSPEND: (before: Status) => !isSuspended(before), RESUME: isSuspended } as const;

/** Cleanup jobs were not asked to end when the run was stopped or timed out. */
const cleansUp = (before: Status) =>
  before.reason !== "Terminated" && jobsOf(before).some((job) => !hasEnded(job) && job.phase !== "Stopping");

/** After a Stop, only the timeout limits the cleanup jobs, including those in called Workflows. */
const needsLimit = (before: Status) =>
  before.reason === "Stopped" &&
  (cleansUp(before) || jobsOf(before).some((job) => isActive(job) && has(job, "workflowRunName")));

const workspaceChanges: Readonly<Record<string, HandlesEvent>> = {
  WORKSPACE_WAITS: (before, event) =>
    (isInProgress(before) || cleansUp(before)) &&
    (workspaceReady(before)?.status !== "False" ||
      workspaceReady(before)?.reason !== (field(event, "reason") ?? "WorkspaceCapacity") ||
      !isSameMessage(workspaceReady(before)?.message, field(event, "message"))),
  WORKSPACE_READY: (before) => (isInProgress(before) || cleansUp(before)) && workspaceReady(before)?.status === "False",
};

/** A nested run gets time to end only if it has started, and its calling job waits for it. */
function reasonFromParent(before: Status, event: Move["event"]): string {
  const { jobPhase, shutdown, reason } = field(event, "parent") as Record<string, string>;
  const hasTime = before.phase !== "Pending" && jobPhase === "Stopping" && shutdown !== "Terminate";
  return hasTime ? (reason === "TimedOut" ? reason : "Stopped") : "Terminated";
}

/** Returns the message of a run that cannot reuse the earlier run. */
function reuseProblem(event: Move["event"]): unknown {
  const loss = field(event, "artifactLoss");
  if (loss) return `a job cannot be kept, because ${loss}; start a new run`;
  if (field(event, "endedFetch")) return "the source is not available: ";
  return propertiesOf(field(event, "mismatch")).message ?? field(event, "rejection");
}

/** The events that apply while jobs are running, whether or not the run is suspended. */
const whileInProgress: Readonly<Record<string, HandlesEvent>> = {
  JOBS: jobsDiffer,
  PARENT_ENDING: true,
  TIME_OUT: true,
  REUSE_SEEN: (before, event) => {
    const { jobs, confirmed } = propertiesOf(before.reuse);
    return Boolean(reuseProblem(event) || (field(event, "plan") ? !jobs : jobs && !confirmed));
  },
  ...workspaceChanges,
};

/** The run ends immediately if no job is running. */
const endsWithJobs = ({ before }: Move) => [
  before.phase === "Stopping" || jobsOf(before).some(isActive) ? "Stopping" : "Failed",
];

function reuseClaims({ before, event, after }: Move): Record<string, boolean> {
  if (event.type === "START") {
    const { reuse, authors } = propertiesOf(field(event, "reused"));
    return {
      "a run starts with the earlier run and its authors": !differs(
        [after.reuse, after.inputsChangedBy],
        [reuse, authors],
      ),
    };
  }

  if (event.type !== "REUSE_SEEN") return { "only REUSE_SEEN changes the plan": !differs(before.reuse, after.reuse) };

  const problem = reuseProblem(event);
  const plan = field(event, "plan");
  if (problem) {
    // The result of the source job follows in the message.
    const explains = field(event, "endedFetch")
      ? String(after.message).startsWith(`${problem}`)
      : after.message === problem;
    return { "a run that cannot reuse explains why": after.reason === "CannotReuse" && explains };
  }

  if (plan)
    return { "the plan and its adoptions are one write": !differs({ reuse: after.reuse, jobs: after.jobs }, plan) };

  const confirmed = before.reuse && { ...before.reuse, confirmed: true };
  return { "a confirmation changes nothing else": !differs(after, { ...before, reuse: confirmed }) };
}

export const workflowRunOracle: Oracle = {
  terminal: runEnds,
  handles: {
    Pending: {
      SPEC_SUSPEND: (before) => before.observedSpecSuspend !== true,
      ...always("STOP", "TERMINATE", "PARENT_ENDING", "FREEZE", "START", "INVALID"),
      ...marks,
      ...recording,
    },
    Running: {
      SUPERSEDED: true,
      JOBS_SUCCEEDED: (before) => allJobsEnded(before) && !jobsOf(before).some(isUnsuccessful),
      OUTPUTS_FAILED: (before) => allJobsEnded(before) && !jobsOf(before).some(isUnsuccessful),
      JOB_FAILED: (before) => allJobsEnded(before) && jobsOf(before).some(isUnsuccessful),
      ...always("STOP", "TERMINATE", "SUSPEND"),
      ...recording,
      ...whileInProgress,
    },
    Suspended: {
      ...always("SUPERSEDED", "STOP", "TERMINATE", "RESUME"),
      ...recording,
      ...whileInProgress,
    },
    Stopping: {
      ...marks,
      ...recording,
      JOBS: jobsDiffer,
      // A replacement is recorded before the run ends.
      SUPERSEDED: (before) => !isDecided(before),
      JOBS_ENDED: (before) => jobsOf(before).every(hasEnded),
      STOP: (before) => !isDecided(before),
      TERMINATE: (before) => before.shutdown !== "Terminate" || !isDecided(before),
      PARENT_ENDING: (before, event) =>
        ({ Terminated: before.shutdown !== "Terminate", TimedOut: needsLimit(before) })[
          reasonFromParent(before, event)
        ] === true,
      TIME_OUT: needsLimit,
      ...workspaceChanges,
    },
    Succeeded: { ...recording, RETRY: true },
    Failed: { ...recording, RETRY: true },
  },
  leadsTo: {
    FREEZE: ["stays"],
    START: ({ before }) => [isSuspended(before) ? "Suspended" : "Running"],
    SUSPEND: ({ before }) => [before.phase === "Running" ? "Suspended" : before.phase],
    RESUME: ({ before }) => [before.phase === "Suspended" ? "Running" : before.phase],
    SPEC_SUSPEND: () => ["Pending"],
    INVALID: ["Failed"],
    JOBS: ["stays"],
    REUSE_SEEN: ({ event }) => [reuseProblem(event) ? "Failed" : "stays"],
    JOBS_SUCCEEDED: ["Succeeded"],
    OUTPUTS_FAILED: ["Failed"],
    JOB_FAILED: ["Failed"],
    JOBS_ENDED: ["Failed"],
    SUPERSEDED: ["Stopping"],
    PARENT_ENDING: (move) =>
      reasonFromParent(move.before, move.event) === "Terminated" ? endsWithJobs(move) : ["Stopping"],
    TIME_OUT: ["Stopping"],
    STOP: ({ before }) => [before.phase === "Pending" ? "Failed" : "Stopping"],
    TERMINATE: endsWithJobs,
    RETRY: ["Running"],
    RECORD_ACTIONS: ["stays"],
    FORGET_ACTIONS: ["stays"],
    WORKSPACE_WAITS: ["stays"],
    WORKSPACE_READY: ["stays"],
  },
  writersOf: () => ["controller"],
  check: (move) => {
    const { before, after, event } = move;
    const jobs = jobsOf(after);
    const isEnd = runEnds.includes(after.phase);
    // The comparison with a reused run is not one of the author's jobs.
    const comparison = after.reuse && propertiesOf(after.jobs)["compare-source"];
    const counted = jobs.filter((job) => !has(job, "instances") && job !== comparison);
    const ended = counted.filter(hasEnded).length;
    return claims({
      ...common({ terminal: runEnds }, move, ["appliedActions", "actionHistory"], event.type === "RETRY"),
      "another attempt has nothing of the end before":
        event.type !== "RETRY" ||
        ["shutdown", "shutdownInherited", "suspended", "completionTime", "reason"].every((name) => !has(after, name)),
      ...finished({ terminal: runEnds }, move, "Succeeded"),
      "a nested run ends in the same way as its parent":
        event.type !== "PARENT_ENDING" || after.reason === reasonFromParent(before, event),
      "a timeout starts the time for cleanup jobs": event.type !== "TIME_OUT" || has(after, "stopTime"),
      ...reuseClaims(move),
      "a run is marked from its replacement until its next attempt":
        Boolean(after.replaced) ===
        (event.type === "SUPERSEDED" && before.phase !== "Stopping"
          ? Boolean(field(event, "isReplaced"))
          : Boolean(before.replaced) && event.type !== "RETRY"),
      "a superseded run can clean up": event.type !== "SUPERSEDED" || after.shutdown === (before.shutdown ?? "Stop"),
      "exactly a Stop, a Terminate or a replacement counts as a decision, until the next attempt":
        isDecided(after) ===
        (["STOP", "TERMINATE", "SUPERSEDED"].includes(event.type) || (isDecided(before) && event.type !== "RETRY")),
      "no job outlives its run": !isEnd || jobs.every(hasEnded),
      "a run succeeds only by its jobs": after.phase !== "Succeeded" || (jobs.length > 0 && jobs.every(hasPassed)),
      "progress counts the jobs that ended": !has(after, "jobs") || after.progress === `${ended}/${counted.length}`,
      "outputs are reported with the result": reportsOutputs(move),
      "attempts count from 1": !has(after, "jobs") || number(after.attempt) >= 1,
      "a stopping run has a reason": after.phase !== "Stopping" || has(after, "reason"),
      "an active run is Suspended exactly when it is marked as suspended":
        (after.phase === "Suspended") === (isSuspended(after) && isInProgress(after)),
      "the condition matches the flag": (condition(after, "Suspended")?.status === "True") === isSuspended(after),
      "only RESUME and the spec take the mark away":
        !isSuspended(before) || isSuspended(after) || ["RESUME", "RETRY"].includes(event.type),
      "shutdown never falls within an attempt": event.type === "RETRY" || severity(after) >= severity(before),
      "a run that was asked to end reports it, unless it was ending before":
        !has(after, "shutdown") || ["Stopped", "Terminated", "TimedOut"].includes(String(after.reason)),
      "who is terminated is not called stopped": (after.shutdown === "Terminate") === (after.reason === "Terminated"),
      "records come and go by their own events":
        records(before).length === records(after).length || event.type.endsWith("_ACTIONS"),
      "nothing stays queued after the end":
        !isEnd || (workspaceReady(after)?.status !== "False" && !has(after, "waiting")),
    });
  },
};
