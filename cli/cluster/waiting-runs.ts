import { keyOf, objectKey } from "#api/meta.ts";
import { workflowRuns } from "#api/resources.ts";
import { listAll } from "#kube/client.ts";
import type { Client, ListOptions } from "#kube/resource.ts";
import { displayRunPhases } from "#sdk/workflows/display-phase.ts";
import type { ListedTable } from "./list-table.ts";

/**
 * Replaces `Running` in the rows of the WorkflowRuns that only wait. The server's cells do not show whether a job is
 * executing, so this function reads the unfinished runs.
 */
export async function withDisplayPhases(
  { headers, rows }: ListedTable,
  { namespace, labelSelector }: Pick<ListOptions, "namespace" | "labelSelector">,
  client: Client,
): Promise<ListedTable> {
  const column = headers.indexOf("PHASE");
  if (!rows.some((cells) => cells[column] === "Running")) return { headers, rows };

  const selection = { namespace, labelSelector, fieldSelector: "status.completionTime=", limit: 500 };
  const { items: running } = await listAll(client.of(workflowRuns), selection);
  const phaseOf = displayRunPhases(running);
  const phases = new Map(running.map((run) => [keyOf(run), phaseOf(run)]));

  // A list of all namespaces starts with the namespace, and any other list starts with the name.
  const keyIn = ([first, second]: readonly string[]) =>
    namespace === undefined ? `${first}/${second}` : objectKey(namespace, first);
  const withPhase = (cells: readonly string[]) =>
    cells[column] === "Running" ? cells.with(column, phases.get(keyIn(cells)) ?? "Running") : cells;
  return { headers, rows: rows.map(withPhase) };
}
