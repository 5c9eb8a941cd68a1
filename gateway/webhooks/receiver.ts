/**
 * Accepts webhooks from senders that know a Workflow's secret, and creates their runs with the receiver's permissions.
 */

import { objectKey } from "#api/meta.ts";
import type { KubeDeps } from "#kube/resource.ts";
import { failure, StatusError } from "#kube/transport.ts";
import { type BufferingServerOptions, bodyOf, type RetiringServer, serveBuffering } from "#process/buffering-server.ts";
import { addRoute } from "#process/routes.ts";
import { failureSender } from "#serving/failures.ts";
import { defaultLimits } from "#serving/limits.ts";
import { healthRoute } from "../server.ts";
import { authenticate, minSecretLength } from "./authenticate.ts";
import { type DeliveryResult, deliver } from "./deliver.ts";
import type { Delivery } from "./delivery.ts";
import { addDeliveryRoute } from "./delivery-route.ts";
import { DeliveryMonitor } from "./monitor.ts";
import { type DeliveryLimits, DeliveryRateLimiter } from "./rate-limiter.ts";

export interface ReceiverDeps extends Pick<KubeDeps, "client" | "clock" | "random" | "logger"> {
  /** Returns the secret of a Workflow, or undefined if the receiver may not start that Workflow. */
  secretOf(namespace: string, workflow: string): Promise<string | undefined>;
  /** Whether a sender can send the secret as a token instead of signing with it. Defaults to false. */
  readonly acceptToken?: boolean;
  readonly deliveryLimits?: DeliveryLimits;
  readonly deliveryMonitor?: DeliveryMonitor;
}

const connections = 512;
const tooManyConnections = `the receiver has ${connections} open connections; send fewer deliveries at once, or raise the Helm value receiver.replicas`;

export function serveReceiver(
  deps: ReceiverDeps,
  address: Pick<BufferingServerOptions, "port" | "host" | "tls">,
): Promise<RetiringServer> {
  const { logger, deliveryMonitor: monitor = new DeliveryMonitor(deps) } = deps;
  const receive = createReceiver(deps);
  return serveBuffering({
    ...address,
    logger,
    routes(server) {
      // The connection is closed before its request is read, so the Workflow is unknown.
      server.server.on("drop", () => monitor.rejected("unknown", 429, new Error(tooManyConnections)));
      addRoute(server, healthRoute, (_, reply) => reply.send("ok\n"));
      addDeliveryRoute(server, { monitor }, (request) => {
        const { params, raw } = request;
        return receive({
          namespace: params.namespace,
          workflow: params.name,
          headers: raw.headers,
          body: bodyOf(request),
        });
      });
    },
    notFound: "no route matches; use POST /v1/namespaces/NAMESPACE/workflows/NAME/webhook",
    sendFailure: failureSender("the receiver", defaultLimits, logger),
    maxBodyBytes: defaultLimits.bodyBytes,
    connections,
    // The part for small bodies is enough for all connections, so unsigned uploads that never finish cannot use it up.
    bodyBudgetBytes: 128 * defaultLimits.bodyBytes,
  });
}

type Request = Pick<Delivery, "namespace" | "workflow" | "headers" | "body">;

/**
 * Returns a function that authenticates a request and delivers it. The function throws a StatusError for a rejected
 * request.
 */
export function createReceiver(deps: ReceiverDeps): (request: Request) => Promise<DeliveryResult> {
  const { client, clock, random, acceptToken = false } = deps;
  const limiter = new DeliveryRateLimiter(clock, deps.deliveryLimits);
  return async (request) => {
    const secret = await requireSecret(deps, request);
    const { signature, ...credentials } = authenticate(request, { secret, acceptToken, now: clock.now() });
    const sender = objectKey(request.namespace, request.workflow);
    limiter.admitDelivery(sender, signature);
    const admitRun = (run: string) => limiter.admitRun(sender, run, signature);
    return deliver({ ...request, ...credentials }, { client, clock, random, admitRun });
  };
}

async function requireSecret(deps: ReceiverDeps, { namespace, workflow }: Request): Promise<string> {
  const secret = (await deps.secretOf(namespace, workflow))?.trim();
  if (secret === undefined) {
    const advice =
      "add its key to the Secret (webhook-secrets by default), and on Kubernetes list it in the Helm value receiver.namespaces";
    const message = `the receiver is not set up for Workflow ${namespace}/${workflow}; ${advice}`;
    throw new StatusError(failure(404, "NotFound", message));
  }

  if (secret.length >= minSecretLength) return secret;

  const message = `the receiver's Secret needs the key "${workflow}" with at least ${minSecretLength} characters`;
  throw new StatusError(failure(503, "ServiceUnavailable", message));
}
