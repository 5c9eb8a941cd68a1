import { propertiesOf } from "#util/json.ts";
import { listed, membersOf } from "#workflows/compile/written-values.ts";

/** Returns these jobs and all jobs that they need. The jobs may not have been validated. */
export function selectJobs(jobs: unknown, ids: readonly string[] | undefined): Record<string, unknown> {
  const all = new Map(membersOf(jobs));
  const selected = new Set(ids ?? all.keys());
  for (const id of selected) for (const need of listed(propertiesOf(all.get(id)).needs)) selected.add(need);
  return Object.fromEntries([...all].filter(([id]) => selected.has(id)));
}
