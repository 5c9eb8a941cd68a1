import type { Run } from "#api/kinds/run.ts";
import { labels } from "#api/labels.ts";
import { isTerminal } from "#api/runs/spec.ts";
import { apiRequest, pathTo } from "../browser/api.ts";
import { type ConfirmedAction, ConfirmedActions } from "./confirmed-actions.tsx";

/** A button that cancels a Run after a confirmation. */
export function CancelRun({ run: { metadata, spec, status } }: { readonly run: Run }) {
  const { namespace = "", name } = metadata;
  const owner = metadata.labels?.[labels.workflowRun];
  const consequence = owner === undefined ? "" : ` This Run is a step of ${owner}, so that step does not succeed.`;
  const cancel: ConfirmedAction = {
    label: "Cancel Run",
    description: `The Run's programs are stopped, and the Run is not retried.${consequence}`,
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
