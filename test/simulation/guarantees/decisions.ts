/** Guarantee 6: work that was rejected, stopped or replaced never restarts automatically, at any depth of calls. */
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { runs, workflowRuns } from "#api/resources.ts";
import { hasEnded } from "#api/workflows/phases.ts";
import type { SimulatedCluster } from "../cluster.ts";
import type { Rule } from "../rules/rule.ts";
import { allStepsOf, appliedBy, attemptOf, type JobView, jobsOf, onRunUpdate, selects } from "./views.ts";

export function decisionRules(cluster: SimulatedCluster): Rule {
  /**
   * Why each run was ended by a user or by its concurrency group, by UID. A caller's timeout is not such a decision.
   */
  const stopped = new Map<string, string>();

  /** Returns the decision that has ended work in the current attempt of a job. */
  function decisionIn(job: JobView): string | undefined {
    if (job.status.reason === "Superseded") return `${job.subject} was replaced`;
    for (const { subject, status } of allStepsOf(cluster, job)) {
      if (status.reason === "GateStopped") return `${subject} was rejected`;
      const isCancelled = cluster.lastVersion(runs, status.runName ?? "")?.status?.phase === "Cancelled";
      if (isCancelled && cluster.cancelledByUser.has(status.runName ?? "") && job.status.reason !== "Timeout")
        return `${subject} was cancelled`;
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

  function noteStop(workflowRun: WorkflowRun, old: WorkflowRun): void {
    const { metadata, status } = workflowRun;
    if (status?.shutdown === undefined || old.status?.shutdown !== undefined) return;
    const isRequested = appliedBy(cluster, workflowRun, old).some(
      ({ action, stop }) => action === status.shutdown && !stop?.nodeFieldSelector,
    );
    if (isRequested || /superseded by /.test(status.message ?? ""))
      stopped.set(metadata.uid, `${metadata.name} was stopped`);
  }

  return {
    change: onRunUpdate((workflowRun, old) => {
      if (attemptOf(workflowRun) > attemptOf(old)) return void stopped.delete(workflowRun.metadata.uid);
      noteStop(workflowRun, old);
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
    }),
  };
}
