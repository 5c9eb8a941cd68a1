/** Decides whether a request is for the control plane, a sandbox or a port, and authorizes it. */
import { createSecretKey, type KeyObject } from "node:crypto";
import type { AgentLink } from "#agent-link/port.ts";
import { decodeE2bKey, noE2bDomain } from "#api/gateway/e2b.ts";
import { runs } from "#api/resources.ts";
import { isMoving } from "#api/sessions/moving.ts";
import { maxPort } from "#api/sessions/port-protocol.ts";
import { PortConnections } from "#gateway/ports/connections.ts";
import { requestHeaders } from "#gateway/ports/headers.ts";
import { proxy } from "#gateway/ports/proxy.ts";
import { Callers, type ConnectAs } from "#gateway/tasks/callers.ts";
import { ignoreNotFound } from "#kube/ignore-not-found.ts";
import type { Requester } from "#kube/requester.ts";
import type { Client } from "#kube/resource.ts";
import { ConnectionLimiter } from "#process/connection-limiter.ts";
import { AccessControl, type Authenticate } from "#serving/access/access.ts";
import { Memo } from "#serving/access/memo.ts";
import type { Clock, Random } from "#system/ports.ts";
import { SandboxConnections } from "./connections.ts";
import { serveControlPlane } from "./control-plane.ts";
import { httpError, notRunning, unsupported } from "./errors.ts";
import type { Exchange } from "./exchange.ts";
import { fileTransferRoutes } from "./file-transfer.ts";
import { filesystemRoutes } from "./filesystem.ts";
import { interpreterRoutes } from "./interpreter.ts";
import { afterMove, keepRunning } from "./keep-running.ts";
import { processRoutes } from "./processes.ts";
import { isAlive, isRunning, namespaceOf, type Sandbox, type SandboxSettings, sandboxOf } from "./sandbox.ts";
import { checkSignedUrl, issueToken, type TokenKind, userOf } from "./tokens.ts";
import { watchRoutes } from "./watches.ts";

export interface E2bRouterDeps {
  readonly client: Client;
  readonly clock: Clock;
  readonly random: Random;
  readonly link: AgentLink;
  readonly authenticate: Authenticate;
  readonly connectAs: ConnectAs;
  readonly settings: SandboxSettings;
  /** Signs the tokens of sandboxes. All replicas must have the same key. */
  readonly key: Uint8Array;
  /** Sandboxes are served on the subdomains of this URL's host. Without it, only headers select a sandbox. */
  readonly base?: URL | undefined;
}

/** The ports on which E2B runs its agent and its code interpreter. */
const envdPort = 49_983;
export const interpreterPort = 49_999;
const envdRoutes = { ...processRoutes, ...filesystemRoutes, ...watchRoutes, ...fileTransferRoutes };

const tokenHeaders = { access: "x-access-token", traffic: "e2b-traffic-access-token" } as const;

/** The limits of one replica. A stream or a WebSocket counts as a request for as long as it is open. */
const maxRequests = 1000;
const maxRequestsPerUser = 500;
/** Anyone can make up sandbox IDs, and their lookups must not overload the API server. */
const maxAnonymousLookups = 32;
/** A page loads many files at once, and one lookup of the Run serves them all. */
const lookupMs = 1000;

/** A port of a sandbox. */
export interface Target {
  readonly id: string;
  readonly port: number;
}

/** Counts a request against a user's limit, from now until it ends. @throws StatusError 429 */
type Admit = (user: string) => void;

export class E2bRouter {
  readonly #deps: E2bRouterDeps;
  /** Node.js signs several times faster with a KeyObject than with bytes. */
  readonly #key: KeyObject;
  readonly #access: AccessControl;
  readonly #callers: Callers;
  readonly #sessions: SandboxConnections;
  readonly #ports: PortConnections;
  readonly #recent: Memo<Sandbox | undefined>;
  readonly #requests = new ConnectionLimiter("E2B requests", maxRequests, maxRequestsPerUser);
  readonly #lookups = new ConnectionLimiter("lookups of sandboxes", maxAnonymousLookups, maxAnonymousLookups);

