import type { KubeObject } from "#api/meta.ts";
import { workflowRuns } from "#api/resources.ts";
import { unfinishedRuns } from "#api/runs/spec.ts";
import { listAll } from "#kube/client.ts";
import { printable } from "#sdk/text.ts";
import { type ClusterContext, inCluster } from "../cluster/context.ts";
import { namespaceProblem } from "../cluster/errors.ts";
import { byAge, listTable } from "../cluster/list-table.ts";
import { withDisplayPhases } from "../cluster/waiting-runs.ts";
import { type ExitCode, exitCodes } from "../exit-codes.ts";
import { type Format, parseFormat, show } from "../output/format.ts";
import { writeAs } from "../output/human-readable.ts";
import { fittedTableLines } from "../output/table.ts";
import { hidesEnded, isFiltered, isInvisible, type Selection, selectionsOf } from "./filters.ts";
import { kinds, requireKind } from "./kinds.ts";
import type { CliKind, RunVerb, VerbFlags } from "./types.ts";

/** Objects per page. This keeps both the number of round trips and the time per request low. */
const pageSize = 1000;

export interface Found {
  readonly kind: CliKind;
  readonly object: KubeObject;
}

export const list: RunVerb = async ({ words: [word], flags, parent }, env) => {
  const kind = parent ?? (word === undefined ? kinds.runs : requireKind(word));
  const format = parseFormat(flags.output);
  const selections = await selectionsOf(kind, flags);
  return inCluster(flags, env, (cluster) => showList(kind, selections, format, flags, cluster));
};

/** Lists the objects of a kind, or reports that there are none. */
export async function showList(
  kind: CliKind,
  selections: readonly Selection[],
  format: Format,
  flags: VerbFlags,
  cluster: ClusterContext,
): Promise<ExitCode> {
  if (flags.watch) return (await import("./watch.ts")).watch(selections, format, flags, cluster);

  const { client, env } = cluster;
  const namespace = flags.allNamespaces ? undefined : cluster.namespace;
  // Scripts, and users who ask for `-o wide`, get every column.
  const width = env.out.isTerminal && format.as === "table" && !format.wide ? env.out.columns() : undefined;
  const [only] = selections.length === 1 ? selections : [];
  let text: string | undefined;
  if (format.as === "table" && only?.tests.length === 0 && kind.columns === undefined) {
    // The server computes the cells, so only a fraction of each object is transferred.
    const stored = await listTable(client.transport, kind.resource, { ...only, namespace, wide: format.wide });
    const table =
      kind.resource === workflowRuns ? await withDisplayPhases(stored, { ...only, namespace }, client) : stored;
    const rows = table.rows.map((cells) => cells.map(printable));
    if (rows.length > 0) text = `${fittedTableLines(table.headers, rows, width).join("\n")}\n`;
  } else {
    const current = selections.map((selection) =>
      hidesEnded(selection.kind, flags)
        ? { ...selection, fieldSelector: [selection.fieldSelector, unfinishedRuns].filter(Boolean).join(",") }
        : selection,
    );
    const found = await readSelections(current, namespace, cluster);
    if (format.as === "table")
      found.sort((a, b) => byAge(a.object.metadata.creationTimestamp, b.object.metadata.creationTimestamp));

    const order = selections.map((selection) => selection.kind);
    if (found.length > 0) text = await showFound(order, found, { format, list: true, width }, flags, cluster);
  }

  const problem = text === undefined && namespace !== undefined ? await namespaceProblem(cluster) : undefined;
  if (problem !== undefined) throw problem;
  // A kind with its own columns prints their headers even without rows, because scripts skip the first line.
  if (text === undefined && format.as === "table" && kind.columns === undefined) {
    const where = namespace === undefined ? "in the cluster" : `in namespace ${namespace}`;
    env.err.write(`No ${isFiltered(flags) ? "matching " : ""}${kind.titles} found ${where}.\n`);
  } else writeAs(format.as, env.out, text ?? (await showFound([kind], [], { format, list: true }, flags, cluster)));
  return exitCodes.succeeded;
}

/** Reads the selected objects. If there are several selections, permission for one of them is enough. */
export async function readSelections(
  selections: readonly Selection[],
  namespace: string | undefined,
  { client }: Pick<ClusterContext, "client">,
): Promise<Found[]> {
  const results = await Promise.allSettled(
    selections.map(async ({ kind, tests, ...selectors }) => {
      const { items } = await listAll(client.of(kind.resource), { ...selectors, namespace, limit: pageSize });
      return items.filter((object) => tests.every((test) => test(object))).map((object) => ({ kind, object }));
    }),
  );
  const errors = results.flatMap((result): unknown[] => (result.status === "rejected" ? [result.reason] : []));
  const fatal = errors.length === results.length ? errors.at(-1) : errors.find((error) => !isInvisible(error));
  if (fatal !== undefined) throw fatal;
  return results.flatMap((result) => (result.status === "fulfilled" ? result.value : []));
}

/** Formats objects. Each kind has a separate table, and the data formats print one List. */
export async function showFound(
  order: readonly CliKind[],
  found: readonly Found[],
  options: { readonly format: Format; readonly list: boolean; readonly width?: number | undefined },
  flags: VerbFlags,
  { clock }: ClusterContext,
): Promise<string> {
  const { as } = options.format;
  const isData = as !== "table" && as !== "name";
  const texts: string[] = [];
  for (const kind of isData ? order.slice(0, 1) : order) {
    const objects = found.filter((one) => isData || one.kind === kind).map(({ object }) => object);
    if (objects.length === 0 && found.length > 0) continue;

    const columns = as === "table" ? (await kind.columns?.())?.columns(flags) : undefined;
    const { allNamespaces = false } = flags;
    texts.push(await show(objects, { ...options, resource: kind.resource, now: clock.now(), allNamespaces, columns }));
  }

  return texts.join(as === "table" ? "\n" : "");
}
