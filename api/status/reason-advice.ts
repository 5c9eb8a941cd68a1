import type { Run } from "../kinds/run.ts";
import type { WorkflowRun } from "../kinds/workflow-run.ts";
import { labels } from "../labels.ts";
import type { KubeObject } from "../meta.ts";
import { type Reason, reasons } from "./reasons.ts";

type Work = "task" | "session" | "function" | "job" | "batch";

const lost = {
  task: "To run a lost attempt again automatically, allow more attempts in spec.retryPolicy.",
  job: "To run a lost job again automatically, allow more attempts in the job's `retry`.",
};

/** Replaces the advice of the reference, which covers all kinds of work. Work that is not listed gets no advice. */
const byWork: Partial<Record<Reason, Partial<Record<Work, string>>>> = {
  Timeout: { task: reasons.Timeout.advice, job: reasons.Timeout.advice },
  AttemptLost: lost,
  PodDeleted: lost,
  PodEvicted: lost,
  NodeLost: lost,
  Cancelled: { batch: "If this was not intended, use krt batch retry NAME." },
  RuntimeDeleted: { task: reasons.RuntimeDeleted.advice },
  WorkspaceLost: { task: "Restore the workspace if it was saved, or create a new one." },
  WorkspaceNotFound: { task: reasons.WorkspaceNotFound.advice, session: reasons.WorkspaceNotFound.advice },
};

/** These reasons have several causes. The advice of the reference applies only if the message matches. */
const byCause: Partial<Record<Reason, RegExp>> = {
  StartFailed: /^\S+ was not found$/,
  OutputsInvalid: /\bline \d/,
};

/** The message of these reasons names the cause, and the reference can only list the possible causes. */
const explainedByMessage: ReadonlySet<string> = new Set<Reason>([
  "SourceFailed",
  "ArtifactInputFailed",
  "InstallFailed",
  "ArtifactInvalid",
  "SecretNotAvailable",
  "LeftOut",
]);
const onlyRefersToMessage = /^(See|Read) [^.]*message[^.]*\.$/;

/** Returns undefined for work whose settings the user does not write. */
function workOf(subject: KubeObject | undefined): Work | undefined {
  if (subject === undefined) return undefined;
  if (subject.kind === "Batch") return "batch";
  if (subject.kind === "WorkflowRun") return (subject as Partial<WorkflowRun>).spec?.github ? undefined : "job";

  const { spec, metadata } = subject as Partial<Run>;
  if (subject.kind !== "Run" || metadata?.ownerReferences?.some(({ controller }) => controller)) return undefined;
  return (["session", "function"] as const).find((mode) => spec?.mode?.[mode] !== undefined) ?? "task";
}

/**
 * Returns the advice for a reason, or undefined if no advice is known to apply.
 *
 * @param subject the object that has the reason, or the WorkflowRun of a step. It must have its `kind`.
 * @param message the message that comes with the reason
 */
export function adviceFor(reason: string | undefined, subject?: KubeObject, message = ""): string | undefined {
  if (reason === undefined || !Object.hasOwn(reasons, reason)) return undefined;

  const advice = applicableAdvice(reason as Reason, workOf(subject), message);
  return advice === undefined || subject === undefined ? advice : withNames(advice, subject);
}

function applicableAdvice(reason: Reason, work: Work | undefined, message: string): string | undefined {
  // Another attempt would exceed the limit again.
  if (reason === "PodEvicted" && /exceed/i.test(message))
    return "Increase the limit that the message names, or set defaultLimits.disk in the Runtime.";
  if (byWork[reason] !== undefined) return work && byWork[reason][work];
  if (explainedByMessage.has(reason) || byCause[reason]?.test(message) === false) return undefined;

  const { advice } = reasons[reason];
  return onlyRefersToMessage.test(advice) ? undefined : advice;
}

/** Fills in the names, so that the user can paste the commands. */
function withNames(advice: string, { kind, metadata }: KubeObject): string {
  if (kind === "WorkflowRun") return advice.replaceAll(/(?<=krt workflow \w+ |workflowrun\/)NAME/g, metadata.name);
  if (kind !== "Batch") return advice;

  // The Batch of a job can be retried only through its WorkflowRun.
  const run = metadata.labels?.[labels.workflowRun];
  const retry = run === undefined ? "krt batch retry NAME" : `krt workflow retry ${run} --failed-items`;
  return advice.replace(/krt batch retry( NAME)?/, retry).replaceAll(/(?<=krt batch \w+ )NAME/g, metadata.name);
}
