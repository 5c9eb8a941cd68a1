import type { Trigger } from "#api/kinds/workflow-run.ts";

/** The number, event, commit and actor of a run of a GitHub workflow. */
export function TriggerFacts({ trigger: { runNumber, event, ref, commit, actor } }: { readonly trigger: Trigger }) {
  return (
    <>
      {runNumber !== undefined && `#${runNumber} `}
      {event}
      {ref !== undefined && ` on ${ref.replace(/^refs\/(heads\/|tags\/)?/, "")}`}
      {" at "}
      {commit === undefined ? "the latest commit" : <code title={commit}>{commit.slice(0, 7)}</code>}
      {actor !== undefined && ` by ${actor}`}
    </>
  );
}
