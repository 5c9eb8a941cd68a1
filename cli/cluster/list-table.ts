import type { KubeObject } from "#api/meta.ts";
import { type ListOptions, pathOf, type ResourceType } from "#kube/resource.ts";
import { isGone, type Transport } from "#kube/transport.ts";
import { retryAtOnce } from "#util/retry.ts";
import { withTrialMark } from "../output/trial-mark.ts";

/** One page of a list in table format. The server computes the cells, so the full objects are not transferred. */
interface TablePage {
  readonly metadata: { readonly continue?: string };
  readonly columnDefinitions: readonly { readonly name: string; readonly priority: number }[] | null;
  readonly rows: readonly {
    readonly cells: readonly unknown[];
    readonly object?: Pick<KubeObject, "metadata">;
  }[];
}

export interface ListedTable {
  readonly headers: readonly string[];
  readonly rows: readonly (readonly string[])[];
}

export interface TableOptions extends Pick<ListOptions, "namespace" | "labelSelector" | "fieldSelector"> {
  /** Whether to include the columns that `-o wide` adds. */
  readonly wide: boolean;
}

/**
 * Sorts the newest row last, next to the prompt. Creation timestamps have a fixed format, so they compare as strings.
 */
export const byAge = (a = "", b = ""): number => Number(a > b) - Number(a < b);

const accept = "application/json;as=Table;v=v1;g=meta.k8s.io";

/** Rows per page. This keeps both the number of round trips and the time per request low. */
const pageSize = 2500;

/**
 * Lists objects as the table that kubectl shows. Adds a namespace column when listing all namespaces. Restarts if the
 * list's snapshot expires between pages, and throws on the third expiry.
 */
export async function listTable(
  transport: Transport,
  resource: ResourceType<KubeObject>,
  options: TableOptions,
): Promise<ListedTable> {
  return await retryAtOnce(3, isGone, () => readPages(transport, resource, options));
}

async function readPages(
  transport: Transport,
  resource: ResourceType<KubeObject>,
  { namespace, labelSelector, fieldSelector, wide }: TableOptions,
): Promise<ListedTable> {
  const rows: { created: string; cells: string[] }[] = [];
  let columns: number[] = [];
  let headers: string[] = [];
  for (let token: string | undefined; ; ) {
    const page: TablePage = await transport.request({
      method: "GET",
      path: pathOf(resource, { namespace }),
      query: {
        labelSelector,
        fieldSelector,
        limit: String(pageSize),
        continue: token,
        includeObject: "Metadata",
      },
      accept,
    });
    if (token === undefined) {
      const definitions = page.columnDefinitions ?? [];
      columns = [...definitions.keys()].filter((at) => wide || definitions[at]?.priority === 0);
      headers = columns.map((at) => definitions[at]?.name.toUpperCase() ?? "");
    }

    for (const { cells, object } of page.rows) {
      const visibleCells = columns
        .map((at) => cells[at])
        .map((cell, index) => withTrialMark(String(cell ?? ""), headers[index], object));
      const { creationTimestamp: created = "", namespace: rowNamespace = "" } = object?.metadata ?? {};
      rows.push({ created, cells: namespace === undefined ? [rowNamespace, ...visibleCells] : visibleCells });
    }

    token = page.metadata.continue || undefined;
    if (token !== undefined) continue;

    const sorted = rows.sort((a, b) => byAge(a.created, b.created)).map(({ cells }) => cells);
    return { headers: namespace === undefined ? ["NAMESPACE", ...headers] : headers, rows: sorted };
  }
}
