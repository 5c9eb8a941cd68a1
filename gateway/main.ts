import { tlsLink } from "#agent-link/links.ts";
import { createClient } from "#clients/client.ts";
import { httpTransport } from "#kube/http-transport.ts";
import { readOptionalCa } from "#process/certificate-files.ts";
import { single } from "#process/metrics.ts";
import { allAddresses } from "#process/server-lifecycle.ts";
import { lingerMs } from "#process/server-limits.ts";
import { servingComponent } from "#process/serving-component.ts";
import { tokenReviews } from "#serving/access/token-review.ts";
import { FunctionRouter } from "#serving/functions/router.ts";
import { startE2bServer } from "./e2b/start.ts";
import { parseFlags } from "./flags.ts";
import { type GatewayOptions, startGateway } from "./gateway.ts";
import { startPortServer } from "./ports/start.ts";
import { publishCa } from "./publish-ca.ts";
import type { GatewayServer } from "./server.ts";
import { DeliveryMonitor } from "./webhooks/monitor.ts";

/**
 * `kruntimes gateway` serves functions, sessions and tasks to programs outside the cluster. All replicas are active.
 */
export async function main(args: readonly string[]): Promise<void> {
  const flags = parseFlags(args);
  const component = await servingComponent("gateway", flags);
  const { ports, access, shutdown, pod: replica } = component;
  const { clock, logger } = ports;
  const userAgent = "kruntimes-gateway";
  const client = createClient(httpTransport({ ...access, ...ports, userAgent }));

  const { publishCaFile } = flags;
  if (publishCaFile !== undefined) {
    void publishCa(() => readOptionalCa(publishCaFile), { client, clock, logger, signal: shutdown });
  }

  const { installation } = flags;
  const link = tlsLink({ client, ...ports, installation, caller: "gateway", replica, signal: shutdown });
  const router = new FunctionRouter({ ...ports, client, link, installation, replica });
  const deliveryMonitor = new DeliveryMonitor(ports);
  let gateway: GatewayServer | undefined;
  const probes = await component.serveProbes({
    notReady: () => (gateway === undefined ? "the list of ready functions has not synced yet" : undefined),
    metrics: () => [
      ...router.metrics.collect(),
      deliveryMonitor.metric("gateway"),
      single("kruntimes_gateway_requests", "gauge", "Number of requests in progress.", gateway?.requestsInFlight ?? 0),
    ],
  });
  await router.start();
  const portServer =
    flags.portServer && (await startPortServer(flags.portServer, { ...ports, client, link }, shutdown));
  const auth: Pick<GatewayOptions, "authenticate" | "connectAs"> = {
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
    host: allAddresses,
    pair: component.initialPair,
    allowedOrigins: flags.allowedOrigins,
    deliveryLimits: flags.deliveryLimits,
    deliveryMonitor,
    portSite: portServer?.site,
  });
  gateway = running;
  await component.untilShutdown(running, probes);
  await Promise.all([running.close(), portServer?.close(), e2bServer?.close(), probes.close()]);
  await router.close();
  process.exit(0);
}
