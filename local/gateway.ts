import type { AgentLink } from "#agent-link/port.ts";
import type { PortSite } from "#agent-link/port-urls.ts";
import { gatewayAddress } from "#api/gateway-api.ts";
import type { UserInfo } from "#apiserver/index.ts";
import type { FunctionRouter } from "#gateway/functions/router.ts";
import { startGateway } from "#gateway/gateway.ts";
import type { GatewayServer } from "#gateway/server.ts";
import { configMaps } from "#kube/builtin.ts";
import { httpTransport } from "#kube/http-transport.ts";
import { orNothing } from "#kube/or-nothing.ts";
import type { Clock, Logger, Random } from "#kube/ports.ts";
import type { Client } from "#kube/resource.ts";
import { tokenUser } from "./identities.ts";
import type { Credentials } from "./state/credentials.ts";

/**
 * Starts the gateway of a local cluster. It is only reachable from this machine, and uses the API server's token and
 * certificate.
 */
export async function startLocalGateway(deps: {
  readonly client: Client;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  readonly link: AgentLink;
  readonly router: FunctionRouter;
  readonly credentials: Credentials;
  readonly portSite: PortSite;
  /** The URL of the API server. */
  readonly url: string;
  readonly authorized: (authorization: string) => boolean;
}): Promise<GatewayServer> {
  const { client, credentials, authorized, url } = deps;
  const user: UserInfo & { readonly username: string } = tokenUser;
  const known = await orNothing(client.of(configMaps).get(gatewayAddress));
  const start = (port: number) =>
    startGateway({
      ...deps,
      authenticate: async (token) => (authorized(`Bearer ${token}`) ? user : undefined),
      connectAs: (token) =>
        httpTransport({
          ...deps,
          server: url,
          credentials: async () => ({ headers: { authorization: `Bearer ${token}` } }),
        }),
      port,
      host: "127.0.0.1",
      pair: credentials,
    });
  const server = await startWhereItWas(known?.data?.url, start);
  const data = { url: `https://127.0.0.1:${server.port}`, "ca.crt": credentials.cert };
  if (known === undefined) await client.of(configMaps).create({ metadata: { ...gatewayAddress }, data });
  else await client.of(configMaps).update({ ...known, data });
  return server;
}

/** Starts on the previous port if it is free, so that clients keep working after a restart. */
async function startWhereItWas(
  url: string | undefined,
  start: (port: number) => Promise<GatewayServer>,
): Promise<GatewayServer> {
  const port = url !== undefined && URL.canParse(url) ? Number(new URL(url).port) : 0;
  try {
    return await start(port);
  } catch (error) {
    if (port === 0 || !(error instanceof Error && "code" in error && error.code === "EADDRINUSE")) throw error;
    return start(0);
  }
}
