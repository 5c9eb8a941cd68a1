import { createClient } from "#clients/client.ts";
import { createRecorder } from "#kube/events.ts";
import { httpTransport } from "#kube/http-transport.ts";
import { createLeaseElection } from "#kube/lease.ts";
import type { Recorder } from "#kube/recorder.ts";
import type { Client } from "#kube/resource.ts";
import type { BasePorts } from "#system/ports.ts";
import { errorMessage } from "#util/error-message.ts";
import { deploymentAccess } from "./deployment-access.ts";
import { type ComponentFlags, UsageError } from "./flags.ts";
import { serveHttp } from "./http-server.ts";
import { type ExposedMetric, single } from "./metrics.ts";
import { probeRoutes } from "./probes.ts";

/** The context that a component uses while it is the leader. */
export interface ComponentContext extends BasePorts {
  /** A client whose calls fail immediately once leadership is lost. */
  readonly client: Client;
  readonly recorder: Recorder;
  /** Aborted when the work must stop. */
  readonly signal: AbortSignal;
  /** Call this once the work has started and the caches are synced. */
  readonly started: () => void;
  /** Registers the metrics of the work for scraping. */
  readonly showMetrics: (metrics: () => readonly ExposedMetric[]) => void;
}

export interface ComponentOptions extends BasePorts {
  /** `scheduler` or `controller`. It is used in logs, in the Lease `kruntimes-<name>` and as the source of Events. */
  readonly name: string;
  readonly flags: ComponentFlags;
  readonly env: Readonly<Record<string, string | undefined>>;
  /** Aborted when the process is asked to shut down. */
  readonly shutdown: AbortSignal;
  /** Works until the signal is aborted. */
  readonly work: (work: ComponentContext) => Promise<void>;
}

/**
 * A failover must finish within 20 seconds. The Lease of a vanished holder is acquired after at most
 * {@link leaseDurationMs} + 1.2 x {@link retryPeriodMs}, and then the caches sync.
 */
const leaseDurationMs = 12_000;
const renewDeadlineMs = 8_000;
const retryPeriodMs = 2_000;

type State = "standby" | "starting" | "working" | "over";

/**
 * Runs a component with one leader and standby replicas. Returns true after a requested shutdown. Returns false if the
 * Lease was lost; the process should then exit, so that it restarts with a clean state.
 */
export async function runComponent(options: ComponentOptions): Promise<boolean> {
  const { name, flags, clock, random, logger, shutdown } = options;
  const access = await componentAccess(options);
  const transport = httpTransport({ ...access, clock, random, logger, userAgent: `kruntimes-${name}` });
  const client = createClient(transport);
  const { POD_NAME: pod = "local", POD_UID: podUid } = options.env;
  // The UID is shortened, because the identity must fit into the 128 characters of an Event's `reportingInstance`.
  const podPrefix = podUid ? `${pod}_${podUid.slice(0, 8)}_` : `${pod}_`;
  const identity = podPrefix + random.uuid();
  let state: State = "standby";
  let workMetrics: () => readonly ExposedMetric[] = () => [];

  const leading = () => (state === "starting" || state === "working" ? 1 : 0);
  const probes = await serveHttp({
    port: flags.port,
    logger,
    routes: probeRoutes({
      notReady: () => (state === "starting" ? "the caches have not synced yet" : undefined),
      metrics: () => [
        single("kruntimes_leader", "gauge", "1 if this replica is the leader, and 0 otherwise.", leading()),
        ...workMetrics(),
      ],
    }),
  });

  async function lead(work: Pick<ComponentContext, "client" | "signal">): Promise<void> {
    state = "starting";
    const recorder = createRecorder({
      client: work.client,
      clock,
      random,
      logger,
      component: `kruntimes.io/${name}`,
      instance: identity,
    });
    try {
      await options.work({
        ...work,
        recorder,
        clock,
        random,
        logger,
        started: () => {
          if (state === "starting") state = "working";
        },
        showMetrics: (metrics) => {
          workMetrics = metrics;
        },
      });
    } finally {
      state = "over";
      await recorder.close();
    }
  }

  try {
    if (!flags.leaderElect) await lead({ client, signal: shutdown });
    else {
      const election = createLeaseElection({
        client,
        namespace: flags.namespace,
        name: `kruntimes-${name}`,
        identity,
        // A leader exits during an outage of the API server, and cannot release its Lease. The kubelet starts this
        // process only after the previous process in the same Pod has exited.
        hasExited: (holder) => Boolean(podUid) && holder.startsWith(podPrefix),
        clock,
        random,
        logger,
        leaseDurationMs,
        renewDeadlineMs,
        retryPeriodMs,
      });
      await election.run(lead, shutdown);
    }

    return shutdown.aborted;
  } finally {
    await probes.close();
    await transport.close();
  }
}

/** `$KUBECONFIG` is ignored on purpose, so that a component never starts working on a cluster by accident. */
async function componentAccess({ name, flags, env }: ComponentOptions): ReturnType<typeof deploymentAccess> {
  try {
    if (flags.kubeconfig === undefined) return await deploymentAccess(env);

    // Loaded lazily, because a component in a Pod does not need it.
    const { loadClusterAccess } = await import("#kube/kubeconfig.ts");
    return loadClusterAccess({ file: flags.kubeconfig, as: flags.as }, env);
  } catch (error) {
    const advice = flags.kubeconfig === undefined ? "; outside a cluster, pass --kubeconfig" : "";
    throw new UsageError(name, errorMessage(error) + advice);
  }
}
