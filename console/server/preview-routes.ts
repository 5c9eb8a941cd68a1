import { Type } from "@sinclair/typebox";
import type { FastifyInstance } from "fastify";
import { Text } from "#api/contract.ts";
import { previewRetry, previewSkip } from "#controllers/workflow-run/actions/preview-retry.ts";
import { readRetryTarget } from "#controllers/workflow-run/actions/read-retry-target.ts";
import type { Clock } from "#kube/ports.ts";
import { failure, StatusError } from "#kube/transport.ts";
import { addRoute } from "#process/routes.ts";
import { PreviewRequest } from "../schemas.ts";
import type { CallerOf } from "./authentication.ts";

/** Adds the route that runs the controller's decision for a Retry or a Skip, without changing anything. */
export function addPreviewRoutes(app: FastifyInstance, callerOf: CallerOf, clock: Clock): void {
  addRoute(
    app,
    {
      method: "POST",
      url: "/api/action-preview/:namespace/:name",
      operationId: "previewAction",
      summary: "Describes the jobs that a Retry would run, or a Skip if `skip` is set",
      body: PreviewRequest,
      responses: {
        200: {
          description: "The effect of the action.",
          schema: Type.Object({ message: Text("The jobs and steps that would run.") }),
        },
      },
    },
    async (request) => {
      const { client } = await callerOf(request);
      const { namespace, name } = request.params;
      const { retry = {}, skip } = request.body;
      const target = await readRetryTarget(name, retry, { client, namespace });
      const result = skip ? previewSkip(target, skip, clock.now()) : previewRetry(target, retry, clock.now());
      const { outcome, reason = "Conflict", message = "" } = result;
      if (outcome === "Failed") throw new StatusError(failure(409, reason, message));
      return { message };
    },
  );
}
