import { recordsIn } from "#api/logs/lines.ts";
import { encodeRecord } from "#api/logs/record.ts";
import { workflowRuns } from "#api/resources.ts";
import { podVolumes } from "#api/runtimes/pod-layout.ts";
import { type Files, FilesError } from "#files/port.ts";
import { MemoryFiles } from "#files/testing/memory-files.ts";
import { memoryTrees } from "#files/testing/memory-trees.ts";
import { createClient } from "#kube/client.ts";
import { nodeLayout } from "#local/node/layout.ts";
import type { Process, Processes, StartRequest } from "#local/node/processes.ts";
import { createAgent } from "#runtime/agent/agent.ts";
import { parseFlags } from "#runtime/agent/flags.ts";
import { defaultArtifactLimits } from "#runtime/artifacts/limits.ts";
import { defaultLogLimits } from "#runtime/logs/limits.ts";
import { createFilesystemStore } from "#stores/filesystem/store.ts";
import type { Store } from "#stores/port.ts";
import type { Defect } from "./defects.ts";
import { changingRepository } from "./git.ts";
import type { Life } from "./life.ts";
import { nodeMachine, SimPod } from "./pod.ts";
import { simulatedReferences } from "./references.ts";
import { namespace, type World } from "./world.ts";

interface Running extends Process {
  readonly life: Life;
}

/** Milliseconds between the start of a process and its first action. */
const startup = { agent: [50, 600], executor: [20, 300] } as const;

export const layout = nodeLayout("/state");

/** Matches the directory of a Run's artifacts in a claim. */
const storedArtifacts = /\/runs\/([^/]+)\/artifacts$/;

const nothing: Process = { pid: 0, ended: new Promise(() => {}), signal() {} };

/**
 * Simulates the machine that the Pods run on, with their processes, volumes and claims. The real node in `local/` runs on top of
 * it.
 */
export class SimNode {
  readonly pods = new Map<string, SimPod>();
  /** The size that agents measure for a directory, because the simulated files are tiny. */
  bytesOf: (path: string) => number = () => 0;
  readonly #world: World;
  readonly #defect: Defect;
  readonly #podStartMs: number | undefined;
  readonly #processes = new Map<string, Map<number, Running>>();
  readonly #claims = new Map<string, MemoryFiles>();
  /** Claims cannot be used until then, on the monotonic clock. */
  #storeDownUntil = 0;
  #storeError: Error | undefined;
  #pids = 0;

  /** @param podStartMs the time that each agent needs to start. By default, it is short and random. */
  constructor(world: World, defect: Defect, podStartMs?: number) {
    this.#podStartMs = podStartMs;
    this.#world = world;
    this.#defect = defect;
  }

