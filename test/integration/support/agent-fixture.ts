import { setImmediate as turn } from "node:timers/promises";
import { loadAddOns } from "#add-ons/index.ts";
import type { PersistentWorkspace } from "#api/kinds/persistent-workspace.ts";
import type { Run, RunEndpoint, RunSpec, RunStatus } from "#api/kinds/run.ts";
import { persistentWorkspaces, runs } from "#api/resources.ts";
import { platformCrds } from "#apiserver/crds.ts";
import { type ApiServer, createApiServer } from "#apiserver/index.ts";
import { createClient } from "#clients/client.ts";
import type { Files } from "#files/port.ts";
import { MemoryFiles } from "#files/testing/memory-files.ts";
import { memoryTrees } from "#files/testing/memory-trees.ts";
import { memoryTransport } from "#kube/in-process-transport.ts";
import type { Client } from "#kube/resource.ts";
import { isConflict } from "#kube/transport.ts";
import { step } from "#machines/lib/settle.ts";
import { type RunEvent, restoreRun, runMachine, runStatus } from "#machines/run/machine.ts";
import { type Agent, createAgent } from "#runtime/agent/agent.ts";
import type { AgentDeps, Collections } from "#runtime/agent/deps.ts";
import type { ExecuteRequest } from "#runtime/executor-client.ts";
import { defaultLogLimits } from "#runtime/logs/limits.ts";
import { MemoryReferences } from "#runtime/testing/memory-references.ts";
import { MemorySink } from "#runtime/testing/memory-sink.ts";
import { SimulatedExecutor } from "#runtime/testing/simulated-executor.ts";
import type { SimulatedProgram } from "#runtime/testing/simulated-program.ts";
import { defaultArtifactLimits } from "#stores/artifact-limits.ts";
import { createFilesystemStore } from "#stores/filesystem/store.ts";
import type { Store } from "#stores/port.ts";
import { memoryVolume } from "#stores/testing/memory-store.ts";
import { memoryLogger } from "#system/testing/memory-logger.ts";
import { seededRandom } from "#system/testing/seeded-random.ts";
import { VirtualClock } from "#system/testing/virtual-clock.ts";
import { counted } from "./counted-files.ts";

const addOns = await loadAddOns("agent");

export const pod = { name: "runtime-bash-1", uid: "pod-uid" };
const namespace = "default";

export interface Volumes {
  /** The volume mounted at `/workspace`. */
  readonly files: Files;
  /** The volume of the artifact store. */
  readonly volume: Files;
}

/** Called before and after each of an agent's port calls. It may kill the agent there. */
export type Watcher = (point: string, when: "before" | "after") => void;

/**
 * One Pod with a real agent on the embedded API server, in virtual time. The executor is simulated, and files and
 * artifacts are in memory unless volumes are given. All of them outlive the agent, as in a Pod.
 */
export class AgentFixture {
  readonly clock = new VirtualClock();
  readonly random = seededRandom(7);
  readonly api: ApiServer;
  readonly client: Client;
  readonly files: Files;
  readonly volume: Files;
  readonly store: Store;
  readonly logger = memoryLogger();
  readonly sink = new MemorySink();
  readonly references = new MemoryReferences();
  readonly executor: SimulatedExecutor;
  /** The program of each Run, by Run name. */
  readonly programs = new Map<string, (attempt: number, request: ExecuteRequest) => SimulatedProgram>();
  watcher: Watcher = () => {};
  /** Called before each port call. If it returns a promise, the call waits for it and fails if it rejects. */
  hold: (point: string, args: readonly unknown[]) => Promise<void> | undefined = () => undefined;
  /** Like `hold`, but the call has taken effect, and only its result is delayed. */
  holdResult: (point: string, result: unknown) => Promise<unknown> | undefined = () => undefined;
  /** Waits for other work that takes real time, before the virtual time advances. */
  settle: (() => Promise<void>) | undefined;
  /** The Pod whose agent is started next. */
  identity = pod;
  hasStore = true;
  savesWorkspaces = false;
  protectsTmp = false;
  runtimeUid = "runtime-uid";
  /** The endpoint at which the next agent serves sessions and functions. */
  serviceEndpoint: Promise<RunEndpoint> = Promise.resolve({ protocol: "HTTP", url: "unix:/services" });
  /** The state that the next agent inherits from the previous agent. Defaults to none. */
  collections: Collections | undefined;
  git: AgentDeps["git"] = { fetch: () => Promise.reject(new Error("no git here")) };
  issuer: AgentDeps["issuer"];
  agent: Agent | undefined;
  #alive = { yes: false };
  /** The number of volume calls in progress. */
  #busy = 0;

  constructor({ files, volume }: Partial<Volumes> = {}) {
    const { clock, random } = this;
    this.api = createApiServer({ crds: platformCrds(), clock, random });
    this.client = createClient(memoryTransport(this.api, clock));
    this.files = this.#counted(files ?? new MemoryFiles({ root: "/workspace", now: () => clock.now() }));
    this.volume = this.#counted(volume ?? memoryVolume({ now: () => clock.now() }));
    const owner = { clusterUid: "cluster", namespace };
    this.store = createFilesystemStore({ owner, random, files: this.volume, volumeClaimName: "store" });
    this.executor = new SimulatedExecutor({
      clock,
      random,
      program: (request) => this.#program(request),
      writeFile: async (path, content) => this.files.writeFile(path, content),
    });
  }

