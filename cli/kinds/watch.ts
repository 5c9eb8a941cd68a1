import stringWidth from "fast-string-width";
import type { Run } from "#api/kinds/run.ts";
import type { KubeObject } from "#api/meta.ts";
import { isTerminal } from "#api/runs/spec.ts";
import { createSummaryClient } from "#kube/client.ts";
import { watchSelection } from "#sdk/cluster/watch.ts";
import type { ClusterContext } from "../cluster/context.ts";
import { namespaceProblem } from "../cluster/errors.ts";
import { byAge } from "../cluster/list-table.ts";
import { type ExitCode, exitCodes } from "../exit-codes.ts";
import { type Format, show, tableCells } from "../output/format.ts";
import { writeAs } from "../output/human-readable.ts";
import { pad, tableLines } from "../output/table.ts";
import { hidesEnded, isFiltered, isInvisible, type Selection } from "./filters.ts";
import type { CliKind, VerbFlags } from "./types.ts";

/** Prints the selected objects, and then each object that changes, until the user interrupts. */
export async function watch(
  selections: readonly Selection[],
  format: Format,
  flags: VerbFlags,
  cluster: ClusterContext,
): Promise<ExitCode> {
  const { env } = cluster;
  const namespace = flags.allNamespaces ? undefined : cluster.namespace;
  const problem = namespace === undefined ? undefined : await namespaceProblem(cluster);
  if (problem !== undefined) throw problem;

  // A table does not need the jobs of a large run.
  const client = format.as === "table" ? createSummaryClient(cluster.client.transport) : cluster.client;
  const print = printer(format, flags, cluster);
  const abortController = new AbortController();
  const signal = AbortSignal.any([env.interrupted, abortController.signal]);
  let readable = selections.length;
  async function follow({ kind, tests, ...selectors }: Selection): Promise<void> {
    const isWanted = (object: KubeObject) => tests.every((test) => test(object));
    const changes = watchSelection(kind.resource, { ...selectors, namespace }, signal, { ...cluster, client });
    for await (const { type, objects } of changes) {
      const hides = type === "listed" && hidesEnded(kind, flags);
      const visibleObjects = objects.filter(
        (object) => isWanted(object) && !(hides && isTerminal((object as Run).status?.phase)),
      );
      visibleObjects.sort((a, b) => byAge(a.metadata.creationTimestamp, b.metadata.creationTimestamp));
      const removalNote = isFiltered(flags) ? "was deleted, or no longer matches" : "was deleted";
      if (type === "removed")
        for (const object of visibleObjects) env.err.write(`${kind.title} ${object.metadata.name} ${removalNote}\n`);
      else if (visibleObjects.length > 0) await print(kind, visibleObjects);
    }
  }

  const tolerate = (error: unknown) => (isInvisible(error) && --readable > 0 ? undefined : Promise.reject(error));
  await Promise.all(selections.map((selection) => follow(selection).catch(tolerate))).finally(() =>
    abortController.abort(),
  );
  return exitCodes.interrupted;
}

/**
 * Prints one document for each object, or table rows. Columns only grow, and the header is repeated when the kind
 * changes.
 */
function printer(format: Format, flags: VerbFlags, { env, clock }: ClusterContext) {
  let last: { readonly kind: CliKind; readonly widest: readonly string[] } | undefined;
  return async (kind: CliKind, objects: readonly KubeObject[]): Promise<void> => {
    const { allNamespaces = false } = flags;
    const columns = (await kind.columns?.())?.columns(flags);
    const options = { resource: kind.resource, format, now: clock.now(), allNamespaces, list: false, columns };
    if (format.as !== "table") {
      for (const object of objects)
        writeAs(format.as, env.out, (format.as === "yaml" ? "---\n" : "") + (await show([object], options)));
      return;
    }

    const { headers, rows } = tableCells(objects, options, format.wide);
    const before = last?.kind === kind ? last.widest : undefined;
    const widest = rows.reduce(
      (longest, row) => longest.map((cell, at) => pad(cell, stringWidth(row[at] ?? ""))),
      before ?? headers,
    );
    last = { kind, widest };
    const lines = tableLines(widest, rows).slice(before === undefined ? 0 : 1);
    env.out.write(`${lines.join("\n")}\n`);
  };
}
