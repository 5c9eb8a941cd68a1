/** Adapter for the port that serves the sessions, functions, artifacts and stored logs of all Runs, and accepts uploads. */

import { createServer, type IncomingMessage, type Server, ServerResponse } from "node:http";
import { createServer as createTlsServer } from "node:https";
import { isIPv6 } from "node:net";
import type { TLSSocket } from "node:tls";
import { WebSocketServer } from "ws";
import type { IdentifyCaller } from "#agent-link/caller-keys.ts";
import { openingWaitMs } from "#agent-link/opening-session.ts";
import { type CallerName, callerNames } from "#agent-link/port.ts";
import { agentUploadPath, maxUploadRequestBytes } from "#api/artifacts/upload-api.ts";
import type { JobFiles } from "#api/batches/results-api.ts";
import type { RunEndpoint } from "#api/kinds/run.ts";
import type { ApiStatus } from "#api/meta.ts";
import { maxSessionMessageBytes, sessionCloseCodes, sessionProtocol } from "#api/sessions/api.ts";
import { portProtocol } from "#api/sessions/port-protocol.ts";
import { failure } from "#kube/transport.ts";
import { messageSocket } from "#kube/web-socket.ts";
import type { KeyPair } from "#process/http-server.ts";
import { evictUnprotected, keepAliveMs, limitConnections, serverTimeouts } from "#process/server-limits.ts";
import type { ArtifactStore } from "#stores/port.ts";
import { receiveUpload } from "#stores/uploads.ts";
import type { Clock, Logger } from "#system/ports.ts";
import type { AgentAddOn } from "../add-on.ts";
import type { ArtifactRoute } from "../artifacts/artifact-route.ts";
import { listen } from "../listen.ts";
import { serveKeptLog } from "../logs/kept-log-route.ts";
import type { LogKeeper } from "../logs/log-keeper.ts";
import { type ReadReplicaPage, serveReplicaPage } from "../logs/replica-page-route.ts";
import type { Service } from "./service.ts";
import { type StoreRoute, serveStoreRequest } from "./store-route.ts";

/** Path of a Run's service on the port. */
const form = /^\/runs\/([A-Za-z0-9-]+)\/session$/;
/** Dead connections are detected within two intervals. */
const pingMs = 15_000;

function storeRoutesOf({ addOns = [], requireFiles }: ServicePortDeps): Map<string, StoreRoute> {
  return new Map<string, StoreRoute>([
    [agentUploadPath, { maxBytes: maxUploadRequestBytes, handle: receiveUpload }],
    ...addOns.flatMap((addOn) => Object.entries(addOn.storeRoutes?.(requireFiles) ?? {})),
  ]);
}

export interface ServicePort {
  readonly endpoint: RunEndpoint;
  close(): void;
}

/** Any program in the Pod can open connections. */
const defaultMaxConnections = 1024;

export interface ServicePortDeps {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly addOns?: readonly AgentAddOn[];
  /** The service of a Run, by its UID. */
  readonly find: (runUid: string) => Service | undefined;
  /** Resolves when a Run that is still opening has opened or ended. Returns undefined for any other Run. */
  readonly opening?: (runUid: string) => Promise<void> | undefined;
  readonly keeper?: Pick<LogKeeper, "open"> | undefined;
  /** Where uploads are stored. */
  readonly store?: ArtifactStore | undefined;
  /** Rejects if the files of a batch job must no longer be served. */
  readonly requireFiles?: (files: JobFiles) => Promise<void>;
  readonly readReplicaPage?: ReadReplicaPage;
  readonly serveArtifact?: ArtifactRoute | undefined;
  readonly maxConnections?: number;
  /** Ports that sessions must not expose, in addition to the agent's own. */
  readonly reservedPorts?: readonly number[];
}

/** A Unix socket that only its owner can use, or a Pod port for callers that present a kruntimes key. */
export type ServiceAddress =
  | { readonly socket: string }
  | { readonly host: string; readonly port: number; readonly pair: KeyPair; readonly identify: IdentifyCaller };

/**
 * Returns the server, and a check of whether a request comes from one of the given callers. Unknown callers are
 * disconnected.
 */
function guardedServer(
  address: ServiceAddress,
  logger: Logger,
): { server: Server; isFrom(request: IncomingMessage, ...allowed: CallerName[]): Promise<boolean> } {
  if ("socket" in address) return { server: createServer({ keepAliveTimeout: keepAliveMs }), isFrom: async () => true };

  // No CA signs the callers' certificates. TLS proves that a caller has the key, and `identify` determines who owns it.
  const tls = { ...address.pair, minVersion: "TLSv1.3", requestCert: true, rejectUnauthorized: false } as const;
  const server = createTlsServer({ ...tls, ...serverTimeouts, keepAliveTimeout: keepAliveMs, noDelay: true });
  const callers = new WeakMap<object, Promise<CallerName | undefined>>();
  const callerOf = async (socket: TLSSocket) => {
    try {
      const fingerprint = socket.getPeerX509Certificate()?.fingerprint256;
      const caller = fingerprint === undefined ? undefined : await address.identify(fingerprint);
      if (caller !== undefined) return caller;
    } catch (error) {
      logger.warn("could not look up a caller's key", { error });
    }

    socket.destroy();
    return undefined;
  };

  server.prependListener("secureConnection", (socket) => callers.set(socket, callerOf(socket)));
  async function isFrom({ socket }: IncomingMessage, ...allowed: readonly CallerName[]) {
    const caller = await callers.get(socket);
    return caller !== undefined && allowed.includes(caller);
  }

  return { server, isFrom };
}

