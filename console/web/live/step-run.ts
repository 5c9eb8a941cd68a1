import type { Run } from "#api/kinds/run.ts";
import { pathTo } from "../browser/api.ts";
import { useFetched } from "./fetched.ts";
import { useObjects } from "./objects.ts";

/**
 * Follows the Run of a step, or reads it from the archive. It has the details for which a WorkflowRun's status is too
 * small.
 */
export function useStepRun(namespace: string, name: string | undefined, isArchived: boolean): Run | undefined {
  const { objects, synced } = useObjects<Run>(name && !isArchived ? { resource: "runs", namespace, name } : undefined);
  const [live] = objects.values();
  const path = pathTo("archive", "runs", namespace, name ?? "");
  // After a Retry from the archive, the Runs of the kept jobs are only in the archive.
  const archived = useFetched<Run[]>(name && (isArchived || (synced && live === undefined)) ? [path] : []);
  return live ?? archived.get(path)?.value?.[0];
}
