import { createClient } from "#clients/client.ts";
import { httpTransport } from "#kube/http-transport.ts";
import { serveBuffering } from "#process/buffering-server.ts";
import type { CertificateUse } from "#process/certificate-expiry.ts";
import { servingComponent } from "#process/serving-component.ts";
import { prepareSnapshotSchema } from "#workflows/templates/snapshot.ts";
import type { WebhookAddOn } from "./check.ts";
import { parseFlags } from "./flags.ts";
import { createHandler } from "./handler.ts";
import { liveLookups } from "./lookups.ts";
import { addReviewRoutes } from "./routes.ts";
import { prepareSubmittedSchema } from "./submitted-workflows.ts";
import { prepareTrialSchemas } from "./trial.ts";

/** An API server sends an object of at most 3 MiB and, for an update, the old object as well. */
const maxBodyBytes = 8 * 1024 * 1024;

/**
 * A parsed body takes up to 20 times its size, so this budget stays below the chart's memory limit. It fits two of the
 * largest requests, or thousands of typical ones.
 */
const bodyBudgetBytes = 16 * 1024 * 1024;

/** Twice what three API servers need with their default of 200 concurrent writes each. */
const connections = 1200;

/**
 * An API server keeps using its open connections after the Pod has left the Service. It does not retry a review whose
 * connection closes, and rejects the user's request instead.
 */
const retireMs = 5000;

const certificateUse: CertificateUse = { of: "the admission webhook", without: "nothing can be created" };

/** `kruntimes webhook`: rejects invalid objects before they are stored. All replicas are active. */
export async function main(args: readonly string[], addOns: readonly WebhookAddOn[]): Promise<void> {
  const flags = parseFlags(args);
  const component = await servingComponent("webhook", flags);
  const { ports, access } = component;
  const { clock, logger } = ports;
  const client = createClient(httpTransport({ ...access, ...ports, userAgent: "kruntimes-webhook" }));

  // Compiling a schema blocks the process. On a busy node, the reviews that waited for it would time out.
  prepareSnapshotSchema();
  prepareTrialSchemas();
  prepareSubmittedSchema();

  const deps = { lookups: liveLookups(() => client, clock), controller: flags.controller, addOns };
  const handler = createHandler({ ...deps, clock, logger });
  const reviews = await serveBuffering({
    port: flags.port,
    logger,
    tls: component.initialPair,
    maxBodyBytes,
    bodyBudgetBytes,
    connections,
    routes: (server) => addReviewRoutes(server, handler, deps),
    notFound: "no route matches; use POST /validate, /submitter, /trim or /reuse",
  });
  const probes = await component.serveProbes({
    notReady: () => undefined,
    metrics: () => handler.metrics(),
  });
  const recorder = component.recordExpiry(certificateUse, client);
  await component.untilShutdown(reviews, probes);
  await reviews.retire(retireMs);
  await Promise.all([reviews.close(), probes.close(), recorder.close()]);
  process.exit(0);
}
