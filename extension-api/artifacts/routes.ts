import { pipeline } from "node:stream/promises";
import type { FastifyInstance, FastifyRequest } from "fastify";
import { artifactsRoot, artifactsSubresource, artifactsVersion, holderResources } from "#api/artifacts/download-api.ts";
import { ConnectionLimiter } from "#process/connection-limiter.ts";
import { groups } from "../groups.ts";
import type { StoreAgentDeps } from "../store-agents.ts";
import { openArtifact } from "./relay.ts";

/** The API server does not limit long-running requests. */
const maxDownloads = 256;
/** A client that reads nothing for this many milliseconds is disconnected, because it holds a slot of an agent. */
const stalledMs = 300_000;

/** Programs write artifacts, so no browser may treat one as a page, and the API server would rewrite links in HTML. */
const responseHeaders = {
  "content-type": "application/octet-stream",
  "x-content-type-options": "nosniff",
  "accept-ranges": "bytes",
};

export interface ArtifactApiDeps extends StoreAgentDeps {
  /** Returns the user that the API server has authenticated, or undefined if the cluster has only one user. */
  readonly userOf: (request: FastifyRequest) => string | undefined;
}

/**
 * Returns a Fastify plugin that serves `artifacts.kruntimes.io`. The API server has authorized `get` on the subresource
 * of the named object before it passes a request on.
 */
export const artifactApi = (deps: ArtifactApiDeps) => async (api: FastifyInstance) => {
  for (const [path, document] of Object.entries(groups.artifacts.discovery)) api.get(path, () => document);

  const slots = new ConnectionLimiter("downloads", maxDownloads, maxDownloads / 4);
  for (const resource of holderResources) {
    api.get<{ Params: { namespace: string; name: string; "*": string } }>(
      `${artifactsRoot}/${artifactsVersion}/namespaces/:namespace/${resource}/:name/${artifactsSubresource}/*`,
      async (request, reply) => {
        const { raw } = reply;
        if (raw.destroyed) return reply.hijack();

        const disconnect = new AbortController();
        raw.once("close", slots.take(deps.userOf(request))).once("close", () => disconnect.abort());
        const { namespace, name, "*": artifact } = request.params;
        const { code, headers, body } = await openArtifact(deps, {
          resource,
          namespace,
          name,
          artifact,
          headers: only(request.headers, "range", "if-match"),
          signal: disconnect.signal,
        });

        reply.hijack();
        raw.setTimeout(stalledMs, () => raw.destroy());
        raw.writeHead(code, { ...only(headers, "content-length", "content-range", "etag"), ...responseHeaders });
        // A broken connection shows the client that the data is incomplete.
        await pipeline(body, raw).catch(() => raw.destroy());
        return reply;
      },
    );
  }
};

function only(headers: Readonly<Record<string, unknown>>, ...names: readonly string[]): Record<string, string> {
  return Object.fromEntries(names.flatMap((name) => (headers[name] ? [[name, String(headers[name])]] : [])));
}
