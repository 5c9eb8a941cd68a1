/** Adapter: streams an artifact to the run-extension-api, after the API server has authorized the request. */
import type { IncomingMessage, ServerResponse } from "node:http";
import { pipeline } from "node:stream/promises";
import {
  type ArtifactAddress,
  agentArtifactsPath,
  type Misdirected,
  misdirectedCode,
} from "#api/artifacts/download-api.ts";
import type { ArtifactRef } from "#api/kinds/artifact-ref.ts";
import type { ApiStatus } from "#api/meta.ts";
import type { Client } from "#kube/resource.ts";
import { failure, StatusError, TransportError } from "#kube/transport.ts";
import { ConnectionLimiter } from "#process/connection-limiter.ts";
import {
  ArtifactInvalidError,
  ArtifactMissingError,
  type ArtifactStore,
  type OpenedArtifact,
  StoreUnavailableError,
} from "#stores/port.ts";
import type { Clock, Logger } from "#system/ports.ts";
import { errorMessage } from "#util/error-message.ts";
import { parseRange } from "./byte-range.ts";
import { findRecordedArtifact } from "./recorded-artifact.ts";

export interface ArtifactRouteDeps {
  readonly client: Client;
  readonly clock: Pick<Clock, "now">;
  readonly logger: Logger;
  /** The store rejects the artifacts that another cluster or namespace owns. */
  readonly store: ArtifactStore;
  readonly namespace: string;
}

/** Returns false for a request that is not for an artifact. */
export type ArtifactRoute = (request: IncomingMessage, response: ServerResponse) => boolean;

/** The maximum number of concurrent downloads per Pod. The Pod's Runs also need the store. */
const maxDownloads = 16;

export function artifactRoute(deps: ArtifactRouteDeps): ArtifactRoute {
  const slots = new ConnectionLimiter("downloads from one Pod", maxDownloads, maxDownloads);

  async function serve(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const release = slots.take(undefined);
    try {
      await respond(deps, request, response);
    } finally {
      release();
    }
  }

  return (request, response) => {
    if (request.method !== "GET" || !request.url?.startsWith(`${agentArtifactsPath}?`)) return false;

    serve(request, response).catch((error: unknown) => {
      const status = statusOf(error);
      if (!response.headersSent) return sendJson(response, status.code, status);

      // The client disconnected, or the store failed partway. A broken connection shows that the data is incomplete.
      deps.logger.info("an artifact download was interrupted", { error });
      response.destroy();
    });
    return true;
  };
}

async function respond(deps: ArtifactRouteDeps, request: IncomingMessage, response: ServerResponse): Promise<void> {
  const disconnect = new AbortController();
  response.once("close", () => disconnect.abort());
  const ref = await findRecordedArtifact(deps, addressOf(request, deps.namespace), disconnect.signal);
  if (![undefined, "*", `"${ref.digest}"`].includes(request.headers["if-match"])) {
    const message = `artifact ${ref.name} was replaced, and now has the digest ${ref.digest}; download it again`;
    throw new StatusError(failure(412, "PreconditionFailed", message));
  }

  let opened: OpenedArtifact;
  try {
    opened = await deps.store.open(ref);
  } catch (error) {
    if (!(error instanceof ArtifactInvalidError)) throw error;

    const misdirected: Misdirected = { driver: ref.driver, location: ref.location, message: error.message };
    return sendJson(response, misdirectedCode, misdirected);
  }

  await transfer(ref, opened, request, response).finally(() => opened.close());
}

function addressOf({ url = "" }: IncomingMessage, namespace: string): ArtifactAddress {
  const query = new URLSearchParams(url.slice(agentArtifactsPath.length));
  const resource = query.get("resource") === "runs" ? "runs" : "workflowruns";
  return { resource, namespace, name: query.get("name") ?? "", artifact: query.get("artifact") ?? "" };
}

async function transfer(
  ref: ArtifactRef,
  opened: OpenedArtifact,
  { headers }: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  const { sizeBytes } = opened;
  if (sizeBytes !== ref.sizeBytes) {
    const message = `artifact ${ref.name} has ${sizeBytes} bytes in the store, but should have ${ref.sizeBytes}`;
    throw new StatusError(failure(500, "InternalError", `${message}; the store was modified outside kruntimes`));
  }

  const range = parseRange(headers.range, sizeBytes);
  if (range === "unsatisfiable")
    throw new StatusError(failure(416, "RequestedRangeNotSatisfiable", `artifact ${ref.name} has ${sizeBytes} bytes`));

  const { start, end } = range ?? { start: 0, end: sizeBytes };
  response.writeHead(range === undefined ? 200 : 206, {
    "content-length": end - start,
    etag: `"${ref.digest}"`,
    ...(range !== undefined && { "content-range": `bytes ${start}-${end - 1}/${sizeBytes}` }),
  });
  await pipeline(opened.read(start, end), response);
}

function sendJson(response: ServerResponse, code: number, body: object): void {
  response.writeHead(code, { "content-type": "application/json" }).end(JSON.stringify(body));
}

function statusOf(error: unknown): ApiStatus {
  if (error instanceof StatusError) return error.status;

  const message = errorMessage(error);
  if (error instanceof ArtifactMissingError) return failure(404, "NotFound", message);
  const isTemporary = error instanceof StoreUnavailableError || error instanceof TransportError;
  return isTemporary ? failure(503, "ServiceUnavailable", message) : failure(500, "InternalError", message);
}
