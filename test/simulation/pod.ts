import type { Amounts } from "#api/kubernetes/quantity.ts";
import type { OpenWatcher } from "#files/open-watcher.ts";
import type { Files } from "#files/port.ts";
import { MemoryFiles } from "#files/testing/memory-files.ts";
import {
  type ExecuteRequest,
  type ExecutionExit,
  type ExecutionId,
  type ExecutorClient,
  ExecutorUnavailableError,
  executionKey,
} from "#runtime/executor-client.ts";
import { type ExecutorMethod, SimulatedExecutor } from "#runtime/testing/simulated-executor.ts";
import { isInstallCommand, simulatedInstaller } from "#runtime/testing/simulated-installer.ts";
import type { SimulatedProgram } from "#runtime/testing/simulated-program.ts";
import { sleep } from "#system/ports.ts";
import { sourceFile } from "#test/workflows/facts.ts";
import type { SimulatedCluster } from "./cluster.ts";
import { itemWorker } from "./item-worker.ts";
import type { SimulatedProcess } from "./process.ts";
import type { PodFacts, Rule } from "./rules/rule.ts";
import { readScript } from "./script.ts";

/** Name of the machine that all Pods run on. */
export const nodeMachine = "node";

/** The probability that the executor does not respond, in a simulation where that fault is common. */
const lossPerCall = 0.03;

/** A Pod on its node, with a volume and an executor that outlive the agent. */
export class SimPod implements PodFacts {
  readonly uid: string;
  readonly files: Files;
  readonly executor: ExecutorClient;
  name = "";
  capacity: Amounts = {};
  readonly #cluster: SimulatedCluster;
  readonly #programs: SimulatedExecutor;
  readonly #volume: MemoryFiles;
  /** The scripts of the workers of chunks, by path. */
  readonly #workerScripts = new Map<unknown, string>();
  /** The executor process, while there is one. */
  #executorProcess: SimulatedProcess | undefined;

  /** @param root the directory that represents /workspace */
  constructor(uid: string, root: string, cluster: SimulatedCluster) {
    this.uid = uid;
    this.#cluster = cluster;
    this.#volume = new MemoryFiles({ root, now: () => cluster.clock.now() });
    this.files = new Proxy<MemoryFiles>(this.#volume, {
      get: (target, key) => {
        const member: unknown = Reflect.get(target, key, target);
        if (typeof member !== "function") return member;
        return (...args: unknown[]) => {
          if (key === "remove") cluster.notifyRules((rule) => rule.remove?.(this, String(args[0])));
          if (key === "writeFile" && /\/items-.*\.sh$/.test(String(args[0])))
            this.#workerScripts.set(args[0], String(args[1]));
          return Reflect.apply(member, target, args);
        };
      },
    });
    this.#programs = new SimulatedExecutor({
      clock: cluster.clockOf(nodeMachine),
      random: cluster.faults.random("boot ids").generator,
      program: (request) => this.#program(request),
      writeFile: async (path, content) => {
        await this.#volume.writeFile(path, content);
        cluster.notifyRules((rule) => rule.wrote?.(this, path, content));
      },
      before: (method, id) => this.#lose("request", method, id),
      after: (method, id) => this.#lose("answer", method, id),
    });
    this.#programs.crash();
    this.executor = this.#watchExits(this.#programs);
  }

  get running(): readonly ExecutionId[] {
    return this.#programs.running;
  }

  /** Makes this executor process handle requests from now on. */
  bootExecutor(proc: SimulatedProcess): void {
    this.#executorProcess = proc;
    this.#programs.boot();
    proc.onEnd(() => {
      this.#executorProcess = undefined;
      this.#programs.crash();
    });
  }

  createWatcher(): OpenWatcher {
    return this.#volume.createWatcher();
  }

  setHealth(healthy: boolean): void {
    this.#programs.setHealth({ healthy, message: healthy ? "" : "it feels ill" });
  }

  #program(request: ExecuteRequest): SimulatedProgram {
    if (isInstallCommand(request)) return simulatedInstaller(request, 1);

    const run = this.#cluster.runOf(request.runUid);
    const worker = this.#workerScripts.get(request.args[1]);
    const script = readScript(run?.spec.source?.inline ?? "", request.env, request);
    this.#cluster.trace.add(
      `${this.name} starts ${executionKey(request)} of ${request.platformEnv?.KRUNTIME_RUN_NAME}`,
    );
    this.#cluster.notifyRules((rule) => rule.start?.({ pod: this, request, script }));
    // A missing file is not an error, because an edit can remove it.
    for (const path of worker === undefined ? [sourceFile, ...script.reads] : [])
      void this.#volume.readFile(`${request.workingDir}/${path}`, 0).catch(() => {});

    return worker === undefined
      ? script.program
      : itemWorker(request, worker, run?.spec.mode?.task?.chunk?.timeSliceMs ?? 1);
  }

  /** Drops requests and responses. The executor may also die at this point. */
  async #lose(what: "request" | "answer", method: ExecutorMethod, id: ExecutionId | undefined): Promise<void> {
    const { faults, clock } = this.#cluster;
    const proc = this.#executorProcess;
    if (proc !== undefined)
      this.#cluster.atPoint(proc, `${what} of ${method}`, what === "request" ? "before" : "after");
    if (faults.shouldInject("executorLoss", lossPerCall)) {
      const random = faults.random("executorLoss");
      if (random.chance(0.5)) await sleep(clock, random.withMean(300));
      if (random.chance(0.7)) {
        this.#cluster.trace.add(
          `${this.name} loses the ${what} of ${method} ${id === undefined ? "" : executionKey(id)}`,
        );
        throw new ExecutorUnavailableError(`the ${what} was lost`);
      }
    }
  }

  /** Notifies the rules of each exit that an agent observes. */
  #watchExits(executor: SimulatedExecutor): ExecutorClient {
    const notify = (id: ExecutionId, exit: ExecutionExit) => {
      if (!isInstallCommand(id)) this.#cluster.notifyRules((rule: Rule) => rule.exit?.(this, id, exit));
    };

    return {
      health: (signal) => executor.health(signal),
      execute: (request) => executor.execute(request),
      account: () => executor.account(),
      watch: (id, fromSeq, onEvent, signal, taken) =>
        executor.watch(
          id,
          fromSeq,
          (event) => {
            if (event.kind === "exited") notify(id, event.exit);
            return onEvent(event);
          },
          signal,
          taken,
        ),
      async list() {
        const listed = await executor.list();
        for (const { exit, ...id } of listed) if (exit !== undefined) notify(id, exit);
        return listed;
      },
      cancel: (id, graceMs, cause) => executor.cancel(id, graceMs, cause),
      acknowledge: (id, seq) => executor.acknowledge(id, seq),
      forget: (id) => executor.forget(id),
      input: (request) => executor.input(request),
      signal: (request) => executor.signal(request),
    };
  }
}
