/**
 * `npm run bench -- functions` measures warm calls on a temporary local cluster. With `--kubernetes`, it measures cold
 * calls on the cluster of the current kubeconfig instead.
 */
import type { Command } from "commander";
import { measureColdCalls } from "./functions/cold.ts";
import { measureWarmCalls } from "./functions/warm.ts";
import { connectTo } from "./setup.ts";
import type { Table } from "./table.ts";

type Options = { kubernetes?: true; namespace: string; runtime: string };

export const addOptions = (command: Command): Command =>
  command
    .option("--kubernetes", "measure cold calls on the cluster of the current kubeconfig")
    .option("--namespace <name>", "namespace for cold calls", "default")
    .option("--runtime <name>", "a Runtime with Python in that namespace", "python");

export async function measure(table: Table, cleanup: AsyncDisposableStack, options: Options): Promise<void> {
  if (options.kubernetes) await measureColdCalls(table, connectTo(cleanup).client, options.namespace, options.runtime);
  else await measureWarmCalls(table, cleanup);
}
