import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { createClient } from "#kube/client.ts";
import { httpTransport } from "#kube/http-transport.ts";
import { createLogger, systemClock, systemRandom } from "#kube/system.ts";
import { apiAccess } from "#process/api-access.ts";
import { followKeyPair, readKeyPair } from "#process/certificate-files.ts";
import { untilAborted } from "#process/component.ts";
import { componentFlags, neededFlag, parseStrings, portFlag, servingFlagNames } from "#process/flags.ts";
import { serveHttp } from "#process/http-server.ts";
import { by } from "#process/metrics.ts";
import { probeRoutes } from "#process/probes.ts";
import { lingerMs } from "#process/server-limits.ts";
import { shutdownSignal } from "#process/signals.ts";
import { deliveryResults, type ReceiverDeps, serveReceiver } from "./receiver.ts";

function parseFlags(args: readonly string[]) {
  const values = parseStrings("receiver", [...servingFlagNames, "namespace", "workflows", "secrets-dir"], args);
  const required = (name: keyof typeof values) => neededFlag("receiver", name, values[name]);
  const hasTls = (values["tls-cert-file"] ?? values["tls-key-file"]) !== undefined;
  return {
    ...componentFlags("receiver", { port: "8000", ...values }, process.env),
    probePort: portFlag("receiver", "probe-port", values["probe-port"] ?? "8080"),
    workflows: required("workflows").split(","),
    secretsDir: required("secrets-dir"),
    certificate: hasTls ? { cert: required("tls-cert-file"), key: required("tls-key-file") } : undefined,
  };
}

/** `kruntimes receiver` starts certain Workflows of one namespace for signed webhooks. All replicas are active. */
export async function main(args: readonly string[]): Promise<void> {
  const { certificate, ...flags } = parseFlags(args);
  const logger = createLogger("receiver", flags.logLevel);
  const ports = { clock: systemClock, random: systemRandom, logger };
  const signal = shutdownSignal(logger);
  // Prometheus misses the first increase of a counter that does not start at 0.
  const results = Object.fromEntries(deliveryResults.map((result) => [result, 0]));
  const deps: ReceiverDeps = {
    ...ports,
    client: createClient(httpTransport({ ...apiAccess(process.env), ...ports, userAgent: "kruntimes-receiver" })),
    async secretOf(namespace, workflow) {
      if (namespace !== flags.namespace || !flags.workflows.includes(workflow)) return undefined;
      // The file is read for each request, because the kubelet replaces it when the Secret changes.
      return readFile(join(flags.secretsDir, workflow), "utf8").catch((error: NodeJS.ErrnoException) =>
        error.code === "ENOENT" ? "" : Promise.reject(error),
      );
    },
    onResult(result) {
      results[result] = (results[result] ?? 0) + 1;
    },
  };
  const tls = certificate && (await readKeyPair(certificate));
  const server = await serveReceiver(deps, { port: flags.port, ...(tls && { tls }) });
  if (certificate && tls) void followKeyPair(certificate, tls, server.useKeyPair, { ...ports, signal });
  const metrics = () => [
    by("result", "kruntimes_receiver_deliveries_total", "counter", "Number of webhook deliveries.", results),
  ];
  const routes = probeRoutes({ notReady: () => undefined, metrics });
  const probes = await serveHttp({ port: flags.probePort, logger, routes });
  logger.info("serving", { port: server.port, probePort: probes.port });
  await untilAborted(signal);
  await server.retire(lingerMs);
  await Promise.all([server.close(), probes.close()]);
  process.exit(0);
}
