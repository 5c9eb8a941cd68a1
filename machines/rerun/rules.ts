/**
 * The rules that decide which jobs get a new result when a finished run continues. Every other job is kept.
 * `npm run generate` copies the descriptions to the manual.
 */
import type { Planning, RerunJob, Verb, Work } from "./facts.ts";
import { guards, hasReopenedDependent, isBypassed, isStoppedBefore, neededAgain } from "./graph.ts";

export interface Rule {
  readonly name: string;
  readonly verbs: readonly Verb[];
  readonly description: string;
  /** Returns the reason for the plan if the rule applies to the job. */
  readonly matches: (job: RerunJob, planning: Planning) => string | false | undefined;
  /** The fact that has the work. The rule then applies only to jobs with that fact. By default, the whole job runs. */
  readonly work?: "skipped" | "requested" | "stopped";
}

const hasWork = (work: Work): boolean => work !== undefined;

/** A Retry that has nothing else to do runs no cleanup. */
const reopensAnyJob = ({ jobs, reopens }: Planning): boolean => jobs.some(({ id }) => reopens(id));

/**
 * The first rule that reopens a job gives its reason, which a Skip uses to find the repeated jobs. The rules for
 * stopped jobs come last, because they must see which jobs the other rules have reopened.
 */
export const rerunRules: readonly Rule[] = [
  {
    name: "Skipped",
    verbs: ["Skip"],
    description: "You have selected the job, so it is skipped. The instances that `fail-fast` cancelled run again.",
    matches: () => "you selected it",
    work: "skipped",
  },
  {
    name: "NoResult",
    verbs: ["Reuse"],
    description:
      "You have selected the job, or it has failed, did not finish or is new, or one of its artifacts has expired or was deleted.",
    matches: ({ obstacle }) => obstacle,
  },
  {
    name: "ApprovalOfOtherRun",
    verbs: ["Reuse"],
    description: "The job has a gate, or calls a Workflow that has one. An approval holds only in its own run.",
    matches: ({ hasGate, hadGate, neverRan }) =>
      (hasGate || hadGate) && !neverRan && "it has a gate, and an approval is never reused",
  },
  {
    name: "DecidesGate",
    verbs: ["Reuse"],
    description: "The job has changed, and its result decides whether a gate asks.",
    matches: ({ changed, gateReader }) =>
      changed &&
      gateReader &&
      `${changed} has changed, and job ${gateReader} decides from its result whether an approval is needed`,
  },
  {
    name: "Changed",
    verbs: ["Reuse"],
    description: "The job has changed, and you have not passed `--keep` for it.",
    matches: ({ outdated, isAccepted }) => !isAccepted && outdated,
  },
  {
    name: "ChangedBeforeApproval",
    verbs: ["Reuse"],
    description:
      "The job has a change that was accepted in an earlier run, a gate with `approvers` comes after it, and you have not passed `--keep` for it again.",
    matches({ id, changed, isAccepted }, { jobs }) {
      const gate = changed && !isAccepted && jobs.find((job) => job.hasApprovers && job.ancestors.includes(id));
      return gate && `${changed} has changed, and the approvers of job ${gate.id} rely on it`;
    },
  },
  {
    name: "SkippedBeforeGate",
    verbs: ["Reuse"],
    description: "The job has changed, was skipped, and has a gate or comes before one. That gate may now have to ask.",
    matches({ id, changed, outdated = `${changed} has changed`, neverRan }, { jobs }) {
      const gate = changed && neverRan && jobs.find((job) => job.hasGate && [job.id, ...job.ancestors].includes(id));
      return gate && `${outdated}, and job ${gate.id} may now need an approval`;
    },
  },
  {
    name: "UntrustedText",
    verbs: ["Reuse"],
    description: "The job may have read the text of a webhook's sender from an input that the new run replaces.",
    matches: ({ untrustedInput }) =>
      untrustedInput &&
      `its result can contain untrusted text from input ${untrustedInput}, which this run changes or removes`,
  },
  {
    name: "ApprovalOfOtherValues",
    verbs: ["Retry", "Skip"],
    description:
      "The job has a gate, and a later job is affected by an input that you change or by an output that you supply.",
    matches: (job, { jobs }) =>
      !hasWork(job.skipped) && guards(job, jobs, "usesNewValue") && "its approval holds only for the old values",
  },
  {
    name: "Dependent",
    verbs: ["Retry", "Skip", "Reuse"],
    description:
      "The job depends on a job that gets a new result. A Skip keeps the jobs without a condition that you have skipped before, unless they depend on the selected job.",
    matches({ needs, ancestors, skipped, staysSkipped }, { jobs, reopens }) {
      if (hasWork(skipped) || !ancestors.some(reopens)) return false;
      // Otherwise, the Skips of two jobs after the same gate would reverse each other.
      if (staysSkipped && !jobs.some((job) => hasWork(job.skipped) && ancestors.includes(job.id))) return false;

      const need = jobs.find((job) => needs.includes(job.id) && [job.id, ...job.ancestors].some(reopens));
      return `it needs job ${need?.id}, which runs`;
    },
  },
  {
    name: "Unfinished",
    verbs: ["Retry", "Reuse"],
    description:
      "The job has failed, was stopped or never ran, or a Retry selects it or changes one of its inputs. In a matrix, only such instances and the new instances run.",
    // The rule above gives the later jobs a better reason.
    matches: ({ ancestors }, { jobs }) =>
      !jobs.some((job) => hasWork(job.requested) && ancestors.includes(job.id)) && "it has no result that can be kept",
    work: "requested",
  },
  {
    name: "Cleanup",
    verbs: ["Retry", "Reuse"],
    description:
      "The job is a cleanup job, and any other job runs. A successful job with `undoes` runs only as a dependent.",
    matches: ({ isCleanup }, planning) => isCleanup && reopensAnyJob(planning) && "it is a cleanup job",
  },
  {
    name: "NoLongerExcluded",
    verbs: ["Retry", "Reuse"],
    description: "The job's condition has skipped it, and is true now.",
    matches: ({ isNoLongerExcluded }, planning) =>
      isNoLongerExcluded && reopensAnyJob(planning) && "its condition is now true",
  },
  {
    name: "NoSource",
    verbs: ["Retry"],
    description: "The Git source was not fetched or compared, and the job does that, or needs the files or the commit.",
    matches: ({ lacksSource, isComparison }, planning) =>
      (lacksSource || isComparison) && reopensAnyJob(planning) && "the run has no source yet",
  },
  {
    name: "ApprovalWithoutCommit",
    verbs: ["Retry"],
    description: "The job has a gate that asked while the run had no commit, and a later job needs the Git source.",
    matches: (job, planning) =>
      guards(job, planning.jobs, "lacksSource") && reopensAnyJob(planning) && "its approval named no commit",
  },
  {
    name: "UndoneInOtherRun",
    verbs: ["Reuse"],
    description: "A cleanup job has undone the job's work, and that cleanup job is not kept.",
    // The new run would otherwise forget that the work is undone.
    matches({ undoneBy = [] }, { reopens }) {
      const cleanup = undoneBy.find(({ id, stillUndoes }) => reopens(id) || !stillUndoes);
      return cleanup && `job ${cleanup.id} has undone it`;
    },
  },
  {
    name: "Undone",
    verbs: ["Retry", "Skip", "Reuse"],
    description: "A cleanup job has undone the job's work, and that work is needed again.",
    matches({ id }, planning) {
      // A Retry whose selector matches no unfinished job is rejected, and must not repeat other work instead.
      if (planning.verb === "Retry" && !reopensAnyJob(planning)) return false;

      // A user who skips the cleanup job decides that it has nothing to undo.
      const cleanup = planning.jobs
        .filter((job) => job.undoes?.includes(id) && !job.isWhollySkipped)
        .find((job) => neededAgain(job, planning).includes(id));
      return cleanup && `job ${cleanup.id} has undone it`;
    },
  },
  {
    name: "CallIsNeeded",
    verbs: ["Reuse"],
    description:
      "The job calls a Workflow, and a job that runs can get that Workflow's artifacts with `actions/download-artifact`.",
    // That action searches only the calls of its own run.
    matches({ downloadedBy = [] }, { reopens }) {
      const consumer = downloadedBy.find(reopens);
      return consumer && `job ${consumer} can download the artifacts of the Workflow that it calls`;
    },
  },
  {
    name: "StoppedApproval",
    verbs: ["Retry"],
    description:
      "The job was stopped before a gate with `approvers` had an answer, and a job after that gate runs. A Stop therefore never replaces a rejection.",
    matches: (job, planning) =>
      isStoppedBefore(job, planning, (gate) => gate.hasApprovers === true && hasReopenedDependent(gate, planning)) &&
      "a gate with approvers has no answer",
    work: "stopped",
  },
  {
    name: "BypassedGate",
    verbs: ["Retry", "Skip"],
    description:
      "The job was stopped before a gate had an answer, and a job would now run that a rejection would hold back, as with `!failure()`.",
    matches: (job, planning) =>
      isStoppedBefore(job, planning, (gate) => isBypassed(gate, planning)) && "a later job would bypass a gate",
    work: "stopped",
  },
];
