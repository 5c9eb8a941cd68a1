import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { createClient } from "#clients/client.ts";
import { httpTransport } from "#kube/http-transport.ts";
import { followKeyPair, readKeyPair } from "#process/certificate-files.ts";
import { deploymentAccess } from "#process/deployment-access.ts";
import { choiceFlag, componentFlags, neededFlag, parseStrings, portFlag, servingFlagNames } from "#process/flags.ts";
import { serveHttp } from "#process/http-server.ts";
import { probeRoutes } from "#process/probes.ts";
import { lingerMs } from "#process/server-limits.ts";
import { shutdownSignal } from "#process/signals.ts";
import { createLogger, systemClock, systemRandom } from "#system/adapters.ts";
import { untilAborted } from "#util/aborted.ts";
import { DeliveryMonitor } from "./monitor.ts";
import { deliveryLimitFlagNames, deliveryLimitFlags } from "./rate-limiter.ts";
import { type ReceiverDeps, serveReceiver } from "./receiver.ts";

function parseFlags(args: readonly string[]) {
  const ownFlagNames = ["namespace", "workflows", "secrets-dir", "accept-token"] as const;
  const values = parseStrings("receiver", [...servingFlagNames, ...deliveryLimitFlagNames, ...ownFlagNames], args);
  const required = (name: keyof typeof values) => neededFlag("receiver", name, values[name]);
  const hasTls = (values["tls-cert-file"] ?? values["tls-key-file"]) !== undefined;
  return {
    ...componentFlags("receiver", { port: "8000", ...values }, process.env),
    probePort: portFlag("receiver", "probe-port", values["probe-port"] ?? "8080"),
    workflows: required("workflows").split(","),
    secretsDir: required("secrets-dir"),
    acceptToken:
      choiceFlag("receiver", "accept-token", values["accept-token"] ?? "false", ["true", "false"]) === "true",
    deliveryLimits: deliveryLimitFlags("receiver", values),
    certificate: hasTls ? { cert: required("tls-cert-file"), key: required("tls-key-file") } : undefined,
  };
}

/** `kruntimes receiver` starts certain Workflows of one namespace for webhooks. All replicas are active. */
export async function main(args: readonly string[]): Promise<void> {
  const { certificate, ...flags } = parseFlags(args);
  const logger = createLogger("receiver", flags.logLevel);
  const ports = { clock: systemClock, random: systemRandom, logger };
  const signal = shutdownSignal(logger);
  const access = await deploymentAccess(process.env);
  const deliveryMonitor = new DeliveryMonitor(ports);
  const deps: ReceiverDeps = {
    ...ports,
    client: createClient(httpTransport({ ...access, ...ports, userAgent: "kruntimes-receiver" })),
    async secretOf(namespace, workflow) {
      if (namespace !== flags.namespace || !flags.workflows.includes(workflow)) return undefined;
      // The file is read for each request, because the kubelet replaces it when the Secret changes.
      return readFile(join(flags.secretsDir, workflow), "utf8").catch((error: NodeJS.ErrnoException) =>
        error.code === "ENOENT" ? "" : Promise.reject(error),
      );
    },
    acceptToken: flags.acceptToken,
    deliveryLimits: flags.deliveryLimits,
    deliveryMonitor,
  };
  const tls = certificate && (await readKeyPair(certificate));
  const server = await serveReceiver(deps, { port: flags.port, ...(tls && { tls }) });
  if (certificate && tls) void followKeyPair(certificate, tls, server.useKeyPair, { ...ports, signal });

  const metrics = () => [deliveryMonitor.metric("receiver")];
  const routes = probeRoutes({ notReady: () => undefined, metrics });
  const probes = await serveHttp({ port: flags.probePort, logger, routes });
  logger.info("serving", { port: server.port, probePort: probes.port });
  await untilAborted(signal);
  await server.retire(lingerMs);
  await Promise.all([server.close(), probes.close()]);
  process.exit(0);
}
