import type { FastifyInstance } from "fastify";
import { IdempotencyHeaders } from "#api/gateway/tasks.ts";
import { bodyOf } from "#process/buffering-server.ts";
import { tokenOf } from "#serving/access/access.ts";
import { authorizationOf } from "#serving/access/credentials.ts";
import type { TaskRouteDeps } from "../tasks/routes.ts";
import { deliver } from "./deliver.ts";
import type { Delivery } from "./delivery.ts";
import { addDeliveryRoute } from "./delivery-route.ts";
import type { DeliveryMonitor } from "./monitor.ts";
import { type DeliveryLimits, DeliveryRateLimiter } from "./rate-limiter.ts";

interface WebhookRouteDeps extends Pick<TaskRouteDeps, "callers" | "clock" | "random"> {
  readonly monitor: DeliveryMonitor;
  readonly limits: DeliveryLimits | undefined;
}

/**
 * Adds the route for senders that have a Kubernetes token. It reads the Workflow and creates the run with that token.
 */
export function addWebhookRoute(
  gateway: FastifyInstance,
  { callers, clock, random, monitor, limits }: WebhookRouteDeps,
): void {
  const limiter = new DeliveryRateLimiter(clock, limits);
  addDeliveryRoute(gateway, { monitor, headers: IdempotencyHeaders }, (request) => {
    const { params, requester, raw } = request;
    limiter.admitDelivery(requester.username);
    const delivery: Delivery = {
      namespace: params.namespace,
      workflow: params.name,
      authentication: "token",
      headers: raw.headers,
      body: bodyOf(request),
    };
    const admitRun = (run: string) => limiter.admitRun(requester.username, run);
    return callers.as(tokenOf(authorizationOf(raw)), (client) =>
      deliver(delivery, { client, clock, random, admitRun }),
    );
  });
}
