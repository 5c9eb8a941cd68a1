/**
 * Keeps jobs that share a network from using each other's services. A lock is a listening socket with an abstract name.
 * Like a port, it belongs to the network namespace, needs no directory that confined jobs can share, and disappears
 * with the processes that hold it. Only Linux has such sockets. On other systems, a port counts as taken only while a
 * process listens on it.
 */
import { spawn } from "node:child_process";
import { type AddressInfo, connect, createServer, type NetConnectOpts, type Server } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { StepError } from "../step-error.ts";
import type { Job } from "./job.ts";

const pollMs = 250;
/**
 * A waiting job occupies a slot of the Pod. If such jobs occupy all slots, the job that they wait for cannot start its
 * next step.
 */
const maxIdleMs = 60_000;

const hasLocks = process.platform === "linux";
const socketOf = (name: string): string => `\0kruntimes/${name}`;

/** Resolves to undefined if the address is taken. */
function listen(address: { path: string } | { port: number }): Promise<Server | undefined> {
  return new Promise((resolve, reject) => {
    const server = createServer((socket) => socket.destroy()).unref();
    server.once("error", (error: NodeJS.ErrnoException) =>
      error.code === "EADDRINUSE" ? resolve(undefined) : reject(error),
    );
    server.listen(address, () => resolve(server));
  });
}

function canConnect(address: NetConnectOpts): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect(address, () => {
      socket.destroy();
      resolve(true);
    }).on("error", () => resolve(false));
  });
}

export const isListening = (port: string): Promise<boolean> => canConnect({ port: Number(port), host: "127.0.0.1" });

/** Shows the jobs that wait for these locks that a step of this job is running. */
export async function markActive(names: readonly string[]): Promise<{ release(): void }> {
  const servers = await Promise.all(names.map((name) => listen({ path: socketOf(`${name}/active`) })));
  return {
    release() {
      for (const server of servers) server?.close();
    },
  };
}

/** The locks of one job, while the job is being set up. */
export class ServiceLocks {
  readonly #job: Job;
  readonly #signal: AbortSignal;
  readonly #held = new Map<string, { readonly server: Server; readonly activity: { release(): void } }>();

  constructor(job: Job, signal: AbortSignal) {
    this.#job = job;
    this.#signal = signal;
  }

  /** Node.js has no public way to get the descriptor of a server. */
  get descriptors(): number[] {
    return [...this.#held.values()].map(({ server }) => Reflect.get(server, "_handle").fd);
  }

  /** Takes the locks of ports and programs in a fixed order, so that two jobs never wait for each other. */
  async waitFor(ports: readonly string[], programs: readonly string[], idleMs = maxIdleMs): Promise<void> {
    const advice = "Remove the host port from ports, and read the port from job.services.ID.ports.";
    const repeated = ports.find((port, index) => ports.indexOf(port) !== index);
    if (repeated !== undefined) throw new StepError(`two services of the job use port ${repeated}. ${advice}`);

    for (const name of [...ports.map((port) => `port ${port}`), ...new Set(programs)].sort()) {
      if (await this.#take(name)) continue;

      this.#job.log(`Waiting for another job that uses ${name}.`);
      for (let idle = 0; !(await this.#take(name)); await sleep(pollMs, undefined, { signal: this.#signal })) {
        idle = (await canConnect({ path: socketOf(`${name}/active`) })) ? 0 : idle + pollMs;
        if (idle < idleMs) continue;
        throw new StepError(
          `another job uses ${name}, and has not run a step for ${idleMs / 1000} seconds. The Pod might have no free slot. Set max-parallel, or give each job a separate Pod.`,
        );
      }
    }

    for (const port of ports) {
      if (await isListening(port))
        throw new StepError(
          `port ${port} is used by a process that is not a service of this job. Stop that process, or remove the host port from ports.`,
        );
    }
  }

  /** Prefers the service's own port, because many workflows have that port in their steps. */
  async choosePort(id: string, preferred: string): Promise<string> {
    let port = preferred;
    while ((await isListening(port)) || !(await this.#take(`port ${port}`))) {
      const probe = await listen({ port: 0 });
      if (probe === undefined) throw new StepError(`this machine has no free port for the service ${id}`);

      port = String((probe.address() as AddressInfo).port);
      probe.close();
    }

    if (port !== preferred) {
      this.#job.warn(
        `Port ${preferred} is taken, so the service ${id} uses port ${port}. Steps must read it from job.services.${id}.ports[${preferred}].`,
      );
    }

    return port;
  }

  /**
   * Passes the locks to a process that lives as long as the job, because a service might close the descriptors that it
   * inherits.
   */
  handOver(): void {
    if (this.#held.size === 0) return;

    const { directories, inherited: env, state } = this.#job;
    const script = 'while [ -d "$0" ]; do sleep 1 & wait; done';
    const stdio = ["ignore" as const, "ignore" as const, "ignore" as const, ...this.descriptors];
    spawn("/bin/sh", ["-c", script, directories.job], { cwd: "/", env, stdio }).unref();
    state.locks = [...this.#held.keys()];
    for (const { server, activity } of this.#held.values()) {
      server.close();
      activity.release();
    }
  }

  async #take(name: string): Promise<boolean> {
    if (!hasLocks) return true;

    const server = await listen({ path: socketOf(name) });
    if (server !== undefined) this.#held.set(name, { server, activity: await markActive([name]) });
    return server !== undefined;
  }
}
