import { clip } from "#util/text.ts";
import type { WorkflowAction } from "../kinds/workflow-action.ts";
import { annotations, labels } from "../labels.ts";

/** Returns the user that a WorkflowAction names as its creator. Clients set the value, so it is only informational. */
export const creatorOf = ({ metadata }: WorkflowAction): string | undefined =>
  metadata.annotations?.[annotations.creator] ?? metadata.labels?.[labels.creator];

/** Returns the name to show for the creator of a WorkflowAction. A name that admission did not verify is marked. */
export function describeCreator(action: WorkflowAction): string | undefined {
  const claimed = creatorOf(action);
  return action.spec.requester?.username ?? (claimed ? `${clip(claimed, 256)} (unverified)` : undefined);
}
