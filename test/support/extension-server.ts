import { request } from "node:https";
import type { ApiStatus } from "#api/meta.ts";
import { type Api, type ApiServer, serveApi } from "#extension-api/server/https-server.ts";
import { addLogRoutes } from "#extension-api/server/log-routes.ts";
import type { RequestHeaders } from "#extension-api/server/request-header.ts";
import { type Certificate, makeCertificate } from "#kube/testing/certificates.ts";
import { systemClock } from "#system/adapters.ts";
import { silentLogger } from "#system/silent-logger.ts";
import type { LogFixture } from "./log-fixture.ts";

/** The aggregation layer's CA, and the certificate that it issued to the API server. */
export const frontProxyCa = makeCertificate("front-proxy-ca");
export const frontProxy = makeCertificate("front-proxy-client", frontProxyCa);

export const requestHeaders: RequestHeaders = {
  ca: frontProxyCa.cert,
  allowedNames: ["front-proxy-client"],
  username: ["x-remote-user"],
  group: ["x-remote-group"],
};

export interface TestResponse {
  readonly code: number;
  readonly headers: NodeJS.Dict<string | string[]>;
  readonly body: string;
  readonly status: () => ApiStatus;
}

/** A fixture's service, as the API server sees it. */
export class ExtensionServer {
  readonly shutdown = new AbortController();
  readonly #serving = makeCertificate("localhost");
  #server: ApiServer | undefined;

  async start(
    fixture: Pick<LogFixture, "service">,
    config = requestHeaders,
    moreRoutes?: (api: Api) => void,
  ): Promise<void> {
    const { service } = fixture;
    this.#server = await serveApi({
      port: 0,
      pair: this.#serving,
      requestHeaders: config,
      logger: silentLogger,
      onResponse: () => {},
      routes: (api) => {
        moreRoutes?.(api);
        addLogRoutes(api, {
          service,
          clock: systemClock,
          logger: silentLogger,
          shutdownSignal: this.shutdown.signal,
          sent: () => {},
        });
      },
    });
  }

  get server(): ApiServer {
    if (this.#server === undefined) throw new Error("not started");
    return this.#server;
  }

  get url(): string {
    return `https://localhost:${this.server.port}`;
  }

  get ca(): string {
    return this.#serving.cert;
  }

  /** Sends one request on a separate connection. By default, it looks like the API server's request for a user. */
  send(
    path: string,
    options: { client?: Certificate | undefined; headers?: Record<string, string>; method?: string } = {},
  ): Promise<TestResponse> {
    const {
      client = frontProxy,
      headers = { "x-remote-user": "ada" },
      method = "GET",
    } = "client" in options ? { ...options, client: options.client ?? null } : options;
    return new Promise((resolve, reject) => {
      const outgoing = request(
        `${this.url}${path}`,
        { method, headers, ca: this.ca, agent: false, ...(client && { cert: client.cert, key: client.key }) },
        async (incoming) => {
          let body = "";
          for await (const part of incoming.setEncoding("utf8")) body += part;
          resolve({ code: incoming.statusCode ?? 0, headers: incoming.headers, body, status: () => JSON.parse(body) });
        },
      );
      outgoing.on("error", reject);
      outgoing.end();
    });
  }

  async stop(): Promise<void> {
    this.shutdown.abort();
    await this.#server?.close();
  }
}
