/**
 * `npm run bench -- logs` measures log throughput and the CPU time of each stage. By default, it measures only the service, between
 * processes that simulate the cluster and the client. `--cluster` measures end to end on the kubeconfig's cluster, which must
 * have kruntimes installed. `--local` does the same on a dedicated local cluster.
 */
import { type Command, Option } from "commander";
import { positiveNumber, wholeNumber } from "../options.ts";
import { addCpuPerMB, endToEnd, type LogOptions, lineSizes } from "./logs/end-to-end.ts";
import { Pipeline } from "./logs/pipeline.ts";
import { startLocalCluster } from "./setup.ts";
import type { Table } from "./table.ts";

type Options = LogOptions & { cluster?: true; local?: true; profile?: string };

const addSize = (text: string, sizes: number[] = []) => [...sizes, wholeNumber(1)(text)];

export const addOptions = (command: Command): Command =>
  command
    .option("--cluster", "measure end to end on the cluster of the current kubeconfig")
    .addOption(new Option("--local", "measure end to end on a local cluster").conflicts("cluster"))
    .option("--bytes <number>", `bytes per line; repeatable (default: ${lineSizes.join(", ")})`, addSize)
    .option("--mb <number>", "MB to print each time (default: 100, or 15 end to end)", positiveNumber)
    .option("--runs <number>", "end to end: number of sequential Runs (default: 4)", wholeNumber(1))
    .option("--one-by-one", "end to end: await each record, like the SDK, instead of each batch, like krt")
    .option("--image <name>", "end to end: an image with bash", "localhost/kruntimes-bash:test")
    .option("--profile <directory>", "write CPU profiles of the service to this directory");

export async function measure(table: Table, cleanup: AsyncDisposableStack, options: Options): Promise<void> {
  if (options.local || options.cluster) {
    const kubeconfig = options.local && (await startLocalCluster(cleanup)).kubeconfig;
    return endToEnd(table, { ...options, kubeconfig, repeats: 1, delays: 60, isDetailed: true }, cleanup);
  }
  const { bytes = lineSizes, mb = 100, profile } = options;
  const service = await Pipeline.make(cleanup);
  for (const messageBytes of bytes) {
    const { seconds, cpu, maxRssMB } = await service.run({ messageBytes, printed: mb * 1e6, own: true }, profile);
    const name = `the service alone, lines of ${messageBytes} bytes`;
    table.add(`${name}, MB/s`, mb / seconds);
    table.add(`${name}, MB per CPU second`, (mb * 1000) / (cpu.get("service") ?? Number.NaN));
    table.add(`${name}, resident MB`, maxRssMB);
    addCpuPerMB(table, name, cpu, mb);
  }
  for (const messageBytes of bytes) {
    const { storedMB, cpu } = await service.run({ messageBytes, printed: mb * 1e6, own: false }, profile);
    addCpuPerMB(table, `skipping other Runs, lines of ${messageBytes} bytes`, cpu, storedMB);
  }
}
