import { runs } from "#api/resources.ts";
import { unfinishedRuns } from "#api/runs.ts";
import type { ClientContext } from "#sdk/context.ts";
import { sessionInfoOf } from "#sdk/sessions/info.ts";
import { tableLines } from "../output/table.ts";

export interface ListFlags {
  readonly selector?: string;
  readonly showLabels?: true;
}

/** Returns the table of the sessions that have not ended. */
export async function listSessions(
  { client, namespace }: ClientContext,
  { selector, showLabels }: ListFlags,
): Promise<readonly string[]> {
  const { items } = await client.of(runs).list({ namespace, fieldSelector: unfinishedRuns, labelSelector: selector });
  const rows = items
    .filter(({ spec }) => spec.mode?.session !== undefined)
    .map((run) => {
      const { name, phase, runtime, labels, expirationTime = "" } = sessionInfoOf(run);
      const pairs = Object.entries(labels).map(([key, value]) => `${key}=${value}`);
      const times = [run.metadata.creationTimestamp ?? "", expirationTime.replace(/\.\d+/, "")];
      return [name, phase, runtime, run.status?.assignedPod ?? "", ...times, ...(showLabels ? [pairs.join(",")] : [])];
    });
  return tableLines(["NAME", "PHASE", "RUNTIME", "POD", "CREATED", "EXPIRES", ...(showLabels ? ["LABELS"] : [])], rows);
}
