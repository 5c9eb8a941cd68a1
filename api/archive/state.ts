/** How a WorkflowRun in the cluster shows whether it has been archived. */
import type { WorkflowRun } from "../kinds/workflow-run.ts";
import type { KubeObject } from "../meta.ts";
import { hasEnded } from "../workflows/phases.ts";

/** Kept on a finished top-level WorkflowRun until it has been archived. */
export const archiveFinalizer = "kruntimes.io/archive";

export const archivedAnnotation = "kruntimes.io/archived";

/**
 * The annotation's value. It does not apply to a later attempt, or to a run that was created from a copy of the
 * manifest.
 */
export const archivedMark = ({ metadata, status }: WorkflowRun): string => `${metadata.uid}/${status?.attempt ?? 1}`;

export const isArchived = (run: WorkflowRun): boolean =>
  hasEnded(run.status?.phase) && run.metadata.annotations?.[archivedAnnotation] === archivedMark(run);

export const hasArchiveFinalizer = ({ metadata }: KubeObject): boolean =>
  metadata.finalizers?.includes(archiveFinalizer) ?? false;
