/**
 * Runs a Pod that prints as fast as it can, and a client that follows it through the API server. Works on any cluster in a
 * kubeconfig.
 */

import { dirname } from "node:path";
import { setTimeout } from "node:timers/promises";
import type { Run } from "#api/kinds/run.ts";
import { runs } from "#api/resources.ts";
import { type Pod, pods } from "#kube/builtin.ts";
import type { Client } from "#kube/resource.ts";
import { systemClock, systemRandom } from "#kube/system.ts";
import { createLogs, fromStart, type LogItem } from "#sdk/logs/logs.ts";
import { type CpuTimes, countCpu, type NameOf } from "../cpu.ts";
import { poolOf } from "../pool.ts";
import { connectTo, createNamespace } from "../setup.ts";
import type { Site } from "../site.ts";
import type { Table } from "../table.ts";
import { median, poll } from "../timing.ts";
import { messageOf } from "./recording.ts";

interface EndToEndResult {
  /** The printed output that was received. The log reports any output that the node removed before it was read. */
  readonly printedMB: number;
  readonly receivedMB: number;
  /** Time from each Run's first record at its agent to the last record at the client. */
  readonly seconds: number;
  readonly cpu: CpuTimes;
}

/**
 * Identifies a cluster's programs by command line. A local cluster is a single process that includes the API server and the
 * node.
 */
const programs: readonly (readonly [name: string, pattern: RegExp])[] = [
  ["agent", /kruntimes\S* agent /],
  ["executor", /\bexecutor /],
  ["run-extension-api", /run-extension-api/],
  ["kube-apiserver", /kube-apiserver/],
  ["kubelet", /kubelet/],
  ["containerd", /containerd/],
  ["local cluster", /krt\.mjs local/],
];

export const lineSizes: readonly number[] = [100, 1000, 8000];

/** The flags of `npm run bench -- logs`. */
export interface LogOptions {
  readonly image: string;
  readonly bytes?: readonly number[];
  readonly mb?: number;
  readonly runs?: number;
  readonly oneByOne?: boolean;
}

interface Settings extends LogOptions {
  /** The kubeconfig of a local cluster. Its directory appears in the command lines of the cluster's processes. */
  readonly kubeconfig: string | undefined;
  readonly repeats: number;
  /** The number of samples of the latency. */
  readonly delays: number;
  /** Adds the higher percentiles and the CPU time of each component. */
  readonly isDetailed?: boolean;
}

export async function endToEnd(table: Table, settings: Settings, cleanup: AsyncDisposableStack): Promise<void> {
  const { kubeconfig, image, bytes = lineSizes, mb = 15, runs = 4, oneByOne, isDetailed } = settings;
  const { client } = connectTo(cleanup, kubeconfig);
  const site = { client, image, namespace: `kruntimes-bench-${process.pid}-logs` };
  await createNamespace(client, site.namespace, cleanup);
  await poolOf(site, "bench", 16, 1);
  const bench = new EndToEnd(site, kubeconfig === undefined ? "" : dirname(kubeconfig));
  for (let n = 0; n < settings.repeats; n++) {
    const delays = await bench.delays(settings.delays);
    if (isDetailed) table.addTimes("printed line to its reader", delays, { budget: "50 ms" });
    else table.add("printed line to its reader, p50 ms", median(delays), { budget: "50 ms" });
    for (const size of bytes) {
      // A local cluster has no underlying log path to use as a baseline.
      const floor = kubeconfig === undefined ? await bench.floor(size, mb * 1e6) : undefined;
      const { printedMB, receivedMB, seconds, cpu } = await bench.throughput(size, mb * 1e6, runs, oneByOne);
      const name = `log of one Pod, lines of ${size} bytes`;
      table.add(`${name}, MB/s`, receivedMB / seconds, { floor, budget: "at least 20" });
      if (!isDetailed) continue;
      table.add(`${name}, % received`, (100 * receivedMB) / printedMB);
      addCpuPerMB(table, name, cpu, receivedMB);
    }
  }
}

export function addCpuPerMB(table: Table, name: string, cpu: CpuTimes, megabytes: number): void {
  for (const [program, ms] of cpu) if (ms > 0) table.add(`${name}, CPU ms per MB, ${program}`, ms / megabytes);
}

class EndToEnd {
  readonly #client: Client;
  readonly #namespace: string;
  readonly #nameOf: NameOf;
  readonly #image: string;
  #count = 0;

