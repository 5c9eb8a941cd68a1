import { type ChildProcess, fork } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { createClient } from "#clients/client.ts";
import { httpTransport } from "#kube/http-transport.ts";
import { loadClusterAccess } from "#kube/kubeconfig.ts";
import type { Client } from "#kube/resource.ts";
import type { Transport } from "#kube/transport.ts";
import { silentLogger, systemClock, systemRandom } from "#system/adapters.ts";
import { programsVariable } from "./entry.ts";

const thisCheckout = join(import.meta.dirname, "../../..");

export interface Usage {
  /** Processor time of all its threads so far. */
  readonly cpuMs: number;
  readonly rssBytes: number;
}

/** A local cluster in a separate process, and a client that connects to it as kubectl does. */
export class ServerProcess {
  readonly client: Client;
  readonly transport: Transport;
  readonly kubeconfig: string;
  /** The usage when it became ready to serve. */
  readonly atStart: Usage;
  readonly #child: ChildProcess;

  private constructor(child: ChildProcess, kubeconfig: string, atStart: Usage) {
    this.#child = child;
    this.kubeconfig = kubeconfig;
    this.atStart = atStart;
    const deps = { clock: systemClock, random: systemRandom, logger: silentLogger };
    this.transport = httpTransport({ ...loadClusterAccess({ file: kubeconfig }), ...deps });
    this.client = createClient(this.transport);
  }

  /** Starts the cluster on an existing or empty state directory, with the programs of this or another checkout. */
  static async start(directory: string, checkout = thisCheckout): Promise<ServerProcess> {
    // Another release must start its own agents, or the current ones would write the data that it is meant to store.
    const programs = checkout === thisCheckout ? process.env[programsVariable] : undefined;
    const child = fork(join(checkout, "test/integration/support/local-server.ts"), [directory], {
      execArgv: [],
      cwd: checkout,
      env: { ...process.env, [programsVariable]: programs },
    });

    const ended = once(child, "exit").then(() => {
      throw new Error("the local cluster ended before it was ready");
    });
    const [message] = await Promise.race([once(child, "message"), ended]);
    const { kubeconfig, usage } = message as { kubeconfig: string; usage: Usage };
    return new ServerProcess(child, kubeconfig, usage);
  }

  async usage(): Promise<Usage> {
    const response = once(this.#child, "message");
    this.#child.send("usage");
    return ((await response)[0] as { usage: Usage }).usage;
  }

  /** Ends the process with `kill -9` or a graceful stop. */
  async end(how: "SIGKILL" | "stop"): Promise<void> {
    await this.transport.close();
    if (this.#child.exitCode !== null || this.#child.signalCode !== null) return;

    const exit = once(this.#child, "exit");
    if (how === "stop") this.#child.send("stop");
    else this.#child.kill("SIGKILL");

    await exit;
  }
}
