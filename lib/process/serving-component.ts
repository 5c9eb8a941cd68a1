import { createRecorder } from "#kube/events.ts";
import type { Client } from "#kube/resource.ts";
import { createLogger, systemClock, systemRandom } from "#system/adapters.ts";
import { untilAborted } from "#util/aborted.ts";
import { type CertificateUse, warnOfExpiry } from "./certificate-expiry.ts";
import { expiryOf, followKeyPair, readKeyPair } from "./certificate-files.ts";
import { deploymentAccess } from "./deployment-access.ts";
import type { ServingFlags } from "./flags.ts";
import { type HttpServer, type KeyPair, serveHttp } from "./http-server.ts";
import { single } from "./metrics.ts";
import { type ProbeTarget, probeRoutes } from "./probes.ts";
import { shutdownSignal } from "./signals.ts";

/** Sets up the process of a component whose replicas all serve over TLS. */
export async function servingComponent(name: string, flags: ServingFlags) {
  const logger = createLogger(name, flags.logLevel);
  const ports = { clock: systemClock, random: systemRandom, logger };
  const shutdown = shutdownSignal(logger);
  const access = await deploymentAccess(process.env);
  const { POD_NAME: pod = "local", POD_NAMESPACE: namespace = "default", POD_UID: uid } = process.env;
  let pair = await readKeyPair(flags.certificate);

  /** Serves the probes and the metrics, to which it adds the certificate's expiry time. */
  function serveProbes({ notReady, metrics }: ProbeTarget): Promise<HttpServer> {
    const metric = `kruntimes_${name.replaceAll("-", "_")}_certificate_expiry_timestamp_seconds`;
    const expiry = () =>
      single(metric, "gauge", "Expiry time of the current serving certificate.", expiryOf(pair) / 1000);
    const routes = probeRoutes({ notReady, metrics: () => [...metrics(), expiry()] });
    return serveHttp({ port: flags.probePort, logger, routes });
  }

  /** Records Events on this Pod while the certificate is about to expire. Close the returned recorder on shutdown. */
  function recordExpiry(use: CertificateUse, client: Client) {
    const recorder = createRecorder({ client, ...ports, component: `kruntimes.io/${name}`, instance: pod });
    const self = { apiVersion: "v1", kind: "Pod", name: pod, namespace, ...(uid === undefined ? {} : { uid }) };
    void warnOfExpiry(use, () => expiryOf(pair), self, { ...ports, recorder, signal: shutdown });
    return recorder;
  }

  /** Keeps the server's certificate up to date, and resolves when the process is asked to shut down. */
  function untilShutdown(server: HttpServer, probes: HttpServer): Promise<void> {
    logger.info("serving", { port: server.port, probePort: probes.port });
    const use = (next: KeyPair) => {
      server.useKeyPair(next);
      pair = next;
    };

    void followKeyPair(flags.certificate, pair, use, { ...ports, signal: shutdown });
    return untilAborted(shutdown);
  }

  return { ports, shutdown, access, pod, initialPair: pair, serveProbes, recordExpiry, untilShutdown };
}
