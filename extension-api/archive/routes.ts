import { archiveRoot } from "#api/archive/api.ts";
import type { ApiRequest } from "#kube/transport.ts";
import { ConnectionLimiter } from "#process/connection-limiter.ts";
import type { Clock } from "#system/ports.ts";
import { groups } from "../groups.ts";
import type { Api } from "../server/https-server.ts";
import { single } from "../server/log-routes.ts";
import { handleArchiveRequest, incompleteListWarning } from "./handler.ts";
import type { ArchiveReader } from "./reader.ts";

/** Each request holds a record or a page in memory. */
const maxRequests = 64;

export function addArchiveRoutes(api: Api, reader: ArchiveReader | undefined, clock: Clock): void {
  // Discovery is exempt from the limit, because an unavailable APIService blocks the deletion of all namespaces.
  for (const [path, document] of Object.entries(groups.archive.discovery)) api.get(path, () => document);
  const slots = new ConnectionLimiter("requests to the archive", maxRequests, maxRequests / 4);
  api.register(async (scope) => {
    scope.removeAllContentTypeParsers();
    scope.addContentTypeParser("*", { parseAs: "string" }, (request, body: string, done) =>
      scope.getDefaultJsonParser("error", "error")(request, body || "{}", done),
    );
    scope.all<{ Querystring: Record<string, string | string[]> }>(
      `${archiveRoot}/*`,
      { onRequest: async ({ caller }, reply) => void reply.raw.once("close", slots.take(caller.user)) },
      async ({ method, url, query, body, headers: { accept = "*/*" } }, reply) => {
        const path = url.split("?")[0] ?? "";
        const request = { method: method as ApiRequest["method"], path, query: single(query), body, accept };
        const response = await handleArchiveRequest(reader, request, clock);
        const warning = incompleteListWarning(request, response);
        if (warning !== undefined) reply.header("warning", `299 - "${warning}"`);
        return response;
      },
    );
  });
}