  /** Returns the port for a node process. The processes that it started end with it, because their channel breaks. */
  processesFor(node: Life): Processes {
    node.onEnd(() => {
      for (const uid of this.#processes.keys()) this.#endPod(uid);
    });
    return {
      // When a process dies, only code that awaits a response stops immediately, so a dead process must be kept from starting
      // anything.
      start: (request) => (node.alive ? this.#start(node, request) : nothing),
      endPod: (uid, except) => node.call("processes.endPod", async () => this.#endPod(uid, except)),
    };
  }

  /** Removes the directory of a Pod. */
  async remove(path: string): Promise<void> {
    for (const pod of this.pods.values()) {
      if (layout.podDirectory(pod.uid) !== path) continue;
      this.#world.notifyRules((rule) => rule.podRemoved?.(pod));
      this.pods.delete(pod.uid);
    }
  }

  /** Returns the store in a claim. */
  storeOf(clusterUid: string, claim: string): Store {
    const root = layout.claim(namespace, claim);
    const { random } = this.#world.faults.dice("reader of the store");
    const owner = { clusterUid, namespace };
    return createFilesystemStore({ files: this.#claim(root), owner, random, volumeClaimName: claim });
  }

  /** Makes all claims unreadable and unwritable for the given time. */
  breakStore(ms: number, error?: Error): void {
    this.#storeError = error;
    this.#storeDownUntil = this.#world.clock.monotonic() + ms;
  }

  #start(node: Life, request: StartRequest): Process {
    const pod = this.#podOf(request);
    const [component = ""] = request.args;
    const kind = component === "agent" ? "agent" : "executor";
    const name = request.env.POD_NAME ?? pod.name;
    if (kind === "agent") pod.name = name;
    const life = this.#world.birth(kind, `${kind} of ${pod.name}`, nodeMachine);
    const { promise: ended, resolve } = Promise.withResolvers<string>();
    const pid = ++this.#pids;
    const processes = this.#processes.get(pod.uid) ?? new Map<number, Running>();
    this.#processes.set(pod.uid, processes);
    life.onEnd(() => {
      processes.delete(pid);
      // A dead node receives no notification.
      if (node.alive) resolve("signal SIGKILL");
    });
    let drain = () => life.end();
    const process: Running = { pid, life, ended, signal: (name) => (name === "SIGKILL" ? life.end() : drain()) };
    processes.set(pid, process);
    const [low, high] = startup[kind];
    const fixedMs = kind === "agent" ? this.#podStartMs : undefined;
    life.clock.after(fixedMs ?? this.#world.faults.dice("startup").int(low, high), () => {
      if (kind === "executor") pod.bootExecutor(life);
      else drain = this.#startAgent(life, pod, request);
    });
    return process;
  }

  /** @returns the SIGTERM handler */
  #startAgent(life: Life, pod: SimPod, request: StartRequest): () => void {
    const world = this.#world;
    const flags = parseFlags(request.args.slice(1), request.env);
    const { "artifact-root": artifactRoot, "artifact-claim": volumeClaimName } = flags.store;
    pod.capacity = flags.self.capacity;
    const random = world.faults.dice(`random of ${life.name}`).random;
    const line = world.network.connect(life);
    const store =
      artifactRoot === undefined
        ? undefined
        : createFilesystemStore({
            files: life.guard("store", this.#claim(artifactRoot)),
            owner: { clusterUid: flags.clusterUid, namespace: flags.self.namespace },
            random,
            ...(volumeClaimName === undefined ? {} : { volumeClaimName }),
          });
    const agent = createAgent(
      {
        client: createClient(
          this.#defect.agents?.(line) ?? world.archive?.serve(life, flags.self.namespace, line) ?? line,
        ),
        clock: life.clock,
        random,
        logger: world.logger(life),
        executor: life.guard("executor", this.#defect.executor?.(pod.executor) ?? pod.executor),
        files: life.guard("files", this.#defect.files?.(pod.files) ?? pod.files),
        trees: memoryTrees(life.guard("files", pod.files)),
        store,
        savedWorkspaces: store?.workspaces,
        directorySize: async (path) => ({ bytes: this.bytesOf(path), entries: 0 }),
        git: changingRepository(life.guard("files", pod.files), () =>
          Math.max(...world.objects(workflowRuns).map(({ status }) => status?.attempt ?? 1)),
        ),
        references: simulatedReferences,
        // Only Bash functions are simulated, and their workers do not connect to this port.
        workers: new Promise(() => {}),
        serviceEndpoint: Promise.resolve({ protocol: "HTTPS", url: `https://${pod.name}` }),
        sink: {
          write: (records) =>
            life.call("sink.write", async () => {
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
        if (life.alive) request.onMessage({ ready });
      },
    );
    agent.start().catch((error: unknown) => {
      world.report("an agent starts", life.name, String(error));
      life.end();
    });
    return () => {
      world.trace.add(`${life.name} drains`);
      void agent.drain(flags.drainMs).then(() => {
        if (life.alive) world.trace.add(`${life.name} has drained`);
        life.end();
      });
    };
  }

  #podOf({ podUid }: StartRequest): SimPod {
    let pod = this.pods.get(podUid);
    if (pod === undefined) {
      pod = new SimPod(podUid, layout.podVolume(podUid, podVolumes.workspace), this.#world);
      this.pods.set(podUid, pod);
    }
    return pod;
  }

  #endPod(uid: string, except: ReadonlySet<number> = new Set()): void {
    for (const { pid, life } of [...(this.#processes.get(uid)?.values() ?? [])]) if (!except.has(pid)) life.end();
  }

  /** Returns a claim's volume as an agent that mounts it sees it. */
  #claim(root: string): Files {
    const volume = this.#claims.get(root) ?? new MemoryFiles({ root, now: () => this.#world.clock.now() });
    this.#claims.set(root, volume);
    return new Proxy<MemoryFiles>(volume, {
      get: (target, key) => {
        const member: unknown = Reflect.get(target, key, target);
        if (typeof member !== "function") return member;
        return async (...args: unknown[]) => {
          if (this.#world.clock.monotonic() < this.#storeDownUntil) {
            throw this.#storeError ?? new FilesError("Failed", String(args[0]), "input/output error");
          }
          const [, runUid] = storedArtifacts.exec(String(args[0])) ?? [];
          if (key === "remove" && runUid !== undefined) this.#world.notifyRules((rule) => rule.removeStored?.(runUid));
          return Reflect.apply(member, target, args);
        };
      },
    });
  }
}
