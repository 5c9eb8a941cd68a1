import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import type { JobFailure } from "#console/job-results.ts";
import { useJobResults } from "../live/job-results.ts";
import { runOutcome } from "../model/phases.ts";
import { jobLabel } from "../model/run-grid.ts";

/** Names the first job that failed in a failed run, with its error. */
export function FailureLine({ run }: { readonly run: WorkflowRun }) {
  const results = useJobResults([run]).get(run.metadata.uid);
  const text = results && failureText(run, results.failures);
  if (text === undefined) return null;
  return (
    <span class="failure-line" title={text}>
      {text}
    </span>
  );
}

function failureText({ status }: WorkflowRun, failures: readonly JobFailure[]): string | undefined {
  const [first] = failures;
  // A run can fail without a job, for example if its Workflow is invalid.
  if (first === undefined) return runOutcome(status) === "Failed" ? status?.message : undefined;

  const others = new Set(failures.map(({ job }) => job)).size - 1;
  // The count comes first, because a long error is cut off. The other jobs may have different errors.
  return `${others > 0 ? `First of ${others + 1}: ` : ""}${jobLabel(first.job, first.matrix)}: ${first.message}`;
}
