import { loadAddOns } from "#add-ons/index.ts";
import { recordsIn } from "#api/logs/lines.ts";
import { encodeRecord } from "#api/logs/record.ts";
import { workflowRuns } from "#api/resources.ts";
import { podVolumes } from "#api/runtimes/pod-layout.ts";
import { createClient } from "#clients/client.ts";
import { type Files, FilesError } from "#files/port.ts";
import { MemoryFiles } from "#files/testing/memory-files.ts";
import { memoryTrees } from "#files/testing/memory-trees.ts";
import { nodeLayout } from "#local/node/layout.ts";
import type { Process, Processes, StartRequest } from "#local/node/processes.ts";
import { createAgent } from "#runtime/agent/agent.ts";
import { parseFlags } from "#runtime/agent/flags.ts";
import { SourceReads } from "#runtime/agent/reads/source-reads.ts";
import type { Service } from "#runtime/agent/services/service.ts";
import { defaultLogLimits } from "#runtime/logs/limits.ts";
import { defaultArtifactLimits } from "#stores/artifact-limits.ts";
import { createFilesystemStore } from "#stores/filesystem/store.ts";
import type { Store } from "#stores/port.ts";
import { namespace, type SimulatedCluster } from "./cluster.ts";
import type { Defect } from "./defects.ts";
import { changingRepository } from "./git.ts";
import { nodeMachine, SimPod } from "./pod.ts";
import type { SimulatedProcess } from "./process.ts";
import { simulatedReferences } from "./references.ts";

const addOns = await loadAddOns("agent");

interface Running extends Process {
  readonly proc: SimulatedProcess;
}

/** Milliseconds between the start of a process and its first action. */
const startup = { agent: [50, 600], executor: [20, 300] } as const;

export const layout = nodeLayout("/state");

/** Matches the directory of a Run's artifacts in a claim. */
const storedArtifacts = /\/runs\/([^/]+)\/artifacts$/;

const nothing: Process = { pid: 0, ended: new Promise(() => {}), signal() {} };

/**
 * Simulates the machine that the Pods run on, with their processes, volumes and claims. The real node in `local/` runs
 * on top of it.
 */
export class SimNode {
  readonly pods = new Map<string, SimPod>();
  /** The size that agents measure for a directory, because the simulated files are tiny. */
  bytesOf: (path: string) => number = () => 0;
  readonly #cluster: SimulatedCluster;
  readonly #defect: Defect;
  readonly #podStartMs: number | undefined;
  readonly #agents: ReturnType<typeof createAgent>[] = [];
  readonly #processes = new Map<string, Map<number, Running>>();
  readonly #claims = new Map<string, MemoryFiles>();
  /** Claims cannot be used until then, on the monotonic clock. */
  #storeDownUntil = 0;
  #storeError: Error | undefined;
  #pids = 0;

  /** @param podStartMs the time that each agent needs to start. By default, it is short and random. */
  constructor(cluster: SimulatedCluster, defect: Defect, podStartMs?: number) {
    this.#podStartMs = podStartMs;
    this.#cluster = cluster;
    this.#defect = defect;
  }

