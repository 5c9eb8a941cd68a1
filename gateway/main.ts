import { tlsLink } from "#agent-link/links.ts";
import { createClient } from "#kube/client.ts";
import { httpTransport } from "#kube/http-transport.ts";
import { createLogger, systemClock, systemRandom } from "#kube/system.ts";
import { apiAccess } from "#process/api-access.ts";
import { expiryOf, followKeyPair, readKeyPair, readOptionalCa } from "#process/certificate-files.ts";
import { untilAborted } from "#process/component.ts";
import { serveHttp } from "#process/http-server.ts";
import { single } from "#process/metrics.ts";
import { probeRoutes } from "#process/probes.ts";
import { lingerMs } from "#process/server-limits.ts";
import { shutdownSignal } from "#process/signals.ts";
import { tokenReviews } from "#serving/access/token-review.ts";
import { FunctionRouter } from "#serving/functions/router.ts";
import { startE2bServer } from "./e2b/start.ts";
import { parseFlags } from "./flags.ts";
import { type GatewayOptions, startGateway } from "./gateway.ts";
import { startPortServer } from "./ports/start.ts";
import { publishCa } from "./publish-ca.ts";
import type { GatewayServer } from "./server.ts";

/** `kruntimes gateway` serves functions, sessions and tasks to programs outside the cluster. All replicas are active. */
export async function main(args: readonly string[]): Promise<void> {
  const flags = parseFlags(args);
  const ports = { clock: systemClock, random: systemRandom, logger: createLogger("gateway", flags.logLevel) };
  const { clock, logger } = ports;
  const shutdown = shutdownSignal(logger);
  const access = apiAccess(process.env);
  const userAgent = "kruntimes-gateway";
  const client = createClient(httpTransport({ ...access, ...ports, userAgent }));

  let pair = await readKeyPair(flags.certificate);
  const { publishCaFile } = flags;
  if (publishCaFile !== undefined) {
    void publishCa(() => readOptionalCa(publishCaFile), { client, clock, logger, signal: shutdown });
  }
  const { installation } = flags;
  const replica = process.env.POD_NAME ?? "local";
  const link = tlsLink({ client, ...ports, installation, caller: "gateway", replica, signal: shutdown });
  const router = new FunctionRouter({ ...ports, client, link, installation, replica });
  let gateway: GatewayServer | undefined;
  const probes = await serveHttp({
    port: flags.probePort,
    logger,
    routes: probeRoutes({
      notReady: () => (gateway === undefined ? "the list of ready functions has not synced yet" : undefined),
      metrics: () => [
        ...router.metrics.collect(),
        single(
          "kruntimes_gateway_requests",
          "gauge",
          "Number of requests in progress.",
          gateway?.requestsInFlight ?? 0,
        ),
        single(
          "kruntimes_gateway_certificate_expiry_timestamp_seconds",
          "gauge",
          "When the certificate in use expires.",
          expiryOf(pair) / 1000,
        ),
      ],
    }),
  });
  await router.start();
  const portServer =
    flags.portServer && (await startPortServer(flags.portServer, { ...ports, client, link }, shutdown));
  const auth: Pick<GatewayOptions, "authenticate" | "connectAs" | "sessionsRequireCreate"> = {
    authenticate: tokenReviews(client.transport),
    connectAs: (token) =>
      httpTransport({
        ...ports,
        userAgent,
        server: access.server,
        connections: 4,
        async credentials(renew) {
          const { tls } = await access.credentials(renew);
          return { headers: { authorization: `Bearer ${token}` }, ...(tls && { tls }) };
        },
      }),
    sessionsRequireCreate: flags.sessionsRequireCreate,
  };
  const e2bServer = flags.e2b && (await startE2bServer(flags.e2b, { ...ports, ...auth, client, link }, shutdown));
  const running = await startGateway({
    ...ports,
    client,
    link,
    router,
    lingerMs,
    ...auth,
    port: flags.port,
    host: "::",
    pair,
    allowedOrigins: flags.allowedOrigins,
    portSite: portServer?.site,
  });
  gateway = running;
  logger.info("serving", { port: running.port, probePort: probes.port });
  const use = (next: typeof pair) => {
    running.useKeyPair(next);
    pair = next;
  };
  void followKeyPair(flags.certificate, pair, use, { clock, logger, signal: shutdown });
  await untilAborted(shutdown);
  await Promise.all([running.close(), portServer?.close(), e2bServer?.close(), probes.close()]);
  await router.close();
  process.exit(0);
}
