/** Recognizes objects that Velero recreated from a backup. */
import { labels } from "../labels.ts";
import type { KubeObject } from "../meta.ts";
import { batches, type OwnResource, persistentWorkspaces, runs, workflowActions, workflowRuns } from "../resources.ts";

/**
 * A restore drops the status and the UID. Finished work would therefore run again, and a workspace would replace the
 * files of the original on a shared volume.
 */
export const unrestorableResources: readonly OwnResource<KubeObject>[] = [
  runs,
  batches,
  workflowRuns,
  workflowActions,
  persistentWorkspaces,
];

export const isRestored = ({ metadata }: KubeObject): boolean => metadata.labels?.[labels.restoreName] !== undefined;

/**
 * Whether the scheduler and the controllers must ignore an object of an unrestorable kind. Admission rejects such
 * objects, but a restore of a whole cluster creates them before the webhook. Velero can also label live objects, so
 * only an object that still has the default status is ignored.
 */
export const isIgnoredAfterRestore = (object: KubeObject & { readonly status?: object }): boolean =>
  isRestored(object) &&
  object.metadata.deletionTimestamp === undefined &&
  Object.entries(object.status ?? {}).every(
    ([key, value]) => key === "observedGeneration" || (key === "phase" && value === "Pending"),
  );
