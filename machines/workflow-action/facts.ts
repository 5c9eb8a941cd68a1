/** The facts from which the WorkflowAction statechart decides, and the messages with which it explains a rejection. */

import { reopensRun, workflowActionVerbs } from "#api/kinds/workflow-action.ts";
import type { WorkflowRunStatus } from "#api/kinds/workflow-run.ts";
import type { ReusedArtifacts } from "./expired-artifacts.ts";
import type { NeededArtifacts } from "./needed-artifacts.ts";
import type { PartialJobs } from "./partial-jobs.ts";

/** `name` and `phase` always describe the WorkflowRun. `now` is milliseconds since the epoch. */
interface Subject {
  readonly name: string;
  readonly now: number;
}

export interface Target extends Subject {
  /** Empty if the request selects the run by name only. */
  readonly wantedUid: string;
  /** Absent if no run has that name. */
  readonly uid?: string | undefined;
  readonly deletionTimestamp?: string | undefined;
  readonly verb: string;
  readonly hasArchive: boolean;
  /** The action has already found or recreated a run, and `wantedUid` identifies that run. */
  readonly isBound: boolean;
}

export interface Archived extends Subject {
  readonly wantedUid: string;
  readonly isArchived: boolean;
  /** The run that has the name in the cluster. */
  readonly holder?:
    | {
        readonly uid: string;
        readonly isPlaceholder: boolean;
        readonly restoredFrom?: string | undefined;
        readonly deletedAt?: number | undefined;
      }
    | undefined;
}

export interface Request extends Subject {
  readonly verb: string;
  readonly phase: WorkflowRunStatus["phase"];
  readonly runReason?: string | undefined;
}

export interface Gates extends Subject {
  /** Empty if the request has no selector. */
  readonly selector: string;
  readonly waiting: readonly string[];
  readonly matching: readonly string[];
}

export interface Resume extends Gates {
  readonly phase: WorkflowRunStatus["phase"];
  readonly suspended: boolean;
  /** The suspended ancestor. */
  readonly heldBy?: string | undefined;
  /** The descendants that wait for a separate Resume. */
  readonly waitingBelow: readonly string[];
}

interface RetrySelector extends Subject {
  readonly selector: string;
  readonly restartSuccessful: boolean;
}

/** The run that a Retry or a Skip would reopen. */
export interface LastAttempt extends Subject {
  readonly phase: WorkflowRunStatus["phase"];
  readonly parent?: string | undefined;
  readonly hasJobs: boolean;
  readonly hasWorkflow: boolean;
}

export interface RetryRequest extends RetrySelector, LastAttempt {
  readonly setsInputs: boolean;
}

export interface Retry extends RetrySelector, NeededArtifacts, ReusedArtifacts, PartialJobs {
  readonly jobIds: readonly string[];
  readonly changedInputs: readonly string[];
  readonly outputsUseChangedInputs: boolean;
  readonly addedBytes: number;
  readonly freeBytes: number;
}

export function whyNotFound(target: Target): string | undefined {
  const { name, uid, wantedUid, deletionTimestamp, verb, hasArchive, isBound } = target;
  if (isBound && uid !== wantedUid) return `WorkflowRun ${name} was deleted while the action was being processed`;

  const advice =
    hasArchive && reopensRun(verb)
      ? `; to ${verb === "Skip" ? "continue" : "retry"} an archived run, set workflowRef.uid`
      : "";
  if (uid === undefined) return `there is no WorkflowRun ${name} in this namespace${advice}`;
  if (wantedUid !== "" && wantedUid !== uid) {
    return `WorkflowRun ${name} has UID ${uid}, not ${wantedUid}; omit workflowRef.uid to select the WorkflowRun by name only`;
  }

  return deletionTimestamp === undefined ? undefined : `the WorkflowRun ${name} is being deleted`;
}

export const mayBeArchived = ({ verb, wantedUid, hasArchive, isBound }: Target): boolean =>
  reopensRun(verb) && wantedUid !== "" && hasArchive && !isBound;

export const notArchived = ({ name, wantedUid }: Archived): string =>
  `there is no WorkflowRun ${name} with UID ${wantedUid} in this namespace or its archive`;

/** How long a Retry waits for the finalizers of a deleted run that still has the name. */
const maxDeletionMs = 600_000;

