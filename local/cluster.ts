import { socketLink } from "#agent-link/links.ts";
import { SessionRelay } from "#agent-link/session-relay.ts";
import { platformCrds } from "#apiserver/crds.ts";
import { withExtensions } from "#apiserver/extensions.ts";
import { bearerCheck } from "#apiserver/http/bearer.ts";
import { createFront } from "#apiserver/http/front.ts";
import { portForward } from "#apiserver/http/port-forward.ts";
import { type OnExchange, recordApi, recordHttp } from "#apiserver/http/recorder.ts";
import { type ApiServer, createApiServer } from "#apiserver/index.ts";
import { clientLibraryModels } from "#apiserver/openapi/model-files.ts";
import { createModels } from "#apiserver/openapi/models.ts";
import { keepPrivate } from "#apiserver/sqlite/private-file.ts";
import type { Archive } from "#archive/port.ts";
import { type ControllerSettings, createControllers } from "#controllers/index.ts";
import { createScheduler } from "#controllers/scheduler/index.ts";
import { ArchiveReader } from "#extension-api/archive/reader.ts";
import { groups } from "#extension-api/groups.ts";
import { withArchive } from "#kube/archive-client.ts";
import { namespaces } from "#kube/builtin.ts";
import { createClient } from "#kube/client.ts";
import { createRecorder } from "#kube/events.ts";
import { type ApiHandler, memoryTransport } from "#kube/in-process-transport.ts";
import type { Client } from "#kube/resource.ts";
import { createReplicaSetController } from "#local/replicaset/index.ts";
import type { Clock, Logger, Random } from "#system/ports.ts";
import { localAdmission, localMutation } from "./admission.ts";
import { localArchiveApi } from "./archive-api.ts";
import { startLocalFunctions } from "./functions.ts";
import { startLocalGateway } from "./gateway.ts";
import { controllerUser, tokenUser } from "./identities.ts";
import { localLogs } from "./logs/index.ts";
import { localPodLogs } from "./logs/pod-log.ts";
import { FileLines } from "./node/file-lines.ts";
import { nodeLayout } from "./node/layout.ts";
import { createNode, type LocalNode } from "./node/node.ts";
import { PodLogs } from "./node/pod-logs.ts";
import { openSocketRoot } from "./node/socket-root.ts";
import { systemDirectories } from "./node/system-directories.ts";
import { systemProcesses } from "./node/system-processes.ts";
import { podPort } from "./pod-ports.ts";
import { localResults } from "./results.ts";
import { localPortUrls, serveLocalPorts } from "./session-ports.ts";
import { sessionUpgrades } from "./session-upgrades.ts";
import { stateLayout } from "./state/layout.ts";
import { openState, type StorageChoice } from "./state/state.ts";
import { localUploads } from "./uploads.ts";

export interface ClusterOptions {
  /** The directory for all files of the cluster. It must exist, and no other process may use it. */
  readonly stateDirectory: string;
  /** Default: `memory`, which is lost when the process exits. */
  readonly storage?: StorageChoice;
  /** Command that takes a component and its flags, e.g. `[node, bin/kruntimes.mjs]`. */
  readonly entry: readonly string[];
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  /**
   * The TTL of a finished job's workspace, in seconds. The default is one hour, which leaves time to inspect the files.
   */
  readonly jobWorkspaceTtlSeconds?: number;
  /** How often artifact stores are swept, and which other clusters' data they may contain. */
  readonly pool?: Pick<ControllerSettings["pool"], "sweepIntervalMs" | "previousClusters">;
  /** The retention of archived runs. Only a cluster with `sqlite` storage has an archive. */
  readonly archive?: ControllerSettings["archive"];
  /** Replaces the SQLite archive. The caller closes it. */
  readonly archiveDatabase?: Archive | undefined;
  /** Called with every API request and its response, for diagnostics and recordings. */
  readonly onExchange?: OnExchange;
}

/** A cluster that runs in this process. Only agents and executors run as separate processes. */
export interface Cluster {
  readonly client: Client;
  readonly api: ApiServer;
  /** Address for the node's processes, with the token in the state directory. */
  readonly url: string;
  /** Path of the kubeconfig for kubectl and krt. */
  readonly kubeconfig: string;
  readonly node: LocalNode;
  readonly logs: PodLogs;
  /** Stops the cluster. When it resolves, no Pod process is left. */
  stop(): Promise<void>;
}

const defaultJobWorkspaceTtlSeconds = 3600;

/** How long completed WorkflowActions are kept for inspection. */
const actionTtlSeconds = 86_400;

/** The kruntimes image in Pod templates. A local cluster never pulls it. */
const platformImage = "kruntimes:local";

/**
 * Starts API server, scheduler, controllers and node.
 *
 * @throws StateInUseError when another process uses the state directory
 */
export async function startCluster(options: ClusterOptions): Promise<Cluster> {
  // Components are stopped in reverse order, at shutdown or if a later component fails to start.
  const cleanup = new AsyncDisposableStack();
  try {
    return await start(options, cleanup);
  } catch (error) {
    await cleanup.disposeAsync();
    throw error;
  }
}

async function openArchive(stateDirectory: string): Promise<Archive> {
  const file = stateLayout(stateDirectory).archive;
  keepPrivate(file);
  return (await import("#archive/sqlite.ts")).sqliteArchive(file);
}

