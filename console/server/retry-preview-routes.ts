import { Type } from "@sinclair/typebox";
import type { FastifyInstance } from "fastify";
import { Text } from "#api/contract.ts";
import { previewRetry } from "#controllers/workflow-run/actions/preview-retry.ts";
import { readRetryTarget } from "#controllers/workflow-run/actions/read-retry-target.ts";
import type { Clock } from "#kube/ports.ts";
import { failure, StatusError } from "#kube/transport.ts";
import { addRoute } from "#process/routes.ts";
import { RetryPreviewRequest } from "../schemas.ts";
import type { CallerOf } from "./authentication.ts";

/** Adds the route that runs the controller's decision for a Retry, without changing anything. */
export function addRetryPreviewRoutes(app: FastifyInstance, callerOf: CallerOf, clock: Clock): void {
  addRoute(
    app,
    {
      method: "POST",
      url: "/api/retry-preview/:namespace/:name",
      operationId: "previewRetry",
      summary: "Describes the jobs that a Retry would run again",
      body: RetryPreviewRequest,
      responses: {
        200: {
          description: "The effect of the Retry.",
          schema: Type.Object({ message: Text("The jobs and steps that would run.") }),
        },
      },
    },
    async (request) => {
      const { client } = await callerOf(request);
      const { namespace, name } = request.params;
      const target = await readRetryTarget(name, request.body, { client, namespace });
      const { outcome, reason = "Conflict", message = "" } = previewRetry(target, request.body, clock.now());
      if (outcome === "Failed") throw new StatusError(failure(409, reason, message));
      return { message };
    },
  );
}
