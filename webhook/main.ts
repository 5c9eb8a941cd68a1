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
import { shutdownSignal } from "#process/signals.ts";
import { parseFlags } from "./flags.ts";
import { createHandler } from "./handler.ts";
import { liveLookups } from "./lookups.ts";
import { mutatingRoutes } from "./mutate.ts";

/** An API server sends an object of at most 3 MiB and, for an update, the old object as well. */
const maxBodyBytes = 8 * 1024 * 1024;

/**
 * A parsed body takes up to 20 times its size, so this budget stays below the chart's memory limit. It fits two of the largest
 * requests, or thousands of typical ones.
 */
const bodyBudgetBytes = 16 * 1024 * 1024;

/** Twice what three API servers need with their default of 200 concurrent writes each. */
const connections = 1200;

/**
 * An API server keeps using its open connections after the Pod has left the Service. It does not retry a review whose connection
 * closes, and rejects the user's request instead.
 */
const retireMs = 5000;

const certificateUse: CertificateUse = { of: "the admission webhook", without: "nothing can be created" };

/** `kruntimes webhook`: rejects invalid objects before they are stored. All replicas are active. */
export async function main(args: readonly string[]): Promise<void> {
  const flags = parseFlags(args);
  const ports = { clock: systemClock, random: systemRandom, logger: createLogger("webhook", flags.logLevel) };
  const { clock, logger } = ports;
  const shutdown = shutdownSignal(logger);
  const client = createClient(httpTransport({ ...apiAccess(process.env), ...ports, userAgent: "kruntimes-webhook" }));
  const { POD_NAME: pod = "local", POD_NAMESPACE: namespace = "default", POD_UID: uid } = process.env;
  const recorder = createRecorder({ client, ...ports, component: "kruntimes.io/webhook", instance: pod });

  let pair = await readKeyPair(flags.certificate);
  const handler = createHandler({
    lookups: liveLookups(() => client, clock),
    controller: flags.controller,
    clock,
    logger,
  });
  const reviews = await serveHttp({
    port: flags.port,
    logger,
    tls: pair,
    maxBodyBytes,
    bodyBudgetBytes,
    connections,
    routes: { "POST /validate": (request) => handler.handle(request), ...mutatingRoutes(flags.controller) },
  });
  const probes = await serveHttp({
    port: flags.probePort,
    logger,
    routes: probeRoutes({
      notReady: () => undefined,
      metrics: () => [
        ...handler.metrics(),
        single(
          "kruntimes_webhook_certificate_expiry_timestamp_seconds",
          "gauge",
          "Expiry time of the current serving certificate.",
          expiryOf(pair) / 1000,
        ),
      ],
    }),
  });
  logger.info("serving", { port: reviews.port, probePort: probes.port });

  void followKeyPair(
    flags.certificate,
    pair,
    (next) => {
      reviews.useKeyPair(next);
      pair = next;
    },
    { clock, logger, signal: shutdown },
  );
  const self = { apiVersion: "v1", kind: "Pod", name: pod, namespace, ...(uid === undefined ? {} : { uid }) };
  void warnOfExpiry(certificateUse, () => expiryOf(pair), self, { recorder, clock, signal: shutdown });

  await untilAborted(shutdown);
  await reviews.retire(retireMs);
  await Promise.all([reviews.close(), probes.close(), recorder.close()]);
  process.exit(0);
}
