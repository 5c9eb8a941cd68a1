import type { Run } from "#api/kinds/run.ts";
import { labels } from "#api/labels.ts";
import { isTerminal } from "#api/runs/spec.ts";
import { apiRequest, pathTo } from "../browser/api.ts";
import { type ConfirmedAction, ConfirmedActions } from "./confirmed-actions.tsx";

/** A button that cancels a Run after a confirmation. */
export function CancelRun({ run }: { readonly run: Run }) {
  const { metadata, spec, status } = run;
  const { namespace = "", name } = metadata;
  const owner = metadata.labels?.[labels.workflowRun];
  const consequence = owner === undefined ? "" : ` This Run is a step of ${owner}, so that step does not succeed.`;
  const cancel: ConfirmedAction = {
    label: "Cancel Run",
    description: `${describeLoss(run)}${consequence}`,
    isDestructive: true,
    asksForReason: true,
    perform: (message) => apiRequest("POST", pathTo("cancel", namespace, name), { message }),
  };
  const isActive = !isTerminal(status?.phase);
  const isCancelling = spec.termination?.mode === "Immediate";
  return (
    <ConfirmedActions actions={isActive && !isCancelling ? [cancel] : []} subject={name}>
      {isActive && isCancelling && <span class="dim">Cancelling…</span>}
    </ConfirmedActions>
  );
}

function describeLoss({ spec, status }: Run): string {
  if (spec.mode?.session === undefined) return "The Run's programs are stopped, and the Run is not retried.";

  const end = "The session ends, and cannot be resumed.";
  if (spec.workspace !== undefined) return `${end} Its programs are stopped. Its workspace keeps the files.`;
  if (status?.snapshot !== undefined)
    return `${end} Its saved files are deleted. To keep them, resume the session and take a snapshot first.`;
  return `${end} Its programs are stopped, and its files are deleted, except for its artifacts. To keep the files, take a snapshot first.`;
}
