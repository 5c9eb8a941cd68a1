import type { FastifyInstance } from "fastify";
import { UploadRequest, UploadResponse } from "#api/upload-api.ts";
import type { Clock } from "#kube/ports.ts";
import { failure, StatusError } from "#kube/transport.ts";
import { requestUpload } from "#sdk/source/upload.ts";
import { tokenOf } from "../access/access.ts";
import type { Callers } from "../tasks/callers.ts";

/**
 * Adds the route for uploads. It passes each request to the Upload API with the caller's token, so the same permission applies and
 * the gateway needs none.
 */
export function addUploadRoutes(
  gateway: FastifyInstance,
  { callers, clock }: { readonly callers: Callers; readonly clock: Clock },
): void {
  gateway.post<{ Params: { namespace: string; name: string } }>(
    "/v1/namespaces/:namespace/runtimes/:name/upload",
    ({ params: { namespace, name }, headers, body }) =>
      callers.as(tokenOf(headers.authorization), (client) =>
        requestUpload({ client, clock, namespace }, name, jsonOf(body)),
      ),
  );
}

/** The route's operation in the OpenAPI document. */
export const uploadOperation = {
  summary: "Uploads one part of a large folder to the Runtime's artifact store",
  requestBody: { required: true, content: { "application/json": { schema: UploadRequest } } },
  responses: {
    200: { description: "The part to send next.", content: { "application/json": { schema: UploadResponse } } },
  },
};

function jsonOf(body: unknown): unknown {
  try {
    return JSON.parse(String(body));
  } catch {
    throw new StatusError(failure(400, "BadRequest", "the request body is not JSON; send digest and sizeBytes"));
  }
}