  /** @param directory appears in the command lines of all cluster processes. If empty, all processes on the machine match. */
  constructor({ client, namespace, image }: Pick<Site, "client" | "namespace" | "image">, directory: string) {
    this.#client = client;
    this.#namespace = namespace;
    this.#image = image;
    this.#nameOf = (command, pid) => {
      if (pid === process.pid) return "client";
      return command.includes(directory) ? programs.find(([, pattern]) => pattern.test(command))?.[0] : undefined;
    };
  }

  /**
   * Measures Runs that print lines as fast as they can on one Pod, each with a follower. The Runs are sequential, because a Run
   * may print only 16 MiB at full speed. The lines are generated in advance, so that only log delivery is measured. The first
   * Run warms up the JIT compilers and is not counted.
   *
   * @param oneByOne makes the client await each record, like the SDK, instead of each batch, like `krt`
   */
  async throughput(messageBytes: number, printed: number, count: number, oneByOne = false): Promise<EndToEndResult> {
    const lines = Math.ceil(printed / (messageBytes + 1));
    const made = '"$TMPDIR/lines"';
    const script = `yes '${messageOf(messageBytes)}' | head -n ${lines} > ${made}; sleep 0.5; cat ${made}`;
    await this.#read(script, lines * (messageBytes + 1), oneByOne);
    await quiet();
    const used = countCpu(this.#nameOf);
    let received = 0;
    let seconds = 0;
    for (let n = 0; n < count; n++) {
      const read = await this.#read(script, lines * (messageBytes + 1), oneByOne);
      received += read.received;
      seconds += read.seconds;
      await quiet();
    }
    const printedMB = (count * lines * (messageBytes + 1)) / 1e6;
    return { printedMB, receivedMB: received / 1e6, seconds, cpu: used() };
  }

  /**
   * Measures the baseline without kruntimes. A separate container prints the lines, and its log is followed through the API
   * server.
   *
   * @returns MB per second, from the first line at the node to the last line at the client
   */
  async floor(messageBytes: number, printed: number): Promise<number> {
    const lines = Math.ceil(printed / (messageBytes + 1));
    const script = `yes '${messageOf(messageBytes)}' | head -n ${lines} > /tmp/lines; sleep 3; cat /tmp/lines`;
    const metadata = { name: `floor-${++this.#count}`, namespace: this.#namespace };
    const container = { name: "floor", image: this.#image, command: ["sh", "-c", script] };
    const spec = { restartPolicy: "Never", containers: [container] };
    await this.#client.of(pods).create({ apiVersion: "v1", kind: "Pod", metadata, spec } as Pod);
    await poll("the Pod", async () => (await this.#client.of(pods).get(metadata)).status?.phase !== "Pending");
    const path = `/api/v1/namespaces/${metadata.namespace}/pods/${metadata.name}/log`;
    const query = { follow: "true", timestamps: "true" };
    const stream = await this.#client.transport.streamBytes?.({ method: "GET", path, query, accept: "*/*" });
    let firstMs = 0;
    let lastMs = 0;
    for await (const piece of stream ?? []) {
      if (firstMs === 0) firstMs = Date.parse(piece.toString("latin1").split(" ", 1)[0] ?? "");
      lastMs = performance.timeOrigin + performance.now();
    }
    return (lines * (messageBytes + 1)) / 1e3 / (lastMs - firstMs);
  }

  /**
   * Starts a Run and follows it. The node must share this machine's clock.
   *
   * @returns the bytes received, and the seconds from the first byte at the agent to the last byte at the client
   */
  async #read(
    script: string,
    printed: number,
    oneByOne: boolean,
  ): Promise<{ readonly received: number; readonly seconds: number }> {
    const run = await this.#start(script);
    // Until the start time is known, the log is read from a minute earlier, which would include the previous Run.
    await poll("the Run", async () => (await this.#client.of(runs).get(run)).status?.startTime !== undefined);
    let firstMs = 0;
    let lastMs = 0;
    let received = 0;
    const take = ({ stream, time, message }: LogItem) => {
      if (stream !== "stdout") return;
      if (received === 0) firstMs = Date.parse(time);
      received += message.length + 1;
      // Reading the clock for every line would take a tenth of the client's time.
      if (received >= printed) lastMs = Date.now();
    };
    if (oneByOne) for await (const item of await this.#follow(run).stream()) take(item);
    else for await (const items of await this.#follow(run).batches(undefined, "last")) items.forEach(take);
    lastMs ||= Date.now();
    return { received, seconds: (lastMs - firstMs) / 1000 };
  }

  /** Measures the milliseconds from printing a line to receiving it at the client. The node must share this machine's clock. */
  async delays(count: number): Promise<readonly number[]> {
    const run = await this.#start(`for n in $(seq ${count}); do date +%s%N; sleep 0.05; done`);
    const delays: number[] = [];
    for await (const { message } of await this.#follow(run).stream()) {
      delays.push(performance.timeOrigin + performance.now() - Number(message) / 1e6);
    }
    return delays;
  }

  async #start(script: string): Promise<{ readonly name: string; readonly namespace: string }> {
    const ref = { name: `bench-${++this.#count}`, namespace: this.#namespace };
    const spec: Run["spec"] = { runtime: "bench", source: { inline: script } };
    await this.#client.of(runs).create({ apiVersion: "kruntimes.io/v1alpha1", kind: "Run", metadata: ref, spec });
    return ref;
  }

  #follow({ name, namespace }: { readonly name: string; readonly namespace: string }) {
    const logs = createLogs({ transport: this.#client.transport, clock: systemClock, random: systemRandom });
    return logs.getLogs(namespace, name, { follow: true, cursor: fromStart });
  }
}

/** A follower also reads the Pod's output from the previous two seconds, so wait to exclude the previous Run. */
const quiet = () => setTimeout(2500);