  constructor(deps: E2bRouterDeps) {
    this.#deps = deps;
    this.#key = createSecretKey(deps.key);
    this.#access = new AccessControl({ ...deps, transport: deps.client.transport });
    this.#callers = new Callers(deps.connectAs, deps.clock);
    this.#sessions = new SandboxConnections({
      ...deps,
      key: this.#key,
      find: (id) => this.#find(id),
      whenRunning: (sandbox, signal) => this.#whenRunning(sandbox, signal),
    });
    this.#ports = new PortConnections(deps);
    this.#recent = new Memo(deps.clock, 1024);
  }

  /**
   * The host name takes precedence, so that a page that a sandbox serves cannot address anything else on its own
   * origin.
   */
  targetOf(exchange: Exchange): Target | undefined {
    const { base } = this.#deps;
    // A proxy in front of the gateway may change the port, so only the name counts.
    const host = exchange.header("host")?.toLowerCase() ?? "";
    const [, hostPort, hostId, domain] = /^(\d+)-([a-z0-9-]+)\.([^:]+)(?::\d+)?$/.exec(host) ?? [];
    if (hostId !== undefined && domain === base?.hostname) return { id: hostId, port: Number(hostPort) };

    const id = exchange.header("e2b-sandbox-id");
    return id === undefined ? undefined : { id, port: Number(exchange.header("e2b-sandbox-port") ?? envdPort) };
  }

  /** Resolves when the response has been sent. @param onAuthorized called before the request can take long */
  async serve(exchange: Exchange, onAuthorized: () => void): Promise<void> {
    using cleanup = new DisposableStack();
    const admit: Admit = (user) => {
      cleanup.defer(this.#requests.take(user));
      exchange.signal.throwIfAborted();
      onAuthorized();
    };

    const target = this.targetOf(exchange);
    if (target === undefined) await this.#serveControlPlane(exchange, admit);
    else if (target.port === envdPort || target.port === interpreterPort)
      await this.#serveSandbox(exchange, target, admit);
    else await this.#servePort(exchange, target, admit);
  }

  async close(): Promise<void> {
    this.#sessions.close();
    this.#ports.destroy();
    await this.#callers.close();
  }

  async #serveControlPlane(exchange: Exchange, admit: Admit): Promise<void> {
    const { clock, random, settings, base } = this.#deps;
    if (exchange.route === "GET /health") return exchange.send(204);
    if (exchange.path === "/files") {
      throw httpError(
        400,
        "the URL does not name a sandbox; signed URLs need a Kubernetes cluster with gateway.e2b.domain, and E2B_SANDBOX_URL must not be set",
      );
    }

    const { namespace, token } = decodeE2bKey(exchange.header("x-api-key") ?? "") ?? {};
    if (namespace === undefined)
      throw httpError(401, "the API key is not a kruntimes key; run `krt e2b env` to get one");

    const user = await this.#access.user(`Bearer ${token}`);
    admit(user.username);
    await this.#callers.as(token ?? "", (client) =>
      serveControlPlane({
        ...{ exchange, user, settings, key: this.#key, domain: base?.host ?? noE2bDomain },
        context: { client, namespace, clock, random },
        authorize: (requester, id) => this.#authorize(requester, id),
      }),
    );
  }

  async #serveSandbox(exchange: Exchange, { id, port }: Target, admit: Admit): Promise<void> {
    const { clock, random } = this.#deps;
    const route = exchange.route.replace(/^(\w+ \/contexts)\/[^/]+/, "$1/ID");
    const user =
      this.#userOf(exchange, id, "access") ??
      // The SDKs send only the traffic token when they manage contexts.
      (port === interpreterPort && route.includes(" /contexts") ? this.#userOf(exchange, id, "traffic") : undefined) ??
      (port === envdPort ? await this.#signerOf(exchange, id) : undefined);
    if (user === undefined) throw httpError(401, `the request has no valid access token for sandbox ${id}`);

    await this.#authorize(user, id);
    admit(user.username);
    if (route === "GET /health") {
      const sandbox = await this.#find(id);
      // The OpenAI Agents SDK replaces the files of a sandbox that is not running, so a sandbox that is moving
      // or would resume counts as running.
      const comesBack = sandbox?.autoResumeSeconds !== undefined || isMoving(sandbox?.run.status);
      if (!sandbox || !(comesBack || isAlive(sandbox, clock.now()))) throw notRunning();
      return exchange.send(204);
    }

    const handler = (port === envdPort ? envdRoutes : interpreterRoutes)[route];
    if (handler === undefined) throw unsupported(exchange.route, "see the table of supported features in the manual");

    rejectOtherAccounts(exchange);
    await this.#sessions.use(id, exchange, (session) => handler({ exchange, session, clock, random }));
  }

  async #servePort(exchange: Exchange, { id, port }: Target, admit: Admit): Promise<void> {
    const { request, response } = exchange;
    if (!(Number.isInteger(port) && port >= 1 && port <= maxPort))
      throw httpError(400, `the port must be 1 to ${maxPort}`);

    const holder = this.#userOf(exchange, id, "access");
    const user = holder ?? this.#userOf(exchange, id, "traffic");
    const denied = httpError(
      403,
      "this port is not public; send the sandbox's traffic access token in the header E2B-Traffic-Access-Token",
    );
    if (user !== undefined) await this.#authorize(user, id);
    else if (!this.#deps.settings.publicPorts) throw denied;

    const sandbox = await this.#findRecent(id, user);
    if (sandbox === undefined) throw notRunning();
    if (user === undefined && !sandbox.publicPorts) throw denied;

    const { namespace = "", uid } = sandbox.run.metadata;
    admit(user?.username ?? `anonymous in ${namespace}`);
    // A move stops the sandbox's servers, so waiting gains nothing. It would also let anyone cause unlimited lookups.
    if (isMoving(sandbox.run.status))
      throw httpError(503, "the sandbox is moving to another Pod; start its server again after the move");

    const current = await this.#whenRunning(sandbox, exchange.signal);
    if (current === undefined || !isRunning(current)) throw notRunning();

    // The server in the sandbox may use the last two headers for its own credentials.
    const headers = {
      ...request.headers,
      [tokenHeaders.traffic]: undefined,
      ...(holder && { [tokenHeaders.access]: undefined }),
      ...(decodeE2bKey(exchange.header("x-api-key") ?? "") && { "x-api-key": undefined }),
    };
    const { protocol = "https:", host = noE2bDomain } = this.#deps.base ?? {};
    await proxy(request, response, {
      connections: this.#ports,
      grant: { namespace, name: id, uid, port },
      path: request.url ?? "/",
      headers: requestHeaders(headers, new URL(`${protocol}//${port}-${id}.${host}`), true),
    });
  }

  #userOf(exchange: Exchange, id: string, kind: TokenKind): Requester | undefined {
    return userOf(this.#key, kind, id, exchange.header(tokenHeaders[kind]));
  }

  /** Returns the creator of the sandbox, if the request has a URL that was signed with the creator's token. */
  async #signerOf({ route, query }: Exchange, id: string): Promise<Requester | undefined> {
    const operation = route === "GET /files" ? "read" : route === "POST /files" ? "write" : undefined;
    if (operation === undefined || !query.has("signature")) return undefined;

    const sandbox = await this.#findRecent(id, undefined);
    if (sandbox === undefined) throw notRunning();

    const token = issueToken(this.#key, "access", id, sandbox.creator);
    checkSignedUrl(token, operation, query, this.#deps.clock.now());
    return userOf(this.#key, "access", id, token);
  }

  /** Requires the same permissions as connecting to a session. @throws StatusError 403 */
  async #authorize(user: Requester, id: string): Promise<void> {
    await this.#access.demandSession(user, { namespace: namespaceOf(id) ?? "", name: id });
  }

  /**
   * Requests to a sandbox carry no Kubernetes token, so the gateway uses its own identity. Authorize the request first.
   */
  async #whenRunning(found: Sandbox | undefined, signal: AbortSignal): Promise<Sandbox | undefined> {
    const { client, clock, random } = this.#deps;
    const sandbox = await afterMove(found, (id) => this.#find(id), clock, signal);
    if (sandbox?.autoResumeSeconds === undefined || isAlive(sandbox, clock.now())) return sandbox;

    const { name, namespace = "" } = sandbox.run.metadata;
    await keepRunning(name, sandbox.autoResumeSeconds, { client, namespace, clock, random }, signal);
    return this.#find(name);
  }

  async #find(id: string): Promise<Sandbox | undefined> {
    const namespace = namespaceOf(id);
    if (namespace === undefined) return undefined;
    return sandboxOf(await ignoreNotFound(this.#deps.client.of(runs).get({ namespace, name: id })));
  }

  #findRecent(id: string, user: Requester | undefined): Promise<Sandbox | undefined> {
    const find = async () => {
      const release = user === undefined ? this.#lookups.take(undefined) : undefined;
      return this.#find(id).finally(release);
    };

    return this.#recent.get(id, (sandbox) => (sandbox && isRunning(sandbox) ? lookupMs : 0), find);
  }
}

/** The SDKs name an account in the query of `/files`, and otherwise as the user of Basic authentication. */
function rejectOtherAccounts(exchange: Exchange): void {
  const [, basic = ""] = /^Basic (\S+)$/.exec(exchange.header("authorization") ?? "") ?? [];
  const name = exchange.query.get("username") || Buffer.from(basic, "base64").toString().split(":")[0] || "user";
  if (name === "user") return;
  throw unsupported(
    `the user ${JSON.stringify(name)}`,
    "omit the option, because everything runs as the user of the Runtime's container",
  );
}
