import { Type } from "@sinclair/typebox";
import type { FastifyInstance } from "fastify";
import { IdempotencyHeaders } from "#api/gateway/tasks.ts";
import { LabelName, ObjectName } from "#api/schema.ts";
import { addRoute } from "#process/routes.ts";
import { tokenOf } from "#serving/access/access.ts";
import { authorizationOf } from "#serving/access/credentials.ts";
import type { TaskRouteDeps } from "../tasks/routes.ts";
import { DeliveryResult, deliver, statusCodeOf } from "./deliver.ts";
import { DeliveryRateLimiter } from "./rate-limiter.ts";

const route = {
  method: "POST",
  url: "/v1/namespaces/:namespace/workflows/:name/webhook",
  operationId: "deliverWebhook",
  summary: "Starts a Workflow that has `on.webhook`",
  params: Type.Object({ namespace: LabelName("The namespace."), name: ObjectName("The name of the Workflow.") }),
  headers: IdempotencyHeaders,
  rawBody: { description: "The event, as JSON.", mediaType: "*/*" },
  responses: {
    200: { description: "The delivery is a duplicate, or the condition is false.", schema: DeliveryResult },
    201: { description: "The WorkflowRun is stored.", schema: DeliveryResult },
  },
} as const;

/** Adds the route for senders that have a Kubernetes token. It reads the Workflow and creates the run with that token. */
export function addWebhookRoute(
  gateway: FastifyInstance,
  { callers, clock }: Pick<TaskRouteDeps, "callers" | "clock">,
): void {
  const limiter = new DeliveryRateLimiter(clock);
  addRoute(gateway, route, async ({ params: { namespace, name }, requester, body, raw }, reply) => {
    limiter.take(requester.username);
    const request = { headers: raw.headers, body: body instanceof Buffer ? body : Buffer.alloc(0) };
    const result = await callers.as(tokenOf(authorizationOf(raw)), (client) =>
      deliver({ ...request, namespace, workflow: name, authentication: "token" }, client, clock),
    );
    return reply.code(statusCodeOf(result)).send(result);
  });
}