/** Serves sessions and functions to both callers, and stored data to the run-extension-api. */
export async function serveServices(address: ServiceAddress, deps: ServicePortDeps): Promise<ServicePort> {
  const { addOns = [], find, keeper, store, readReplicaPage, maxConnections = defaultMaxConnections } = deps;
  const { server, isFrom } = guardedServer(address, deps.logger);
  const storeRoutes = storeRoutesOf(deps);
  const protect = "socket" in address ? () => {} : evictUnprotected(server);
  server.on("request", async (request, response) => {
    if (await isFrom(request, ...callerNames)) {
      protect(response);
      if (addOns.some((addOn) => addOn.serveRequest?.(request, response, find))) return;
    }

    if (await isFrom(request, "run-extension-api")) {
      if (deps.serveArtifact?.(request, response)) return;
      if (keeper && serveKeptLog(request, response, keeper)) return;
      if (readReplicaPage && serveReplicaPage(request, response, readReplicaPage)) return;
      if (store && serveStoreRequest(storeRoutes, request, response, store, deps.clock)) return;
    }

    response.writeHead(403, { "content-type": "application/json" });
    response.end(
      JSON.stringify(failure(403, "Forbidden", "this caller is not allowed to make this request to the agent")),
    );
  });
  const sockets = new WebSocketServer({
    noServer: true,
    perMessageDeflate: false,
    maxPayload: maxSessionMessageBytes + 64 * 1024,
    handleProtocols: (offered) => [sessionProtocol, portProtocol].find((one) => offered.has(one)) ?? false,
  });
  const [tunnels] = addOns.flatMap((addOn) => addOn.createTunnels?.(deps.reservedPorts) ?? []);
  server.on("upgrade", async (request, connection, head) => {
    connection.on("error", () => connection.destroy());
    if (!(await isFrom(request, ...callerNames))) return;

    // This response never ends, so the upgraded connection stays protected.
    protect(new ServerResponse(request));
    const [, uid = ""] = form.exec(request.url ?? "") ?? [];
    const service = (await waitUntilOpen(uid, deps)) ? find(uid) : undefined;
    const rejection =
      service === undefined ? failure(409, "Conflict", "the session is not open on this Pod") : service.rejection();
    if (service === undefined || rejection !== undefined) {
      connection.end(rawResponse(rejection ?? failure(409, "Conflict", "the session is not open")));
      return;
    }

    sockets.handleUpgrade(request, connection, head, (client) => {
      const isTunnel = client.protocol === portProtocol;
      let isAlive = true;
      // Any bytes count, because a pong can wait behind a slow upload.
      connection.on("data", () => {
        isAlive = true;
      });
      const timer = setInterval(() => {
        // A slow reader delays the pongs of a tunnel without limit. TCP still detects a ping that cannot be delivered.
        if (!isAlive && !isTunnel) client.terminate();

        isAlive = false;
        client.ping();
      }, pingMs);
      client.on("close", () => clearInterval(timer));
      const socket = messageSocket(client, "a session client");
      if (!isTunnel) return void service.connect(socket);

      const release = tunnels && service.hold?.(socket);
      if (release === undefined) socket.close(sessionCloseCodes.malformed, "only sessions have ports");
      else void tunnels?.serve(socket, uid).then(release);
    });
  });
  limitConnections(server, maxConnections, deps.logger);
  const shutdown = new AbortController();
  const port = await listen(server, address, { ...deps, description: "sessions", shutdownSignal: shutdown.signal });
  return {
    endpoint:
      "socket" in address
        ? { protocol: "HTTP", url: `unix:${address.socket}` }
        : {
            protocol: "HTTPS",
            url: `https://${isIPv6(address.host) ? `[${address.host}]` : address.host}:${port}`,
            caBundle: address.pair.cert,
          },
    close() {
      for (const client of sockets.clients) client.terminate();
      server.close().closeAllConnections();
    },
  };
}

/** A caller may connect while a session is opening, so that its handshake overlaps with the Run's last status write. */
async function waitUntilOpen(runUid: string, { opening, clock }: ServicePortDeps): Promise<boolean> {
  const opened = opening?.(runUid);
  if (opened === undefined) return true;

  const { promise, resolve } = Promise.withResolvers<boolean>();
  void opened.then(() => resolve(true));
  return promise.finally(clock.after(openingWaitMs, () => resolve(false)));
}

function rawResponse(status: ApiStatus): string {
  const body = JSON.stringify(status);
  const head = [`HTTP/1.1 ${status.code} ${status.reason}`, "content-type: application/json", "connection: close"];
  return `${[...head, `content-length: ${Buffer.byteLength(body)}`].join("\r\n")}\r\n\r\n${body}`;
}
