/** The local cluster is built from the add-ons, so the interface between them is defined here. */
import type { IncomingMessage } from "node:http";
import type { Duplex } from "node:stream";
import type { FastifyPluginAsync } from "fastify";
import type { AgentLink } from "#agent-link/port.ts";
import type { Runs } from "#extension-api/logs/ports.ts";
import type { GatewayDeps, GatewayRoutes } from "#gateway/add-on.ts";
import type { Requester } from "#kube/requester.ts";
import type { Client, KubeDeps } from "#kube/resource.ts";
import type { ApiRequest } from "#kube/transport.ts";

export interface LocalDeps extends KubeDeps {
  /** Like `client`, but also finds archived objects. */
  readonly clientWithArchive: Client;
  readonly link: AgentLink;
  /** The cluster's only token. Derive signing keys from it, so that they survive a restart. */
  readonly token: string;
  /** The user of that token. */
  readonly user: Requester;
  readonly authorized: (authorization: string | undefined) => boolean;
}

/** An API group with one route that returns JSON. */
export interface LocalApi {
  readonly method: "GET" | "POST";
  /** The discovery documents, by their paths. */
  readonly discovery: Readonly<Record<string, object>>;
  /** Matches the route. Its first two groups are the namespace and the name. */
  readonly path: RegExp;
  handle(target: { namespace: string; name: string }, request: ApiRequest, otherGroups: string[]): Promise<unknown>;
}

/** A server next to the gateway. */
export interface LocalServer {
  /** The gateway's ConfigMap publishes the server's address under the keys `NAME.*`, which include `NAME.url`. */
  readonly name: string;
  listen(deps: GatewayDeps & { readonly host: string; readonly port: number }): Promise<{
    readonly port: number;
    close(): Promise<void>;
  }>;
  address(port: number): { readonly url: string } & Readonly<Record<string, string>>;
}

export interface LocalInstance {
  /** The API groups, by their path prefixes. */
  readonly apis?: Readonly<Record<string, LocalApi>>;
  /** The API groups that stream bytes, by their path prefixes. */
  readonly streamingApis?: Readonly<Record<string, FastifyPluginAsync>>;
  /** Takes over the API server's upgraded connections. Only one add-on can do this. */
  readonly upgrades?: {
    upgrade(request: { path: string; incoming: IncomingMessage; head: Buffer }, socket: Duplex): Promise<void>;
    close(): void;
  };
  readonly gatewayRoutes?: GatewayRoutes;
  readonly server?: LocalServer;
  /** The TCP ports that the add-on has opened itself, which sessions must not expose. */
  readonly ports?: readonly number[];
  /** Lets the log API find more Runs. */
  extendRuns?(runs: Runs): Runs;
  /** Called as soon as the clients can be used. */
  start?(): Promise<void>;
}

/** Creates an add-on's servers for a local cluster. The clients cannot be used before `start`. */
export type LocalAddOn = (deps: LocalDeps, cleanup: AsyncDisposableStack) => Promise<LocalInstance>;
