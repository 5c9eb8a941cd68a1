/** Shows the errors of a Batch's failed items, grouped by cause. */

import type { Batch } from "#api/kinds/batch.ts";
import { batches } from "#api/resources.ts";
import { withArchive } from "#clients/archive-client.ts";
import { type BatchErrors, type ErrorGroup, readBatchErrors } from "#sdk/batch-errors.ts";
import type { ClientContext } from "#sdk/context.ts";
import { printable } from "#sdk/text.ts";
import { errorMessage } from "#util/error-message.ts";
import { count } from "./progress.ts";

const maxShownGroups = 10;
/** Without a limit, a Runtime that has no Pod would block the command. */
const timeoutMs = 10_000;

function groupLines({ count: size, message, examples }: ErrorGroup): string[] {
  const items = examples.map(({ index, item }) => `item ${index} (${item})`).join(", ");
  if (size === 1) return [`  ${items}: ${message}`];
  return [`  ${count(size)} items: ${message}`, `    ${size > examples.length ? "for example " : ""}${items}`];
}

/** Returns indented lines. */
export function errorLines({ groups, others }: BatchErrors): string[] {
  const rest = groups.slice(maxShownGroups).reduce((sum, group) => sum + group.count, others);
  const lines = groups.slice(0, maxShownGroups).flatMap(groupLines).map(printable);
  return rest > 0 && lines.length > 0 ? [...lines, `  and ${count(rest)} more`] : lines;
}

/**
 * Returns indented lines, which explain why if the results cannot be read. A Batch without failed items has no lines.
 */
export async function readErrorLines(batch: Batch | string, context: ClientContext): Promise<string[]> {
  const { client, namespace, clock } = context;
  const timeout = new AbortController();
  const cancel = clock.after(timeoutMs, () => timeout.abort());
  try {
    const found =
      typeof batch === "string" ? await withArchive(client).of(batches).get({ namespace, name: batch }) : batch;
    const errors = await readBatchErrors(found, context, timeout.signal);
    if (errors.groups.length === 0 && timeout.signal.aborted) throw new Error("the request timed out");

    const hasFiles = errors.groups.some(({ examples }) => examples.some(({ files }) => files !== undefined));
    const command = `krt batch results ${found.metadata.name} --failed -n ${namespace} --output-dir DIRECTORY`;
    return [...errorLines(errors), ...(hasFiles ? [`  To fetch their files, use \`${command}\`.`] : [])];
  } catch (error) {
    return [`  the errors of the items could not be read: ${printable(errorMessage(error))}`];
  } finally {
    cancel();
  }
}
