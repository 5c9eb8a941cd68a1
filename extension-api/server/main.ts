import { tlsLink } from "#agent-link/links.ts";
import { archiveFromEnv } from "#archive/from-env.ts";
import { withArchive } from "#clients/archive-client.ts";
import { createClient } from "#clients/client.ts";
import { httpTransport } from "#kube/http-transport.ts";
import type { CertificateUse } from "#process/certificate-expiry.ts";
import { lingerMs } from "#process/server-limits.ts";
import { servingComponent } from "#process/serving-component.ts";
import type { ExtensionApiAddOn } from "../add-on.ts";
import { ArchiveReader } from "../archive/reader.ts";
import { addArchiveRoutes } from "../archive/routes.ts";
import { artifactApi } from "../artifacts/routes.ts";
import { groups } from "../groups.ts";
import { keptLogs } from "../kept-logs/kept-logs.ts";
import { createLogService } from "../logs/service.ts";
import { clusterRuns } from "../pod-logs/cluster-runs.ts";
import { podLogs } from "../pod-logs/pod-logs.ts";
import { addUploadRoutes } from "../uploads/routes.ts";
import { Counters, streamMetrics } from "./exposition.ts";
import { parseFlags } from "./flags.ts";
import { serveApi } from "./https-server.ts";
import { addLogRoutes } from "./log-routes.ts";
import type { RequestHeaders } from "./request-header.ts";
import { watchRequestHeaders } from "./watched-config.ts";

const certificateUse: CertificateUse = {
  of: "the run-extension-api",
  without: "no log can be read and no namespace can be deleted",
};

/** `kruntimes run-extension-api`: serves the aggregated APIs. All replicas are active. */
export async function main(args: readonly string[], addOns: readonly ExtensionApiAddOn[]): Promise<void> {
  const flags = parseFlags(
    args,
    addOns.flatMap(({ flagNames = [] }) => flagNames),
  );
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
  const kept = installation && keptLogs({ client, clock, link });
  const archive = await archiveFromEnv(process.env);
  const reader = archive && new ArchiveReader(archive, { client, ...ports }, installation);
  const clientWithArchive = reader === undefined ? client : withArchive(client, reader.get);
  const instances = addOns.map((addOn) =>
    addOn.create({ ...ports, client, clientWithArchive, link, installation, replica: pod }, flags.addOnFlags),
  );
  const runs = instances.reduce(
    (found, instance) => instance.extendRuns?.(found) ?? found,
    clusterRuns({ client: clientWithArchive, ...ports }),
  );
  const service = createLogService({ clock, runs, logs, ...(kept && { kept }) });
  const probes = await component.serveProbes({
    notReady: () =>
      isReady ? undefined : "the aggregation layer's authentication configuration has not been loaded yet",
    metrics: () => [
      ...counters.metrics(),
      ...instances.flatMap((instance) => instance.metrics?.() ?? []),
      ...streamMetrics({ ...service.stats(), ...logs.stats() }),
    ],
  });

  for (const instance of instances) await instance.start?.();
  let requestHeaders = await watchRequestHeaders({ client, ...ports }, (next) => useRequestHeaders?.(next), shutdown);
  const api = await serveApi({
    port: flags.port,
    pair: component.initialPair,
    requestHeaders,
    logger,
    lingerMs,
    onResponse: (code) => counters.countResponse(code),
    routes: (app) => {
      for (const instance of instances) instance.routes(app, () => requestHeaders);
      app.register(artifactApi({ client, clock, link, userOf: ({ caller }) => caller.user }));
      addUploadRoutes(app, { client, clock, link });
      addArchiveRoutes(app, reader, clock);
      for (const [path, document] of Object.entries(groups.uploads.discovery)) app.get(path, () => document);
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
  await Promise.all([
    api.close(),
    probes.close(),
    recorder.close(),
    ...instances.map((instance) => instance.drain?.()),
  ]);
  await Promise.all(instances.map((instance) => instance.close?.()));
  process.exit(0);
}
