import type { WorkflowAction } from "#api/kinds/workflow-action.ts";
import { annotations, labels } from "#api/labels.ts";
import type { ObjectMeta } from "#api/meta.ts";
import { labelValue } from "#api/names.ts";
import { creatorOf } from "#api/workflows/action-creator.ts";
import { jsonEqual } from "#util/json.ts";

/**
 * Returns the patch that records the last action and its actor on a WorkflowRun, or undefined if they are already
 * recorded. Both values are replaced together, so an action without an actor removes the previous actor. The values are
 * informational, because the creator of an action can set any actor. Use the cluster's audit log for a trusted record.
 */
export function stamp(target: { readonly metadata: ObjectMeta }, action: WorkflowAction): object | undefined {
  // kubectl sets no creator, but admission records its user.
  const creator = creatorOf(action) ?? action.spec.requester?.username;
  const wanted = {
    labels: { [labels.action]: action.spec.action, [labels.actor]: creator === undefined ? null : labelValue(creator) },
    annotations: { [annotations.actor]: creator ?? null },
  };
  const current = {
    labels: {
      [labels.action]: target.metadata.labels?.[labels.action] ?? null,
      [labels.actor]: target.metadata.labels?.[labels.actor] ?? null,
    },
    annotations: { [annotations.actor]: target.metadata.annotations?.[annotations.actor] ?? null },
  };
  return jsonEqual(wanted, current) ? undefined : { metadata: { uid: target.metadata.uid, ...wanted } };
}
