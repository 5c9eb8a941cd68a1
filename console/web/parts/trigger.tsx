import type { Trigger, WorkflowRun } from "#api/kinds/workflow-run.ts";
import { annotations, labels } from "#api/labels.ts";
import { At } from "./time.tsx";

/** The number, event, commit and actor of a run of a GitHub workflow. */
export function TriggerFacts({ trigger: { runNumber, event, ref, commit, actor } }: { readonly trigger: Trigger }) {
  return (
    <>
      {runNumber !== undefined && `#${runNumber} `}
      {event}
      {ref !== undefined && ` on ${ref.replace(/^refs\/(heads\/|tags\/)?/, "")}`}
      {" at "}
      {commit === undefined ? "the latest commit" : <Commit id={commit} />}
      {actor !== undefined && ` by ${actor}`}
    </>
  );
}

export const Commit = ({ id }: { readonly id: string }) => <code title={id}>{id.slice(0, 7)}</code>;

/**
 * Who or what started a run. Anyone can set the labels, so the submitter that admission recorded always appears too.
 */
export function StartedBy({ run: { metadata, spec, status } }: { readonly run: WorkflowRun }) {
  const submitter = metadata.annotations?.[annotations.submitter];
  const origin = originOf(metadata.labels);
  // The start time beside this text is the time of the latest attempt, which someone else may have requested.
  const by = (status?.attempt ?? 1) > 1 ? ", originally by" : " by";
  const starter = origin && submitter ? `${origin} (${submitter})` : (origin ?? submitter);
  return (
    <>
      {starter !== undefined && `${by} ${starter}`}
      {spec.scheduledTime !== undefined && ", scheduled for "}
      <At time={spec.scheduledTime} withDate />
    </>
  );
}

function originOf(runLabels: Readonly<Record<string, string>> = {}): string | undefined {
  if (runLabels[labels.trigger] === "webhook") return "a webhook";
  if (runLabels[labels.backfill] !== undefined) return "a backfill";
  return runLabels[labels.schedule] === undefined ? undefined : "a schedule";
}
