import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { annotations } from "#api/labels.ts";

/**
 * Whether a run has been recreated from the archive and still waits for its status, which a create request cannot set.
 * Starting such a run would repeat the jobs that have succeeded.
 */
export const isPlaceholder = (run: WorkflowRun | undefined): boolean =>
  run?.metadata.annotations?.[annotations.restoredFrom] !== undefined && (run.status?.phase ?? "Pending") === "Pending";

/**
 * Returns the UID that expressions see. It is the same in all attempts, because kept jobs may have used it to name
 * things.
 */
export const originalUidOf = ({ metadata, status }: WorkflowRun): string =>
  status?.restoredFrom?.originalUid ?? metadata.uid;