export function whyNameTaken({ name, wantedUid, holder, now }: Archived): string | undefined {
  if (holder?.deletedAt !== undefined) {
    return now - holder.deletedAt < maxDeletionMs
      ? undefined
      : `WorkflowRun ${name} is still being deleted; check its finalizers`;
  }

  if (holder === undefined || holder.isPlaceholder) return undefined;
  return holder.restoredFrom === wantedUid
    ? `another Retry has already recreated WorkflowRun ${name} with UID ${holder.uid}; to retry it again, use that UID or only the name`
    : `a different WorkflowRun (UID ${holder.uid}) now has the name ${name}; retry the archived run after that run is deleted`;
}

export function unknownAction({ verb }: Request): string {
  const suggestion = workflowActionVerbs.find((each) => each.toLowerCase() === verb.toLowerCase());
  return `this controller does not support the action ${verb}${suggestion === undefined ? "" : `; did you mean ${suggestion}?`}`;
}

export const runEnded = ({ name, phase, runReason }: Request): string =>
  `WorkflowRun ${name} has ended as ${phase}${runReason === undefined ? "" : ` (${runReason})`}`;

export function noGate({ selector, waiting }: Gates): string {
  const known = waiting.length === 0 ? "no gates are waiting" : `waiting gates: ${waiting.join(", ")}`;
  return `no waiting gate matches ${selector}; ${known}`;
}

export const noGateToResume = (facts: Resume): string => noGate(facts) + (facts.waiting.length > 0 ? "" : hint(facts));

export function notSuspended(facts: Resume): string {
  const { name, phase } = facts;
  const state = phase === "Pending" || phase === "Stopping" ? phase : "running";
  return `WorkflowRun ${name} is not suspended and has no waiting gate; it is ${state}${hint(facts)}`;
}

/** The maximum number of runs that a message names. */
const maxNames = 5;

/** Names other runs that can be resumed, because a Resume applies to only one run. */
function hint({ heldBy, waitingBelow: below, phase }: Resume): string {
  if (heldBy !== undefined && phase !== "Stopping") {
    return `; it is waiting because WorkflowRun ${heldBy} is suspended, so resume that WorkflowRun instead`;
  }

  if (below.length === 0) return "";
  if (below.length === 1) return `; its nested WorkflowRun ${below[0]} is waiting, so resume that WorkflowRun instead`;

  const more = below.length > maxNames ? ` and ${below.length - maxNames} more` : "";
  return `; its nested WorkflowRuns ${below.slice(0, maxNames).join(", ")}${more} are waiting, so resume those instead`;
}

export const nested = ({ name, parent }: RetryRequest): string =>
  `WorkflowRun ${name} was started by a job of WorkflowRun ${parent}; retry the parent instead`;

export const notEnded = ({ name }: LastAttempt): string =>
  `WorkflowRun ${name} has not ended; wait for it to finish, or stop it first`;

export const succeeded = ({ name }: RetryRequest): string =>
  `WorkflowRun ${name} has succeeded; to rerun jobs, set restartSuccessful and nodeFieldSelector`;

export const noGraph = ({ name, hasJobs }: LastAttempt): string =>
  hasJobs
    ? `the saved copy of the Workflow for WorkflowRun ${name} no longer exists; create a new WorkflowRun`
    : `WorkflowRun ${name} never started; create a new WorkflowRun`;

/** The result of a Retry names the jobs of called Workflows as `CALLER/JOB`, so users try to select them. */
const nestedAdvice = (selector: string): string =>
  selector.includes("/") ? "; for a job of a called Workflow, select the calling job" : "";

export function noJob({ name, selector, restartSuccessful }: Retry): string {
  if (selector === "") {
    const advice = "to rerun some of them, set restartSuccessful and nodeFieldSelector";
    return `every job of WorkflowRun ${name} succeeded or does not need to run, and no job uses a changed input; ${advice}`;
  }

  if (restartSuccessful)
    return `the selector ${selector} matches no job of WorkflowRun ${name}${nestedAdvice(selector)}`;

  const advice = nestedAdvice(selector) || "; set restartSuccessful to include jobs that succeeded";
  return `the selector ${selector} matches no job of WorkflowRun ${name} that failed, was cancelled or never ran${advice}`;
}

export const tooLarge = ({ name }: Retry): string =>
  `these inputs would make the status of WorkflowRun ${name} too large; pass long values as artifacts, or use fewer matrix instances`;

export const nestedSkip = ({ name, parent }: LastAttempt): string =>
  `WorkflowRun ${name} was started by a job of WorkflowRun ${parent}; skip the calling job in the top-level run instead`;

export const noFailedJob = ({ name, selector }: Omit<RetrySelector, "restartSuccessful">): string =>
  selector.trim() === ""
    ? "no job is selected; set spec.skip.nodeFieldSelector"
    : `the selector ${selector} matches no job of WorkflowRun ${name} that failed or was stopped${nestedAdvice(selector)}`;
