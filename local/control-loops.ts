/** Starts the components of a local cluster that watch objects and act on them. */
import { loadAddOns } from "#add-ons/index.ts";
import type { Archive } from "#archive/port.ts";
import { type ControllerSettings, createControllers } from "#controllers/index.ts";
import { createScheduler } from "#controllers/scheduler/index.ts";
import { namespaces } from "#kube/builtin.ts";
import { createRecorder } from "#kube/events.ts";
import { createReplicaSetController } from "#local/replicaset/index.ts";
import type { BasePorts } from "#system/ports.ts";
import { FinishedJobs } from "./node/finished-jobs.ts";
import { createNode, type LocalNode } from "./node/node.ts";
import { watchRunActivity } from "./node/run-activity.ts";
import { systemDirectories } from "./node/system-directories.ts";
import { systemProcesses } from "./node/system-processes.ts";
import type { ServedApi } from "./serve-api.ts";

export interface ControlLoopOptions extends BasePorts {
  /** Command that takes a component and its flags, e.g. `[node, bin/kruntimes.mjs]`. */
  readonly entry: readonly string[];
  /**
   * The TTL of a finished job's workspace, in seconds. The default is one hour, which leaves time to inspect the files.
   */
  readonly jobWorkspaceTtlSeconds?: number;
  /** How often artifact stores are swept, and which other clusters' data they may contain. */
  readonly pool?: Pick<ControllerSettings["pool"], "sweepIntervalMs" | "previousClusters">;
  /** The retention of archived runs. Only a cluster with `sqlite` storage has an archive. */
  readonly archive?: ControllerSettings["archive"];
}

const defaultJobWorkspaceTtlSeconds = 3600;

/** How long completed WorkflowActions are kept for inspection. */
const actionTtlSeconds = 86_400;

/** The kruntimes image in Pod templates. A local cluster never pulls it. */
const platformImage = "kruntimes:local";

/** Resolves when the scheduler, the controllers and the node have started. */
export async function startControlLoops(
  options: ControlLoopOptions,
  served: ServedApi,
  archive: Archive | undefined,
  cleanup: AsyncDisposableStack,
): Promise<LocalNode> {
  const { clock, random, logger } = options;
  const { client, layout, logs, endpoint } = served;
  const deps = { client, clock, random, logger };

  // 1. Create the components that also run on Kubernetes.
  const system = await client.of(namespaces).get({ name: "kube-system" });
  const scheduler = createScheduler(deps);
  const recorder = createRecorder({ ...deps, component: "kruntimes.io/controller", instance: "local" });
  cleanup.defer(() => recorder.close());
  const controllers = createControllers(
    { ...deps, client: served.controllerClient, recorder, archive },
    {
      addOns: await loadAddOns("controller"),
      pool: {
        ...options.pool,
        image: platformImage,
        clusterUid: system.metadata.uid,
        keepsPodsForFailedJobs: true,
        activityOf: watchRunActivity(clock),
      },
      workflow: { workspaceTtlSeconds: options.jobWorkspaceTtlSeconds ?? defaultJobWorkspaceTtlSeconds },
      actions: { ttlSeconds: actionTtlSeconds },
      archive: options.archive,
    },
  );

  // 2. Create the substitutes for the ReplicaSet controller and the kubelet.
  const replicaSets = createReplicaSetController(deps);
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
      KRUNTIMES_RESERVED_PORTS: served.reservedPorts.join(","),
    },
  });

  // 3. Start them together.
  const shutdown = new AbortController();
  const trimming = new FinishedJobs({ ...deps, layout }).run(shutdown.signal);
  cleanup.defer(async () => {
    shutdown.abort();
    await Promise.all([trimming, scheduler.stop(), controllers.stop(), replicaSets.stop(), node.stop()]);
  });
  await Promise.all([
    node.start(shutdown.signal),
    replicaSets.start(shutdown.signal),
    controllers.start(shutdown.signal),
    scheduler.start(shutdown.signal),
  ]);

  return node;
}
