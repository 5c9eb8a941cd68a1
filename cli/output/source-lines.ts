import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { printable, size } from "#sdk/text.ts";

/** The algorithm and 12 digits, which are enough to compare two runs. */
const shortDigestLength = 19;

/** Describes the source of a run's Workflow, and the sources of the Workflows that it calls. */
export const sourceLines = (run: WorkflowRun): string[] => [...gitLines(run), ...folderLines(run)];

function gitLines({ status }: WorkflowRun): string[] {
  return (status?.gitSources ?? []).map(({ git: { repoURL, commitSHA, directory }, commit }) => {
    const label = commit === status?.commit ? "Source" : "Source of a called Workflow or an earlier attempt";
    const part = directory === undefined ? "" : `, directory ${directory}`;
    return printable(`${label}: ${repoURL} (${commitSHA}${part}) at commit ${commit}`);
  });
}

function folderLines({ spec, status }: WorkflowRun): string[] {
  return (status?.sources ?? []).map(({ workflow, artifact }) => {
    const label = workflow === spec.workflowRef?.name ? "Source" : `Source of Workflow ${workflow}`;
    return printable(
      `${label}: uploaded folder ${artifact.digest.slice(0, shortDigestLength)} (${size(artifact.sizeBytes)})`,
    );
  });
}
