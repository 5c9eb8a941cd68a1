import type { WorkflowAction } from "./kinds/workflow-action.ts";
import { annotations, labels } from "./labels.ts";

/** Returns the user that a WorkflowAction names as its creator. Clients set the value, so it is only informational. */
export const creatorOf = ({ metadata }: WorkflowAction): string | undefined =>
  metadata.annotations?.[annotations.creator] ?? metadata.labels?.[labels.creator];
