import type { ArtifactRef } from "#api/kinds/artifact-ref.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import type { WorkflowSource } from "#api/kinds/workflow-source.ts";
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
  return (status?.sources ?? []).map(({ workflow, artifact, commit }) => {
    const label = workflow === spec.workflowRef?.name ? "Source" : `Source of Workflow ${workflow}`;
    return printable(`${label}: ${folderText(artifact, commit)}`);
  });
}

function folderText({ digest, sizeBytes }: ArtifactRef, commit: string | undefined): string {
  const origin = commit === undefined ? "" : ` from commit ${commit.replace(/-dirty$/, ", with uncommitted changes")}`;
  return `uploaded folder ${digest.slice(0, shortDigestLength)} (${size(sizeBytes)})${origin}`;
}

export function workflowSourceText({ git, artifact, commit }: WorkflowSource = {}): string | undefined {
  if (git === undefined) return artifact && printable(folderText(artifact, commit));

  const part = git.directory === undefined ? "" : `, directory ${git.directory}`;
  return printable(`${git.repoURL} (${git.commitSHA ?? "HEAD"}${part})`);
}
