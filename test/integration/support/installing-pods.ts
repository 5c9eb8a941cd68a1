/** Pods that share a store and an API server, and call `obtain` directly. Their volumes are real directories. */
import { readFileSync, writeFileSync } from "node:fs";
import { onTestFinished } from "vitest";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { annotations } from "#api/labels.ts";
import { runtimes, workflowRuns } from "#api/resources.ts";
import { createClient } from "#clients/client.ts";
import { chooseDisk } from "#files/direct-disk.ts";
import { openSystemFiles } from "#files/system-files.ts";
import { systemTrees } from "#files/system-trees.ts";
import { pods } from "#kube/builtin.ts";
import { Installations } from "#runtime/agent/dependencies/cache.ts";
import type { InstallContext } from "#runtime/agent/dependencies/context.ts";
import { PackageMemory } from "#runtime/agent/dependencies/memory.ts";
import { obtain } from "#runtime/agent/dependencies/obtain.ts";
import { shareInstallations } from "#runtime/agent/dependencies/store/create.ts";
import { sweepInstallations } from "#runtime/agent/dependencies/store/sweep.ts";
import { DiskSpace } from "#runtime/agent/storage/disk-space.ts";
import { memoryVolume } from "#stores/testing/memory-store.ts";
import { eventually } from "#system/testing/eventually.ts";
import { Semaphore } from "#util/semaphore.ts";
import { folderOf } from "../../support/folders.ts";
import { AgentFixture } from "./agent-fixture.ts";

const namespace = "default";

export interface PodOptions {
  readonly root?: string;
  readonly runtime?: string;
  readonly imageID?: string;
  readonly env?: { name: string; value: string }[];
  readonly isIsolated?: boolean;
  readonly budgetBytes?: number;
}

export interface StepOptions {
  /** The UID of the WorkflowRun. Default: a new run. */
  readonly run?: string;
  readonly inputs?: string;
  readonly source?: string;
  /** The value of a Secret that the installer uses, or null if that Secret is optional and missing. */
  readonly secret?: string | null;
  /** Runs after the file `version` was written. */
  readonly fill?: (directory: string) => unknown;
}

export type InstallingPod = Awaited<ReturnType<InstallingPods["start"]>>;

export class InstallingPods {
  readonly fixture: AgentFixture;
  /** Each installation gets the next version, as if the index changed all the time. */
  installations = 0;
  #names = 0;

  constructor(storeBytes?: number) {
    let now = () => 0;
    const volume = memoryVolume({ now: () => now(), ...(storeBytes && { capacityBytes: storeBytes }) });
    this.fixture = new AgentFixture({ volume });
    now = () => this.fixture.clock.now();
  }

