import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { printable, size } from "#sdk/text.ts";

/** The algorithm and 12 digits, which are enough to compare two runs. */
const shortDigestLength = 19;

/** Describes the source of a run's Workflow, and the sources of the Workflows that it calls. */
export function sourceLines({ spec, status }: WorkflowRun): string[] {
  return (status?.sources ?? []).map(({ workflow, artifact }) => {
    const label = workflow === spec.workflowRef?.name ? "Source" : `Source of Workflow ${workflow}`;
    return printable(
      `${label}: uploaded folder ${artifact.digest.slice(0, shortDigestLength)} (${size(artifact.sizeBytes)})`,
    );
  });
}