  #program(request: ExecuteRequest): SimulatedProgram {
    const { platformEnv = {}, attempt } = request;
    const program = this.programs.get(platformEnv.KRUNTIME_RUN_NAME ?? "");
    return program?.(attempt, request) ?? { durationMs: 10 };
  }

  /** Pauses virtual time during volume calls, because real volumes take real time. */
  #counted(files: Files): Files {
    return counted(files, (change) => {
      this.#busy += change;
    });
  }

  /** Starts an agent process. */
  start(): void {
    const alive = { yes: true };
    this.#alive = alive;
    const guarded = <T extends object>(name: string, port: T): T => this.#guard(name, port, alive);
    this.agent = createAgent({
      client: createClient(guarded("api", memoryTransport(this.api, this.clock))),
      clock: this.clock,
      random: this.random,
      logger: this.logger,
      executor: guarded("executor", this.executor),
      files: guarded("files", this.files),
      trees: memoryTrees(guarded("files", this.files)),
      store: this.hasStore ? guarded("store", this.store) : undefined,
      savedWorkspaces: this.savesWorkspaces ? this.store.workspaces : undefined,
      protectsTmp: this.protectsTmp,
      git: this.git,
      references: guarded("references", this.references),
      issuer: this.issuer,
      sink: guarded("sink", this.sink),
      self: {
        pod: this.identity.name,
        podUid: this.identity.uid,
        namespace,
        runtime: "bash",
        runtimeUid: this.runtimeUid,
        capacity: { runs: 4 },
      },
      serviceEndpoint: this.serviceEndpoint,
      // Simulated programs connect to nothing.
      addOns,
      workers: new Promise(() => {}),
      logLimits: defaultLogLimits,
      artifactLimits: defaultArtifactLimits,
      sweepIntervalMs: 3_600_000,
      ...(this.collections && { collections: this.collections }),
    });
    void this.agent.start().catch(() => {}); // a crash during the start
  }

  /** Kills the agent as SIGKILL would, so that none of its later calls has any effect. */
  crash(): void {
    this.#alive.yes = false;
    this.agent?.stop();
    this.agent = undefined;
  }

  /** Every call of a port is a point at which the agent may die; a dead agent's calls never arrive. */
  #guard<T extends object>(name: string, port: T, alive: { yes: boolean }): T {
    const dead = () => new Error("the agent is dead");
    return new Proxy(port, {
      get: (target, key) => {
        const member: unknown = Reflect.get(target, key, target);
        if (typeof member !== "function" || typeof key !== "string") return member;
        // This method yields items one at a time, and the agent makes other calls in between.
        if (name === "store" && key === "list") return member.bind(target);
        return async (...args: unknown[]) => {
          const point = `${name}.${key}${key === "request" ? ` ${(args[0] as { method: string }).method}` : ""}`;
          if (!alive.yes) throw dead();

          this.watcher(point, "before");
          const hold = this.hold(point, args);
          if (hold !== undefined) await hold;
          if (!alive.yes) throw dead();

          const result: unknown = await Reflect.apply(member, target, args);
          const heldResult = this.holdResult(point, result);
          if (heldResult !== undefined) await heldResult;
          if (!alive.yes) throw dead();

          this.watcher(point, "after");
          if (!alive.yes) throw dead();
          return result;
        };
      },
    });
  }

  async createRun(name: string, spec: Partial<RunSpec> = {}): Promise<Run> {
    const source = { inline: "exit" };
    return this.client.of(runs).create({ metadata: { name, namespace }, spec: { runtime: "bash", source, ...spec } });
  }

  /** Applies an event to a Run as the scheduler or another writer would. */
  async move(name: string, event: RunEvent): Promise<Run> {
    for (;;) {
      const run = await this.run(name);
      const status = runStatus(step(runMachine, restoreRun(run.status), event).snapshot);
      try {
        return await this.client.of(runs).update({ ...run, status }, "status");
      } catch (error) {
        if (!isConflict(error)) throw error;
      }
    }
  }

  assign(name: string): Promise<Run> {
    const { name: podName, uid } = this.identity;
    return this.move(name, { type: "ASSIGN", pod: podName, podUID: uid, now: this.clock.now() });
  }

  run(name: string): Promise<Run> {
    return this.client.of(runs).get({ name, namespace });
  }

  async status(name: string): Promise<RunStatus> {
    return (await this.run(name)).status ?? { phase: "Pending" };
  }

  /** A workspace that is bound to this Pod. */
  async createWorkspace(name: string): Promise<PersistentWorkspace> {
    const created = await this.client.of(persistentWorkspaces).create({
      metadata: { name, namespace, finalizers: ["kruntimes.io/persistent-workspace-cleanup"] },
      spec: { runtime: "bash" },
    });
    const status = { phase: "Bound" as const, boundPod: pod.name, boundPodUID: pod.uid };
    return this.client.of(persistentWorkspaces).update({ ...created, status }, "status");
  }

  /** Advances time one timer at a time until `holds` is true. Fails after the given virtual milliseconds. */
  async until(holds: () => Promise<boolean> | boolean, ms = 600_000): Promise<void> {
    const limit = this.clock.now() + ms;
    for (;;) {
      // Several turns: a chain of promises through the API server takes more than one.
      for (let n = 0; n < 4; n = this.#busy > 0 ? 0 : n + 1) await turn();
      await this.settle?.();
      if (await holds()) return;
      if (this.clock.now() > limit || !this.clock.runNext()) throw new Error("it does not get there");
    }
  }

  /** Waits until the Run has finished or is waiting to be scheduled again. */
  async untilFinished(name: string): Promise<RunStatus> {
    await this.until(async () => !["Scheduled", "Running"].includes((await this.status(name)).phase));
    return this.status(name);
  }
}
