/** Words for the state of a Function, which `krt` and the console share. */
import { scalingOf } from "#api/functions/replicas.ts";
import type { FunctionResource, FunctionRevision } from "#api/kinds/function.ts";
import type { Run } from "#api/kinds/run.ts";
import { labels } from "#api/labels.ts";

export type RevisionState = "Serving" | "Progressing" | "Failed" | "Superseded" | "Abandoned";

export function revisionState(
  { status }: FunctionResource,
  { number, deployed, failure }: FunctionRevision,
): RevisionState {
  if (number === status?.deployedRevision) return "Serving";
  if (number === status?.revision) return status.phase === "Failed" ? "Failed" : "Progressing";
  if (deployed) return "Superseded";
  return failure === undefined ? "Abandoned" : "Failed";
}

/** Formats the number of a revision, with its previous number if a rollback renumbered it. */
export const revisionNumber = ({ number, previousNumber }: FunctionRevision): string =>
  previousNumber === undefined ? String(number) : `${number} (was ${previousNumber})`;

/** Returns the number of the revision that a replica runs, if that revision is still kept. */
export const revisionOf = ({ status }: FunctionResource, { metadata }: Run): number | undefined =>
  status?.revisions?.find(({ hash }) => hash === metadata.labels?.[labels.functionRevision])?.number;

/** Describes the range for autoscaling, if the Function has one. */
export function scalingRange({ spec }: FunctionResource): string | undefined {
  const { minReplicas, maxReplicas } = scalingOf(spec);
  return spec.autoscaling && `scales from ${minReplicas} to ${maxReplicas} replicas`;
}
