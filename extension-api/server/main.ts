import { tlsLink } from "#agent-link/links.ts";
import { SessionRelay } from "#agent-link/session-relay.ts";
import { createClient } from "#kube/client.ts";
import { createRecorder } from "#kube/events.ts";
import { httpTransport } from "#kube/http-transport.ts";
import { createLogger, systemClock, systemRandom } from "#kube/system.ts";
import { apiAccess } from "#process/api-access.ts";
import { type CertificateUse, warnOfExpiry } from "#process/certificate-expiry.ts";
import { expiryOf, followKeyPair, readKeyPair } from "#process/certificate-files.ts";
import { untilAborted } from "#process/component.ts";
import { serveHttp } from "#process/http-server.ts";
import { single } from "#process/metrics.ts";
import { probeRoutes } from "#process/probes.ts";
import { lingerMs } from "#process/server-limits.ts";
import { shutdownSignal } from "#process/signals.ts";
import { FunctionRouter } from "#serving/functions/router.ts";
import { functionApi } from "../functions/routes.ts";
import { groups } from "../groups.ts";
import { keptLogs } from "../kept-logs/kept-logs.ts";
import { createLogService } from "../logs/service.ts";
import { clusterRuns } from "../pod-logs/cluster-runs.ts";
import { podLogs } from "../pod-logs/pod-logs.ts";
import { addResultsRoute } from "../results/routes.ts";
import { addUploadRoutes } from "../uploads/routes.ts";
import { Counters, streamMetrics } from "./exposition.ts";
import { parseFlags } from "./flags.ts";
import { serveApi } from "./https-server.ts";
import { addLogRoutes } from "./log-routes.ts";
import type { RequestHeaders } from "./request-header.ts";
import { requireCreate } from "./session-permission.ts";
import { addPortUrlRoute, addSessionRoutes } from "./session-routes.ts";
import { watchRequestHeaders } from "./watched-config.ts";

const certificateUse: CertificateUse = {
  of: "the run-extension-api",
  without: "no log can be read and no namespace can be deleted",
};

/** `kruntimes run-extension-api`: serves the aggregated APIs. All replicas are active. */
export async function main(args: readonly string[]): Promise<void> {
  const flags = parseFlags(args);
  const ports = { clock: systemClock, random: systemRandom, logger: createLogger("run-extension-api", flags.logLevel) };
  const { clock, logger } = ports;
  const shutdown = shutdownSignal(logger);
  const userAgent = "kruntimes-run-extension-api";
  const client = createClient(httpTransport({ ...apiAccess(process.env), ...ports, userAgent }));
  const { POD_NAME: pod = "local", POD_NAMESPACE: namespace = "default", POD_UID: uid } = process.env;
  const recorder = createRecorder({ client, ...ports, component: "kruntimes.io/run-extension-api", instance: pod });

  let pair = await readKeyPair(flags.certificate);
  let useRequestHeaders: ((headers: RequestHeaders) => void) | undefined;
  let isReady = false;
  const counters = new Counters();
  const logs = podLogs({ client, ...ports });
  const { installation } = flags;
  const link = tlsLink({ client, ...ports, installation, caller: "run-extension-api", replica: pod, signal: shutdown });
  const sessions = new SessionRelay(client, link);
  const router = new FunctionRouter({ ...ports, client, link, installation, replica: pod });
  const kept = installation && keptLogs({ client, clock, link });
  const service = createLogService({ clock, runs: clusterRuns({ client, ...ports }), logs, ...(kept && { kept }) });
  const probes = await serveHttp({
    port: flags.probePort,
    logger,
    routes: probeRoutes({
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
        single(
          "kruntimes_run_extension_api_certificate_expiry_timestamp_seconds",
          "gauge",
          "Expiry time of the current serving certificate.",
          expiryOf(pair) / 1000,
        ),
      ],
    }),
  });

  await router.start();
  let requestHeaders = await watchRequestHeaders({ client, ...ports }, (next) => useRequestHeaders?.(next), shutdown);
  const api = await serveApi({
    port: flags.port,
    pair,
    requestHeaders,
    logger,
    lingerMs,
    onAnswer: (code) => counters.answered(code),
    routes: (app) => {
      const authorize = flags.sessionsRequireCreate ? requireCreate(client.transport) : undefined;
      addSessionRoutes(app, sessions, authorize);
      addPortUrlRoute(app, { client, clock, portSite: flags.portSite }, authorize);
      app.register(
        functionApi({
          ...ports,
          client,
          router,
          requesterOf: ({ caller: { user, ...identity } }) => ({ username: user, ...identity }),
          requestHeaders: () => requestHeaders,
        }),
      );
      addUploadRoutes(app, { client, clock, link });
      addResultsRoute(app, { client, clock, link });
      const documents = { ...groups.uploads.discovery, ...groups.results.discovery };
      for (const [path, document] of Object.entries(documents)) app.get(path, () => document);
      addLogRoutes(app, {
        service,
        clock,
        logger,
        ending: shutdown,
        sent: (records, bytes) => counters.sent(records, bytes),
      });
    },
  });
  useRequestHeaders = (next) => {
    requestHeaders = next;
    api.useRequestHeaders(next);
  };
  isReady = true;
  logger.info("serving", { port: api.port, probePort: probes.port });

  const use = (next: typeof pair) => {
    api.useKeyPair(next);
    pair = next;
  };
  void followKeyPair(flags.certificate, pair, use, { clock, logger, signal: shutdown });
  const self = { apiVersion: "v1", kind: "Pod", name: pod, namespace, ...(uid === undefined ? {} : { uid }) };
  void warnOfExpiry(certificateUse, () => expiryOf(pair), self, { recorder, clock, signal: shutdown });

  await untilAborted(shutdown);
  await Promise.all([api.close(), probes.close(), recorder.close()]);
  await router.close();
  process.exit(0);
}
