import type { FastifyInstance } from "fastify";
import { UploadRequest, UploadResponse } from "#api/artifacts/upload-api.ts";
import { addRoute } from "#process/routes.ts";
import { requestUpload } from "#sdk/source/upload.ts";
import { tokenOf } from "#serving/access/access.ts";
import type { Clock } from "#system/ports.ts";
import type { Callers } from "../tasks/callers.ts";

/**
 * Adds the route for uploads. It passes each request to the Upload API with the caller's token, so the same permission
 * applies and the gateway needs none.
 */
export function addUploadRoutes(
  gateway: FastifyInstance,
  { callers, clock }: { readonly callers: Callers; readonly clock: Clock },
): void {
  addRoute(
    gateway,
    {
      method: "POST",
      url: "/v1/namespaces/:namespace/runtimes/:name/upload",
      operationId: "upload",
      summary: "Uploads one part of a large folder to the Runtime's artifact store",
      body: UploadRequest,
      responses: { 200: { description: "The part to send next.", schema: UploadResponse } },
    },
    ({ params: { namespace, name }, headers, body }) =>
      callers.as(tokenOf(headers.authorization), (client) => requestUpload({ client, clock, namespace }, name, body)),
  );
}
