/** Where users find the files of failed items. The console also imports this file. */
import { reservedDirectory } from "#api/validation/paths.ts";
import type { ErrorGroup } from "../batch-errors.ts";

/** The files of a failed item are saved apart, so that they neither pass as results nor replace a local file. */
export const failedItemDirectory = (index: number | "INDEX"): string => `${reservedDirectory}/failed-item-${index}`;

/** Returns the command that fetches the files of the failed items, if any example has files. */
export function fetchFilesCommand(groups: readonly ErrorGroup[], batch: string, namespace: string): string | undefined {
  const hasFiles = groups.some(({ examples }) => examples.some(({ files }) => files !== undefined));
  return hasFiles ? `krt batch results ${batch} --failed -n ${namespace} --output-dir DIRECTORY` : undefined;
}
