import { dirname } from "node:path";
import { podPaths } from "#api/runtimes/pod-layout.ts";
import { createClient } from "#clients/client.ts";
import { chooseDisk } from "#files/direct-disk.ts";
import { inotifyWatcher } from "#files/inotify-watcher.ts";
import { openSystemFiles, SystemFiles } from "#files/system-files.ts";
import { systemTrees } from "#files/system-trees.ts";
import { httpTransport } from "#kube/http-transport.ts";
import { apiAccess } from "#process/api-access.ts";
import type { EarlyPort } from "#process/early-port.ts";
import { type ServeOptions, serveHttp } from "#process/http-server.ts";
import { probeRoutes } from "#process/probes.ts";
import { directorySize, diskUsage } from "#runtime/executor/usage/disk-reader.ts";
import type { ExecutorClient } from "#runtime/executor-client.ts";
import { connectExecutor } from "#runtime/link/connect.ts";
import { defaultLogLimits } from "#runtime/logs/limits.ts";
import { LogSpool } from "#runtime/logs/spool.ts";
import { createStreamSink } from "#runtime/logs/stream-sink.ts";
import { noReferences } from "#runtime/references/port.ts";
import { cachingReader, systemReferences } from "#runtime/references/system-references.ts";
import { createSystemGit, removeLeftClones } from "#runtime/source/system-git.ts";
import { artifactLimitsFor } from "#stores/artifact-limits.ts";
import { countedStore, type StoreErrors } from "#stores/counted.ts";
import { openStore } from "#stores/drivers.ts";
import { createLogger, systemClock, systemRandom } from "#system/adapters.ts";
import type { AgentAddOn } from "./add-on.ts";
import { type Agent, createAgent } from "./agent.ts";
import { collectionMarks } from "./artifacts/collection-marks.ts";
import { openIsolatedPod } from "./attempts/isolated-pod.ts";
import { CacheKeeper } from "./caches/cache-keeper.ts";
import { findChanges } from "./dependencies/find-changes.ts";
import { createDrain } from "./drain.ts";
import { type AgentFlags, parseFlags } from "./flags.ts";
import { TokenIssuer } from "./identity/token-issuer.ts";
import { LogKeeper } from "./logs/log-keeper.ts";
import { agentRoutes } from "./probes.ts";
import { SourceReads } from "./reads/source-reads.ts";
import { reportConfinement } from "./report-confinement.ts";
import { openServices } from "./services/open-services.ts";
import { MachinePython } from "./tasks/machine-python.ts";
import { listenForWorkers, maxAnswerBytes } from "./workers/worker-port.ts";

/** Part of the 30 seconds between the end of a drain and SIGKILL. The executor uses a few of those seconds first. */
const finalReportMs = 20_000;