  /** Returns the port for a node process. The processes that it started end with it, because their channel breaks. */
  processesFor(node: SimulatedProcess): Processes {
    node.onEnd(() => {
      for (const uid of this.#processes.keys()) this.#endPod(uid);
    });
    return {
      // When a process dies, only code that awaits a response stops immediately, so a dead process must be kept from
      // starting anything.
      start: (request) => (node.alive ? this.#start(node, request) : nothing),
      endPod: (uid, except) => node.call("processes.endPod", async () => this.#endPod(uid, except)),
    };
  }

  /** Removes the directory of a Pod. */
  async remove(path: string): Promise<void> {
    for (const pod of this.pods.values()) {
      if (layout.podDirectory(pod.uid) !== path) continue;

      this.#cluster.notifyRules((rule) => rule.podRemoved?.(pod));
      this.pods.delete(pod.uid);
    }
  }

  /** Returns the store in a claim. */
  storeOf(clusterUid: string, claim: string): Store {
    const root = layout.claim(namespace, claim);
    const random = this.#cluster.faults.random("reader of the store").generator;
    const owner = { clusterUid, namespace };
    return createFilesystemStore({ files: this.#claim(root), owner, random, volumeClaimName: claim });
  }

  /** Makes all claims unreadable and unwritable for the given time. */
  breakStore(ms: number, error?: Error): void {
    this.#storeError = error;
    this.#storeDownUntil = this.#cluster.clock.monotonic() + ms;
  }

  #start(node: SimulatedProcess, request: StartRequest): Process {
    const pod = this.#podOf(request);
    const [component = ""] = request.args;
    const kind = component === "agent" ? "agent" : "executor";
    const name = request.env.POD_NAME ?? pod.name;
    if (kind === "agent") pod.name = name;

    const proc = this.#cluster.startProcess(kind, `${kind} of ${pod.name}`, nodeMachine);
    const { promise: ended, resolve } = Promise.withResolvers<string>();
    const pid = ++this.#pids;
    const processes = this.#processes.get(pod.uid) ?? new Map<number, Running>();
    this.#processes.set(pod.uid, processes);
    proc.onEnd(() => {
      processes.delete(pid);
      // A dead node receives no notification.
      if (node.alive) resolve("signal SIGKILL");
    });
    let drain = () => proc.end();
    const running: Running = { pid, proc, ended, signal: (name) => (name === "SIGKILL" ? proc.end() : drain()) };
    processes.set(pid, running);
    const [low, high] = startup[kind];
    const fixedMs = kind === "agent" ? this.#podStartMs : undefined;
    proc.clock.after(fixedMs ?? this.#cluster.faults.random("startup").int(low, high), () => {
      if (kind === "executor") pod.bootExecutor(proc);
      else drain = this.#startAgent(proc, pod, request);
    });
    return running;
  }

  /**
   * Call it after all processes have ended. Node.js keeps a combined AbortSignal that has listeners until it aborts, so
   * an agent that was killed during a wait would keep the whole simulation in memory.
   */
  releaseAgents(): void {
    for (const agent of this.#agents.splice(0)) agent.stop();
  }

  /** Returns the session or function of a Run, from the newest agent that has it. */
  service(runUid: string): Service | undefined {
    return this.#agents.map((agent) => agent.service(runUid)).findLast((service) => service !== undefined);
  }

  /** @returns the SIGTERM handler */
  #startAgent(proc: SimulatedProcess, pod: SimPod, request: StartRequest): () => void {
    const cluster = this.#cluster;
    const flags = parseFlags(request.args.slice(1), request.env);
    const { "artifact-root": artifactRoot, "artifact-claim": volumeClaimName } = flags.store;
    pod.capacity = flags.self.capacity;
    const random = cluster.faults.random(`random of ${proc.name}`).generator;
    const line = cluster.network.connect(proc);
    const store =
      artifactRoot === undefined
        ? undefined
        : createFilesystemStore({
            files: proc.guard("store", this.#claim(artifactRoot)),
            owner: { clusterUid: flags.clusterUid, namespace: flags.self.namespace },
            random,
            ...(volumeClaimName === undefined ? {} : { volumeClaimName }),
          });
    const agent = createAgent(
      {
        client: createClient(
          this.#defect.agents?.(line) ?? cluster.archive?.serve(proc, flags.self.namespace, line) ?? line,
        ),
        clock: proc.clock,
        random,
        logger: cluster.logger(proc),
        executor: proc.guard("executor", this.#defect.executor?.(pod.executor) ?? pod.executor),
        files: proc.guard("files", this.#defect.files?.(pod.files) ?? pod.files),
        trees: memoryTrees(proc.guard("files", pod.files)),
        sourceReads: new SourceReads(async () => pod.createWatcher()),
        store,
        savedWorkspaces: store?.workspaces,
        installationStore: store && {
          entries: store.installations,
          holds: store.installationHolds,
          budgetBytes: flags.installationBudgetBytes,
        },
        directorySize: async (path) => ({ bytes: this.bytesOf(path), entries: 0 }),
        git: changingRepository(proc.guard("files", pod.files), () =>
          Math.max(...cluster.objects(workflowRuns).map(({ status }) => status?.attempt ?? 1)),
        ),
        references: simulatedReferences,
        // Only Bash functions are simulated, and their workers do not connect to this port.
        addOns,
        workers: new Promise(() => {}),
        serviceEndpoint: Promise.resolve({ protocol: "HTTPS", url: `https://${pod.name}` }),
        sink: {
          write: (records) =>
            proc.call("sink.write", async () => {
              for (const record of records.flatMap(recordsIn)) request.onOutput(Buffer.from(encodeRecord(record)));
            }),
        },
        self: flags.self,
        logLimits: defaultLogLimits,
        artifactLimits: defaultArtifactLimits,
        artifactRetentionMs: flags.artifactRetentionMs,
        sweepIntervalMs: flags.sweepIntervalMs,
        gracePeriodMs: flags.gracePeriodMs,
        hasArchive: flags.hasArchive,
      },
      (ready) => {
        if (proc.alive) request.onMessage({ ready });
      },
    );
    this.#agents.push(agent);
    agent.start().catch((error: unknown) => {
      // `releaseAgents` aborts a start that has not finished.
      if (!this.#agents.includes(agent)) return;

      cluster.report("an agent starts", proc.name, String(error));
      proc.end();
    });
    return () => {
      cluster.trace.add(`${proc.name} drains`);
      void agent.drain(flags.drainMs).then(() => {
        if (proc.alive) cluster.trace.add(`${proc.name} has drained`);

        proc.end();
      });
    };
  }

  #podOf({ podUid }: StartRequest): SimPod {
    let pod = this.pods.get(podUid);
    if (pod === undefined) {
      pod = new SimPod(podUid, layout.podVolume(podUid, podVolumes.workspace), this.#cluster);
      this.pods.set(podUid, pod);
    }

    return pod;
  }

  #endPod(uid: string, except: ReadonlySet<number> = new Set()): void {
    for (const { pid, proc } of [...(this.#processes.get(uid)?.values() ?? [])]) if (!except.has(pid)) proc.end();
  }

  /** Returns a claim's volume as an agent that mounts it sees it. */
  #claim(root: string): Files {
    const volume = this.#claims.get(root) ?? new MemoryFiles({ root, now: () => this.#cluster.clock.now() });
    this.#claims.set(root, volume);
    return new Proxy<MemoryFiles>(volume, {
      get: (target, key) => {
        const member: unknown = Reflect.get(target, key, target);
        if (typeof member !== "function") return member;
        return async (...args: unknown[]) => {
          if (this.#cluster.clock.monotonic() < this.#storeDownUntil) {
            throw this.#storeError ?? new FilesError("Failed", String(args[0]), "input/output error");
          }

          const [, runUid] = storedArtifacts.exec(String(args[0])) ?? [];
          if (key === "remove" && runUid !== undefined)
            this.#cluster.notifyRules((rule) => rule.removeStored?.(runUid));
          return Reflect.apply(member, target, args);
        };
      },
    });
  }
}
