import { maxUploadRequestBytes, uploadsRoot, uploadsVersion } from "#api/artifacts/upload-api.ts";
import { failure, StatusError } from "#kube/transport.ts";
import { ConnectionLimiter } from "#process/connection-limiter.ts";
import { jsonProblem, parseJson } from "#util/json.ts";
import type { Api } from "../server/https-server.ts";
import type { StoreAgentDeps } from "../store-agents.ts";
import { relayUpload } from "./relay.ts";

/** Each request holds a part in memory. */
const maxRequests = 32;

/** The Upload API. The API server has authorized `create` on `runtimes/upload` before it passes a request on. */
export function addUploadRoutes(api: Api, deps: StoreAgentDeps): void {
  const slots = new ConnectionLimiter("uploads", maxRequests, maxRequests / 4);
  api.register(async (scope) => {
    scope.removeAllContentTypeParsers();
    scope.addContentTypeParser("*", { parseAs: "string" }, (_request, body, done) => done(null, body));
    scope.post<{ Params: { namespace: string; name: string } }>(
      `${uploadsRoot}/${uploadsVersion}/namespaces/:namespace/runtimes/:name/upload`,
      {
        bodyLimit: maxUploadRequestBytes,
        onRequest: async ({ caller }, reply) => void reply.raw.once("close", slots.take(caller.user)),
      },
      ({ params, body }) => relayUpload(deps, params, jsonOf(body)),
    );
  });
}

function jsonOf(body: unknown): unknown {
  try {
    return parseJson(String(body));
  } catch (error) {
    throw new StatusError(
      failure(400, "BadRequest", `the request body ${jsonProblem(error)}; send digest and sizeBytes`),
    );
  }
}