/** `kruntimes agent`: the process in the container `runtimed`. Ends with SIGTERM. */
export async function main(args: readonly string[], addOns: readonly AgentAddOn[], early?: EarlyPort): Promise<void> {
  const flags = parseFlags(args, process.env);
  const logger = createLogger("agent", "info");
  // While the Pod's log begins with this line, readers know that the node has not removed any records. It goes to
  // stdout with the records, because a local cluster stores stderr in a separate file.
  createLogger("agent", "info", 1).info("starting");
  const access = apiAccess(process.env);
  const client = createClient(
    httpTransport({
      ...access,
      clock: systemClock,
      random: systemRandom,
      logger,
      userAgent: "kruntimes-agent",
    }),
  );
  const ports = { client, clock: systemClock, random: systemRandom, logger };
  const owner = {
    clusterUid: flags.clusterUid,
    namespace: flags.self.namespace,
    previousClusters: flags.previousClusters,
  };
  const { workspaceRoot } = flags;
  const opened = await openStore(flags.store, { ...ports, owner, workspaceRoot, readSecret: cachingReader() });
  const storeErrors = { put: 0, open: 0, delete: 0, log: 0 };
  const store = opened && countedStore(opened, storeErrors);
  const { keptLogs } = flags;
  const logStore = keptLogs?.budgetBytes ? store?.logs : undefined;
  const isIsolated = flags.isolatedPodFile !== undefined;
  const keeper =
    keptLogs &&
    new LogKeeper({
      ...ports,
      ...keptLogs,
      store: logStore,
      spool: new LogSpool(keptLogs.spool),
      keepsEmpty: isIsolated,
    });

  if (flags.isReader) {
    process.once("SIGTERM", () => process.exit(0));
    await openServices(flags, { ...ports, addOns, keeper, store, find: () => undefined });
    const routes = probeRoutes({ notReady: () => undefined, metrics: () => [] });
    if (flags.port !== undefined) await serveHttp({ port: flags.port, early, logger, routes });
    return;
  }

  const executor = connectExecutor(flags.socket);
  const disk = await chooseDisk(flags.workspaceRoot);
  const files = await openSystemFiles(flags.workspaceRoot, disk);
  const volume = (view: SystemFiles) => ({
    files: view,
    trees: systemTrees(view, disk),
    git: createSystemGit({ clock: systemClock, files: view, environment: process.env }),
  });
  // On Kubernetes, the temporary directory is private to the agent, and survives a container restart.
  if (flags.port !== undefined) await removeLeftClones();

  const serviceEndpoint = openServices(flags, {
    ...ports,
    addOns,
    keeper,
    store,
    find: (uid) => agent.service(uid),
    opening: (uid) => agent.opening(uid),
  });
  const agent: Agent = createAgent(
    {
      ...ports,
      addOns,
      keeper,
      executor,
      ...volume(files),
      diskUsage,
      findChanges,
      sourceReads: new SourceReads(() =>
        inotifyWatcher(disk).catch((error: unknown) => {
          logger.warn("cannot observe which files programs open, so every file counts as opened", { error });
          return undefined;
        }),
      ),
      directorySize,
      volumeOf(run) {
        const root = addOns.map((addOn) => addOn.volumeRoot?.(flags, files.realRoot, run, logger)).find(Boolean);
        return root ? volume(new SystemFiles(root, files.realRoot, disk)) : undefined;
      },
      store,
      savedWorkspaces: store?.workspaces,
      caches: store && new CacheKeeper({ ...ports, store: store.caches, budgetBytes: flags.cacheBudgetBytes }),
      installationStore: store && {
        entries: store.installations,
        holds: store.installationHolds,
        budgetBytes: flags.installationBudgetBytes,
      },
      references: flags.references === undefined ? noReferences : systemReferences(flags.references),
      issuer:
        flags.identity &&
        new TokenIssuer(flags.identity, {
          ...access,
          ...flags.self,
          transport: client.transport,
          printCommand: [`${podPaths.executor}/kruntimes`, "print"],
        }),
      sink: createStreamSink(process.stdout, keeper?.copy),
      self: flags.self,
      protectsTmp: flags.port !== undefined && !isIsolated,
      ...(flags.port === undefined && { machinePython: new MachinePython() }),
      ...(flags.isolatedPodFile !== undefined && { isolatedPod: openIsolatedPod(flags.isolatedPodFile) }),
      ...(serviceEndpoint !== undefined && { serviceEndpoint }),
      workers: listenForWorkers(`${dirname(flags.socket)}/workers.sock`, maxAnswerBytes, systemClock),
      logLimits: defaultLogLimits,
      artifactLimits: artifactLimitsFor(flags.maxArtifactBytes),
      artifactRetentionMs: flags.artifactRetentionMs,
      sweepIntervalMs: flags.sweepIntervalMs,
      gracePeriodMs: flags.gracePeriodMs,
      hasArchive: flags.hasArchive,
      // As with clones, the directory is only private on Kubernetes.
      ...(flags.port !== undefined && {
        collections: collectionMarks({ client, clock: systemClock, logger, self: flags.self }),
      }),
    },
    (ready) => process.send?.({ ready }),
  );
  if (flags.port === undefined) {
    process.once("SIGTERM", () => void drainLocalPod(agent, executor, flags).finally(() => process.exit(0)));
  } else {
    await serveKubelet(agent, { ...ports, self: flags.self, storeErrors }, flags.drainMs, { port: flags.port, early });
  }

  await agent.start();
  void reportConfinement({ ...ports, executor, self: flags.self });
}

/**
 * A local cluster kills all processes of a Pod when its agent exits, so the agent first gives them their grace period.
 */
async function drainLocalPod(
  agent: Agent,
  executor: ExecutorClient,
  { drainMs, gracePeriodMs }: AgentFlags,
): Promise<void> {
  await agent.drain(drainMs);
  if (gracePeriodMs === undefined) return;

  agent.stop();
  const executions = await executor.list();
  await Promise.all(executions.map((execution) => executor.cancel(execution, gracePeriodMs)));
}

/**
 * On Kubernetes, the drain runs in the preStop hook of the container `runtime`. SIGTERM arrives after that container
 * has exited, so only the results remain to be written. SIGTERM without a drain means that only the agent is
 * restarting: programs keep running, and the next agent process resumes them.
 */
async function serveKubelet(
  agent: Agent,
  deps: Parameters<typeof createDrain>[0] & { readonly storeErrors: StoreErrors },
  drainMs: number,
  address: Pick<ServeOptions, "port" | "early">,
): Promise<void> {
  const drain = createDrain(deps, agent, drainMs);
  await serveHttp({ ...address, logger: deps.logger, routes: agentRoutes(agent, drain, deps.storeErrors) });
  process.once("SIGTERM", () => {
    deps.logger.info("ending", { drained: drain.confirmed });
    // In a terminating namespace, nobody needs the results.
    const finalReport = drain.confirmed === "deleted" ? agent.drain(finalReportMs) : Promise.resolve(agent.stop());
    void finalReport.then(() => process.exit(0));
  });
}
