import { tlsLink } from "#agent-link/links.ts";
import { SessionRelay } from "#agent-link/session-relay.ts";
import { archiveFromEnv } from "#archive/from-env.ts";
import { withArchive } from "#clients/archive-client.ts";
import { createClient } from "#clients/client.ts";
import { httpTransport } from "#kube/http-transport.ts";
import type { CertificateUse } from "#process/certificate-expiry.ts";
import { single } from "#process/metrics.ts";
import { lingerMs } from "#process/server-limits.ts";
import { servingComponent } from "#process/serving-component.ts";
import { AccessControl } from "#serving/access/access.ts";
import { FunctionRouter } from "#serving/functions/router.ts";
import { ArchiveReader } from "../archive/reader.ts";
import { addArchiveRoutes } from "../archive/routes.ts";
import { artifactApi } from "../artifacts/routes.ts";
import { withPastReplicas } from "../functions/past-replicas.ts";
import { functionApi } from "../functions/routes.ts";
import { groups } from "../groups.ts";
import { keptLogs } from "../kept-logs/kept-logs.ts";
import { createLogService } from "../logs/service.ts";
import { clusterRuns } from "../pod-logs/cluster-runs.ts";
import { podLogs } from "../pod-logs/pod-logs.ts";
import { addResultsRoutes } from "../results/routes.ts";
import { addUploadRoutes } from "../uploads/routes.ts";
import { Counters, streamMetrics } from "./exposition.ts";
import { parseFlags } from "./flags.ts";
import { serveApi } from "./https-server.ts";
import { addLogRoutes } from "./log-routes.ts";
import type { RequestHeaders } from "./request-header.ts";
import { addPortUrlRoute, addSessionRoutes } from "./session-routes.ts";
import { watchRequestHeaders } from "./watched-config.ts";

const certificateUse: CertificateUse = {
  of: "the run-extension-api",
  without: "no log can be read and no namespace can be deleted",
};

/** `kruntimes run-extension-api`: serves the aggregated APIs. All replicas are active. */
export async function main(args: readonly string[]): Promise<void> {
  const flags = parseFlags(args);
  const component = await servingComponent("run-extension-api", flags);
  const { ports, access, shutdown, pod } = component;
  const { clock, logger } = ports;
  const userAgent = "kruntimes-run-extension-api";
  const client = createClient(httpTransport({ ...access, ...ports, userAgent }));

  let useRequestHeaders: ((headers: RequestHeaders) => void) | undefined;
  let isReady = false;
  const counters = new Counters();
  const logs = podLogs({ client, ...ports });
  const { installation } = flags;
  const link = tlsLink({ client, ...ports, installation, caller: "run-extension-api", replica: pod, signal: shutdown });
  const sessions = new SessionRelay(client, link);
  const router = new FunctionRouter({ ...ports, client, link, installation, replica: pod });
  const kept = installation && keptLogs({ client, clock, link });
  const archive = await archiveFromEnv(process.env);
  const reader = archive && new ArchiveReader(archive, { client, ...ports }, installation);
  const clientWithArchive = reader === undefined ? client : withArchive(client, reader.get);
  const runs = withPastReplicas(clusterRuns({ client: clientWithArchive, ...ports }), { client, clock, link });
  const service = createLogService({ clock, runs, logs, ...(kept && { kept }) });
  const probes = await component.serveProbes({
    notReady: () =>
      isReady ? undefined : "the aggregation layer's authentication configuration has not been loaded yet",
    metrics: () => [
      ...counters.metrics(),
      ...router.metrics.collect(),
      ...streamMetrics({ ...service.stats(), ...logs.stats() }),
      single(
        "kruntimes_run_extension_api_session_connections",
        "gauge",
        "Number of open session connections.",
        sessions.connections,
      ),
    ],
  });

  await router.start();
  let requestHeaders = await watchRequestHeaders({ client, ...ports }, (next) => useRequestHeaders?.(next), shutdown);
  const api = await serveApi({
    port: flags.port,
    pair: component.initialPair,
    requestHeaders,
    logger,
    lingerMs,
    onResponse: (code) => counters.countResponse(code),
    routes: (app) => {
      const checks = { access: new AccessControl({ transport: client.transport, clock }) };
      addSessionRoutes(app, sessions, checks);
      addPortUrlRoute(app, { client, clock, portSite: flags.portSite }, checks);
      app.register(
        functionApi({
          ...ports,
          client,
          router,
          requesterOf: ({ caller: { user, ...identity } }) => ({ username: user, ...identity }),
          requestHeaders: () => requestHeaders,
        }),
      );
      app.register(artifactApi({ client, clock, link, userOf: ({ caller }) => caller.user }));
      addUploadRoutes(app, { client, clock, link });
      addResultsRoutes(app, { client: clientWithArchive, clock, link });
      addArchiveRoutes(app, reader, clock);
      const documents = { ...groups.uploads.discovery, ...groups.results.discovery };
      for (const [path, document] of Object.entries(documents)) app.get(path, () => document);
      addLogRoutes(app, {
        service,
        clock,
        logger,
        shutdownSignal: shutdown,
        sent: (records, bytes) => counters.sent(records, bytes),
      });
    },
  });
  useRequestHeaders = (next) => {
    requestHeaders = next;
    api.useRequestHeaders(next);
  };

  isReady = true;
  const recorder = component.recordExpiry(certificateUse, client);
  await component.untilShutdown(api, probes);
  await Promise.all([api.close(), probes.close(), recorder.close()]);
  await router.close();
  process.exit(0);
}