async function start(options: ClusterOptions, cleanup: AsyncDisposableStack): Promise<Cluster> {
  const state = openState(options.stateDirectory, options.storage ?? "memory", options);
  cleanup.defer(() => state.release());
  const ownArchive =
    options.storage === "sqlite" && !options.archiveDatabase ? await openArchive(options.stateDirectory) : undefined;
  cleanup.defer(() => ownArchive?.close());
  const archive = options.archiveDatabase ?? ownArchive;
  const { clock, random, logger } = options;
  const shutdown = new AbortController();
  const client = createClient(
    memoryTransport({ handle: (r) => inProcess.handle(r), watch: (r) => inProcess.watch(r) }, clock),
  );
  const api = createApiServer({
    crds: platformCrds(),
    admission: [localAdmission(() => client, clock)],
    mutation: localMutation(() => client, clock),
    storage: state.storage,
    clock,
    random,
  });
  cleanup.defer(() => api.close());
  const socketRoot = openSocketRoot(options.stateDirectory, state.credentials.token, clock);
  cleanup.defer(() => socketRoot.close());
  const layout = nodeLayout(options.stateDirectory, socketRoot.path);
  const files = new FileLines();
  cleanup.defer(() => files.close());
  const logs = new PodLogs(files);
  const deps = { client, clock, random, logger };
  const link = socketLink((podUid) => layout.serviceSocket(podUid));
  const portServer = await serveLocalPorts({ ...deps, link }, state.credentials.token);
  cleanup.defer(() => portServer.close());
  const reader = archive && new ArchiveReader(archive, deps);
  const clientWithArchive = reader === undefined ? client : withArchive(client, reader.get);
  const extensions = {
    ...localPortUrls({ ...deps, portSite: portServer.site }, groups.sessions.discovery),
    ...localLogs({ ...deps, client: clientWithArchive, layout, logs, link }),
    ...localUploads({ ...deps, link }, groups.uploads.discovery),
    ...localResults({ ...deps, client: clientWithArchive, link }),
    ...(reader && localArchiveApi(reader, clock)),
  };
  const { onExchange } = options;
  const served = withExtensions(api, extensions);
  const recorded = (handler: ApiHandler) => (onExchange === undefined ? handler : recordApi(handler, onExchange));
  const inProcess = recorded(served);
  const ofController = recorded(withExtensions(api.as(controllerUser), extensions));
  const authorized = bearerCheck(state.credentials.token);
  const front = createFront({
    api,
    clock,
    models: createModels(clientLibraryModels()),
    authorized,
    user: tokenUser,
    extensions,
    podLog: localPodLogs({ client, clock, layout, logs }),
  });
  const ports = portForward({ authorized, resolve: podPort(client, layout) });
  const upgrades = sessionUpgrades(new SessionRelay(client, link), authorized, ports);
  const { router, serve: direct } = await startLocalFunctions({ ...deps, link });
  cleanup.defer(() => router.close());
  const endpoint = await state.serve(onExchange === undefined ? front : recordHttp(front, onExchange), {
    upgrades,
    direct,
  });
  cleanup.defer(() => endpoint.close());

  const system = await client.of(namespaces).get({ name: "kube-system" });
  const scheduler = createScheduler(deps);
  const recorder = createRecorder({ ...deps, component: "kruntimes.io/controller", instance: "local" });
  cleanup.defer(() => recorder.close());
  const controllers = createControllers(
    { ...deps, client: createClient(memoryTransport(ofController, clock)), recorder, archive },
    {
      pool: { ...options.pool, image: platformImage, clusterUid: system.metadata.uid, keepsPodsForFailedJobs: true },
      workflow: { workspaceTtlSeconds: options.jobWorkspaceTtlSeconds ?? defaultJobWorkspaceTtlSeconds },
      actions: { ttlSeconds: actionTtlSeconds },
      archive: options.archive,
    },
  );
  const replicaSets = createReplicaSetController(deps);
  const gateway = await startLocalGateway({
    ...deps,
    link,
    router,
    credentials: state.credentials,
    authorized,
    url: endpoint.url,
    portSite: portServer.site,
  });
  cleanup.defer(() => gateway.close());
  const node = createNode({
    ...deps,
    layout,
    processes: systemProcesses(options.entry, layout, clock),
    directories: systemDirectories,
    logs,
    agentEnv: {
      KRUNTIMES_API_SERVER: endpoint.url,
      KRUNTIMES_TOKEN_FILE: layout.tokenFile,
      KRUNTIMES_SESSION_LINKS: layout.sessionLinks,
      KRUNTIMES_RESERVED_PORTS: [new URL(endpoint.url).port, ...gateway.ports, portServer.port].join(","),
    },
  });
  cleanup.defer(async () => {
    shutdown.abort();
    await Promise.all([scheduler.stop(), controllers.stop(), replicaSets.stop(), node.stop()]);
  });
  await Promise.all([
    node.start(shutdown.signal),
    replicaSets.start(shutdown.signal),
    controllers.start(shutdown.signal),
    scheduler.start(shutdown.signal),
  ]);

  return {
    client,
    api,
    url: endpoint.url,
    kubeconfig: endpoint.kubeconfig,
    node,
    logs,
    stop: () => cleanup.disposeAsync(),
  };
}
