import { resultsPath } from "#api/batches/results-api.ts";
import type { Api } from "#extension-api/server/https-server.ts";
import type { StoreAgentDeps } from "#extension-api/store-agents.ts";
import { ConnectionLimiter } from "#process/connection-limiter.ts";
import { relayResults } from "./relay.ts";

/** Each request holds a page in memory. */
const maxRequests = 16;

/** The Results API. The API server has authorized `get` on the subresource before it passes a request on. */
export function addResultsRoutes(api: Api, deps: StoreAgentDeps): void {
  const slots = new ConnectionLimiter("requests for results", maxRequests, maxRequests / 4);
  api.get<{ Params: { namespace: string; name: string }; Querystring: Record<string, unknown> }>(
    resultsPath(":namespace", ":name"),
    { onRequest: async ({ caller }, reply) => void reply.raw.once("close", slots.take(caller.user)) },
    // kubectl adds the parameter `timeout`, which is meant for the API server.
    ({ params, query: { timeout: _, ...query } }) => relayResults(deps, params, query),
  );
}
