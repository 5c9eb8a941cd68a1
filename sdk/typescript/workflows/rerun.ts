import type { WorkflowActionSpec } from "#api/kinds/workflow-action.ts";

/**
 * Returns the parameters of a Retry that reruns a job and the jobs that depend on it, even if the job succeeded.
 *
 * @param job a key of `status.jobs`: a job such as `test`, or a matrix instance such as `test.2`. Omit it to rerun all
 * jobs.
 * @param onlyIfFailed keeps the job, or the instances of its matrix, that succeeded
 */
export function rerunParameters(job?: string, onlyIfFailed = false): NonNullable<WorkflowActionSpec["retry"]> {
  if (job !== undefined && onlyIfFailed) return { nodeFieldSelector: jobSelector(job) };
  return { nodeFieldSelector: job === undefined ? "type=Job" : jobSelector(job), restartSuccessful: true };
}

/** Returns the node field selector for a key of `status.jobs`. */
export function jobSelector(job: string): string {
  // A job ID cannot contain a dot. The field `job` also matches every instance of a matrix.
  const field = job.includes(".") ? "name" : "job";
  return `${field}=${job.replace(/[\\,=]/g, "\\$&")}`;
}
