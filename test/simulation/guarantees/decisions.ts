/** Guarantee 6: work that was rejected, stopped or replaced never restarts automatically, at any depth of calls. */
import type { JobSpec } from "#api/kinds/job.ts";
import type { Run } from "#api/kinds/run.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { runs, workflowRuns } from "#api/resources.ts";
import { hasEnded } from "#api/workflows/phases.ts";
import type { Change } from "#apiserver/index.ts";
import { resourceOf, type SimulatedCluster } from "../cluster.ts";
import type { Rule } from "../rules/rule.ts";
import { userCancellation } from "../workloads/runs.ts";
import { conditionValue } from "./conditions.ts";
import {
  allStepsOf,
  appliedBy,
  attemptOf,
  definitionOf,
  dependenciesOf,
  type JobView,
  jobsOf,
  jobsWithNewPhase,
  onRunUpdate,
  type StepView,
  selects,
  templatesOf,
} from "./views.ts";

export function decisionRules(cluster: SimulatedCluster): Rule {
  /**
   * Why each run was ended by a user or by its concurrency group, by UID. A caller's timeout is not such a decision.
   */
  const stopped = new Map<string, string>();

  /** The Runs that a user has cancelled, by name. A request for a Run that is already terminating changes nothing. */
  const cancelledFirst = new Set<string>();

  function noteCancellation({ type, resource, object, previous }: Change): void {
    if (type !== "MODIFIED" || resource !== resourceOf(runs)) return;

    const { metadata, spec } = object as unknown as Run;
    const wasTerminating = (previous as unknown as Run).spec.termination !== undefined;
    if (!wasTerminating && spec.termination?.message === userCancellation.message) cancelledFirst.add(metadata.name);
  }

  /** Returns the decision that has ended work in the current attempt of a job. */
  function decisionIn(job: JobView): string | undefined {
    if (job.status.reason === "Superseded") return `${job.subject} was replaced`;

    for (const { subject, status } of allStepsOf(cluster, job)) {
      if (status.reason === "GateStopped") return `${subject} was rejected`;

      const isCancelled = cluster.lastVersion(runs, status.runName ?? "")?.status?.phase === "Cancelled";
      if (isCancelled && cancelledFirst.has(status.runName ?? "")) return `${subject} was cancelled`;
    }

    const child = cluster.lastVersion(workflowRuns, job.status.workflowRunName ?? "");
    return child && (stopped.get(child.metadata.uid) ?? jobsOf(cluster, child).map(decisionIn).find(Boolean));
  }

  /** A rejection and the next attempt can be stored in one write, so the status may never show the rejected gate. */
  function rejectionIn(job: JobView, workflowRun: WorkflowRun, old: WorkflowRun): string | undefined {
    const [first] = appliedBy(cluster, workflowRun, old);
    const selector = first?.stop?.nodeFieldSelector;
    const gates = allStepsOf(cluster, job).filter(({ spec, status }) => spec.suspend && status.phase === "Suspended");
    return selector && gates.some((gate) => selects(selector, job, gate)) ? "its gate was rejected" : undefined;
  }

  /** A decision counts in every phase, even if the run or the job was already stopping for another reason. */
  function noteDecisions(workflowRun: WorkflowRun, old: WorkflowRun): void {
    const { metadata, status } = workflowRun;
    const isRequested = appliedBy(cluster, workflowRun, old).some(
      ({ action, stop }) => (action === "Stop" || action === "Terminate") && !stop?.nodeFieldSelector,
    );
    if (isRequested) stopped.set(metadata.uid, `${metadata.name} was stopped`);

    // A run that ends in the write that replaces it has already left its group.
    const members = status?.concurrency ?? [];
    const messages = [status?.reason === "Stopped" && status.message, ...members.map(({ message }) => message)];
    if (messages.some((message) => message && /^superseded by /.test(message)))
      stopped.set(metadata.uid, `${metadata.name} or one of its jobs was replaced`);
  }

  const hasGate = (job: JobSpec | undefined): boolean =>
    job !== undefined && /"suspend":/.test(JSON.stringify([job, templatesOf(cluster, job)]));

  /** Whether all gates among a job's own steps have opened, or were excluded by their conditions. */
  function hasPassedGates(workflowRun: WorkflowRun, id: string): boolean {
    const job = jobsOf(cluster, workflowRun).find(({ key }) => key === id);
    const gates = job ? allStepsOf(cluster, job).filter(({ spec }) => spec.suspend) : [];
    const hasPassed = ({ status }: StepView) => status.phase === "Succeeded" || status.reason === "ConditionNotMet";
    return gates.length > 0 && gates.every(hasPassed);
  }

  /** Checks a job that has just become ready. */
  function checkEarlierGates(workflowRun: WorkflowRun, { id, subject, spec, status }: JobView): void {
    const excludesBoth = [{ failure: true }, { cancelled: true }].every(
      (values) => conditionValue(spec.if, { ...values, success: false }) === false,
    );
    if (!excludesBoth) return;

    const { jobs } = definitionOf(cluster, workflowRun);
    const statusOf = (each: string) => workflowRun.status?.jobs?.[each];
    const isReplaced = (each: string) =>
      statusOf(each)?.phase === "Cancelled" && statusOf(each)?.reason === "Superseded";
    const unanswered = dependenciesOf(jobs, id).find((gate) => {
      const { phase, continued } = statusOf(gate) ?? {};
      const wasPrevented = phase === "Skipped" && !continued && dependenciesOf(jobs, gate).some(isReplaced);
      return ((phase === "Cancelled" && !hasPassedGates(workflowRun, gate)) || wasPrevented) && hasGate(jobs[gate]);
    });
    if (unanswered === undefined) return;

    const check = "a job that excludes failures and cancellations passes no unanswered gate";
    cluster.check(check, status.phase === "Skipped", subject, `${status.phase} after job ${unanswered}`);
  }

  const checkRestarts = onRunUpdate((workflowRun, old) => {
    if (attemptOf(workflowRun) > attemptOf(old)) return void stopped.delete(workflowRun.metadata.uid);

    noteDecisions(workflowRun, old);

    for (const job of jobsWithNewPhase(cluster, workflowRun, old)) {
      const wasWaiting = (old.status?.jobs?.[job.key]?.phase ?? "Waiting") === "Waiting";
      if (wasWaiting && job.key === job.id) checkEarlierGates(workflowRun, job);
    }

    for (const job of jobsOf(cluster, old)) {
      const next = workflowRun.status?.jobs?.[job.key];
      if (next === undefined || job.spec.retry === undefined || hasEnded(job.status.phase)) continue;

      const restarts = (next.attempt ?? 1) > attemptOf(job) && job.status.phase !== "Waiting";
      if (!restarts && !hasEnded(next.phase)) continue;

      const wasStopped = job.status.reason === "Stopped" || job.status.reason === "Terminated";
      const decision = wasStopped ? "it was stopped" : (decisionIn(job) ?? rejectionIn(job, workflowRun, old));
      if (decision)
        cluster.check("rejected, stopped or replaced work does not restart", !restarts, job.subject, decision);
    }
  });

  return {
    change(change) {
      noteCancellation(change);
      checkRestarts(change);
    },
  };
}
