import { createUserClient } from "#clients/client.ts";
import { httpTransport } from "#kube/http-transport.ts";
import { type KruntimesClient, kruntimesClient } from "#sdk/client.ts";
import { type RetrySettings, retrying, retryTimeoutOf } from "#sdk/cluster/retrying.ts";
import type { ClientContext } from "#sdk/context.ts";
import { rejectUnknownOptions } from "#sdk/options.ts";
import { systemClock as clock } from "#system/clock.ts";
import { systemRandom as random } from "#system/random.ts";
import { silentLogger as logger } from "#system/silent-logger.ts";
import { Gateway, type GatewayAddress } from "./gateway.ts";
import { gatewayRoute } from "./route.ts";
import { gatewaySessions } from "./session-route.ts";
import { TaskApi } from "./task-api.ts";

/** Options for {@link connectGateway}. */
export interface GatewayOptions extends GatewayAddress, RetrySettings {
  /**
   * A bearer token for the cluster. To use tokens that expire, pass a function, which is called before each request.
   */
  readonly token: string | (() => string | Promise<string>);
  /** The namespace of the tasks, workflows, functions and sessions. Default: `default`. */
  readonly namespace?: string | undefined;
}

/**
 * A client that uses only the Runtime Gateway. Requests use the permissions of the token's user. The gateway does not
 * serve logs, so use `connect()` to read them.
 */
export interface GatewayClient extends KruntimesClient {}

/**
 * Returns a client for the Runtime Gateway at a URL. Use it in programs that have a token but no kubeconfig. This
 * function does not send a request.
 */
export function connectGateway(options: GatewayOptions): GatewayClient {
  rejectUnknownOptions(options, ["url", "ca", "token", "namespace", "retryTimeoutSeconds"]);
  const { token, namespace = "default", ...address } = options;
  const retryTimeoutMs = retryTimeoutOf(options);
  const headers = async () => ({
    authorization: `Bearer ${(typeof token === "string" ? token : await token()).trim()}`,
  });
  const gateway = new Gateway(address, async () => ({ headers: await headers() }), clock);
  const tasks = new TaskApi({ gateway, namespace, retryTimeoutMs, clock, random });
  const route = gatewayRoute(gateway, tasks, namespace);
  // The gateway serves some of the API server's paths. With `credentialsMs: 0`, every request gets the current token.
  const credentials = async () => ({ headers: await headers(), tls: { ca: address.ca } });
  const transport = httpTransport({ server: address.url, credentials, credentialsMs: 0, clock, random, logger });
  const context: ClientContext = { client: createUserClient(transport), namespace, clock, random };
  const retried = retrying(context, retryTimeoutMs, gateway.closed);
  const close = async () => void (await Promise.all([gateway.close(), transport.close()]));
  const sessions = gatewaySessions({ tasks, context: retried, address, headers });

  return kruntimesClient({ context: retried, once: context, route }, sessions, close);
}
