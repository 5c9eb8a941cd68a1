import { tlsLink } from "#agent-link/links.ts";
import { createClient } from "#clients/client.ts";
import { httpTransport } from "#kube/http-transport.ts";
import { readOptionalCa } from "#process/certificate-files.ts";
import { single } from "#process/metrics.ts";
import { allAddresses } from "#process/server-lifecycle.ts";
import { lingerMs } from "#process/server-limits.ts";
import { servingComponent } from "#process/serving-component.ts";
import { tokenReviews } from "#serving/access/token-review.ts";
import type { GatewayAddOn, GatewayDeps } from "./add-on.ts";
import { parseFlags } from "./flags.ts";
import { startGateway } from "./gateway.ts";
import { publishCa } from "./publish-ca.ts";
import type { GatewayServer } from "./server.ts";
import { DeliveryMonitor } from "./webhooks/monitor.ts";

/**
 * `kruntimes gateway` serves functions, sessions and tasks to programs outside the cluster. All replicas are active.
 */
export async function main(args: readonly string[], addOns: readonly GatewayAddOn[]): Promise<void> {
  const flags = parseFlags(
    args,
    addOns.flatMap(({ flagNames = [] }) => flagNames),
  );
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
  const deps: GatewayDeps = {
    ...ports,
    client,
    link,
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
  const instances = addOns.map((addOn) =>
    addOn.create({ ...deps, installation, replica, shutdownSignal: shutdown }, flags.addOnFlags),
  );

  const deliveryMonitor = new DeliveryMonitor(ports);
  let gateway: GatewayServer | undefined;
  const probes = await component.serveProbes({
    notReady: () => (gateway === undefined ? "the list of ready functions has not synced yet" : undefined),
    metrics: () => [
      ...instances.flatMap((instance) => instance.metrics?.() ?? []),
      deliveryMonitor.metric("gateway"),
      single("kruntimes_gateway_requests", "gauge", "Number of requests in progress.", gateway?.requestsInFlight ?? 0),
    ],
  });
  for (const instance of instances) await instance.start?.();

  const running = await startGateway({
    ...deps,
    addOnRoutes: instances.flatMap(({ routes }) => routes ?? []),
    lingerMs,
    port: flags.port,
    host: allAddresses,
    pair: component.initialPair,
    allowedOrigins: flags.allowedOrigins,
    deliveryLimits: flags.deliveryLimits,
    deliveryMonitor,
  });
  gateway = running;
  await component.untilShutdown(running, probes);
  await Promise.all([running.close(), ...instances.map((instance) => instance.drain?.()), probes.close()]);
  await Promise.all(instances.map((instance) => instance.close?.()));
  process.exit(0);
}