  async start({
    runtime = "bash",
    imageID = "image@sha256:1",
    env = [],
    budgetBytes = 2 ** 30,
    ...options
  }: PodOptions = {}) {
    const { client, clock, random, logger, executor, store } = this.fixture;
    const spec = { containers: [{ name: "runtime", image: "debian", env }] };
    const ref = { name: runtime, namespace };
    const owner = await client
      .of(runtimes)
      .get(ref)
      .catch(() => client.of(runtimes).create({ metadata: ref, spec: { template: { spec } } }));
    const pod = await client.of(pods).create({ metadata: { name: `pod-${++this.#names}`, namespace }, spec });
    const containerStatuses = [{ name: "runtime", imageID, ready: true, restartCount: 0 }];
    await client.of(pods).update({ ...pod, status: { containerStatuses } }, "status");

    const root = options.root ?? (await folderOf({}));
    const disk = await chooseDisk(root);
    const files = await openSystemFiles(root, disk);
    const shutdown = new AbortController();
    onTestFinished(() => shutdown.abort());

    /** The Pod's calls to the store and the API server. They fail with `failure`, or hang if it is "hang". */
    const network: { calls: number; failure?: Error | "hang" | undefined } = { calls: 0 };
    const remote = <T extends object>(port: T): T =>
      new Proxy(port, {
        get:
          (target, key) =>
          async (...args: unknown[]) => {
            network.calls++;
            if (network.failure === "hang") await new Promise(() => {});
            if (network.failure && port !== client.transport) throw network.failure;
            return Reflect.apply(Reflect.get(target, key) as () => unknown, target, args);
          },
      });
    const deps = {
      client: createClient(remote(client.transport)),
      ...{ clock, random, logger, executor, files, trees: systemTrees(files, disk) },
      self: { pod: pod.metadata.name, podUid: pod.metadata.uid, namespace, runtime, runtimeUid: owner.metadata.uid },
      installationStore: { entries: remote(store.installations), holds: remote(store.installationHolds), budgetBytes },
      ...(options.isIsolated && { isolatedPod: {} }),
    };
    const installations = new Installations(deps, () => true);
    const pools = {
      installations,
      transfer: new Semaphore(2),
      disk: new DiskSpace(deps),
      packages: new PackageMemory(),
      ...shareInstallations(deps, installations, shutdown.signal),
    };
    pools.disk.noteUsage([]);

    const log: string[] = [];
    const step = async ({ run = random.uuid(), inputs = "a", source = "first", secret, fill }: StepOptions = {}) => {
      const metadata = { uid: random.uuid(), annotations: { [annotations.shareGroup]: run } };
      const context = {
        deps,
        pools,
        shutdownSignal: shutdown.signal,
        signal: shutdown.signal,
        attempt: { id: { runUid: metadata.uid }, run: { metadata, spec: {} }, installations: new Set() },
        base: { bootId: "boot" },
        install: {
          env: secret !== undefined ? [{ name: "TOKEN", valueFrom: { secretKeyRef: { name: "s", key: "k" } } }] : [],
        },
        variables: secret ? { env: { TOKEN: secret }, secrets: [secret] } : { env: {}, secrets: [] },
        source: { digest: source },
        note: async (line: string) => void log.push(line),
        announce: async () => {},
      };
      const directory = await obtain(context as unknown as InstallContext, {
        description: "the packages",
        inputs,
        fill: async (installer) => {
          writeFileSync(`${installer.directory}/version`, String(++this.installations));
          await fill?.(installer.directory);
        },
      });
      return { directory, version: Number(readFileSync(`${directory}/version`, "utf8")) };
    };

    const sweepDeps = { client, clock, namespace, runtime: { name: runtime, uid: owner.metadata.uid } };
    return {
      root,
      log,
      network,
      step,
      version: async (options?: StepOptions) => (await step(options)).version,
      sweep: () => sweepInstallations(sweepDeps, deps.installationStore, shutdown.signal),
    };
  }

  /** Returns the names of the archives in the store. */
  async entries(): Promise<string[]> {
    const objects = await this.fixture.store.installations.list();
    return objects.map(({ name }) => name).filter((name) => name.endsWith(".data"));
  }

  async annotate(key: string): Promise<void> {
    const { client, clock, random } = this.fixture;
    await client
      .of(runtimes)
      .patch({ name: "bash", namespace }, { metadata: { annotations: { [key]: random.uuid() } } });
    await clock.settle();
  }

  async createRun(status?: WorkflowRun["status"]): Promise<WorkflowRun> {
    const api = this.fixture.client.of(workflowRuns);
    const jobs = { a: { "runs-on": "bash", steps: [{ run: "true" }] } };
    const run = await api.create({ metadata: { name: `run-${++this.#names}`, namespace }, spec: { jobs } });
    return status === undefined ? run : api.update({ ...run, status }, "status");
  }

  /** Lets virtual time pass until the condition is true. */
  async elapseUntil(description: string, isDone: () => boolean, stepMs = 500): Promise<void> {
    await eventually(description, async () => {
      if (!isDone()) await this.fixture.clock.elapse(stepMs);
      return isDone();
    });
  }
}
