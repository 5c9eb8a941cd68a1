import type { LocalInstance } from "#add-ons/local.ts";
import type { AgentLink } from "#agent-link/port.ts";
import { gatewayAddress } from "#api/gateway/api.ts";
import type { UserInfo } from "#apiserver/index.ts";
import { type GatewayOptions, startGateway } from "#gateway/gateway.ts";
import { serveReceiver } from "#gateway/webhooks/receiver.ts";
import { configMaps, secrets } from "#kube/builtin.ts";
import { httpTransport } from "#kube/http-transport.ts";
import { ignoreNotFound } from "#kube/ignore-not-found.ts";
import type { Client, KubeDeps } from "#kube/resource.ts";
import { tokenUser } from "./identities.ts";
import type { Credentials } from "./state/credentials.ts";

/**
 * Starts the gateway of a local cluster. It is only reachable from this machine, and uses the API server's token and
 * certificate.
 */
export async function startLocalGateway(
  deps: KubeDeps & {
    readonly link: AgentLink;
    readonly addOns: readonly LocalInstance[];
    readonly credentials: Credentials;
    /** The URL of the API server. */
    readonly url: string;
    readonly authorized: (authorization: string) => boolean;
  },
): Promise<{ readonly ports: readonly number[]; close(): Promise<void> }> {
  const { client, credentials, authorized, url } = deps;
  const user: UserInfo & { readonly username: string } = tokenUser;
  const existing = await ignoreNotFound(client.of(configMaps).get(gatewayAddress));
  const common: Omit<GatewayOptions, "port" | "pair"> = {
    ...deps,
    authenticate: async (token) => (authorized(`Bearer ${token}`) ? user : undefined),
    connectAs: (token) =>
      httpTransport({
        ...deps,
        server: url,
        credentials: async () => ({ headers: { authorization: `Bearer ${token}` } }),
      }),
    host: "127.0.0.1",
    addOnRoutes: deps.addOns.flatMap(({ gatewayRoutes }) => gatewayRoutes ?? []),
  };
  await using started = new AsyncDisposableStack();
  const server = await startOnPreviousPort(existing?.data?.url, (port) =>
    startGateway({ ...common, port, pair: credentials }),
  );
  started.defer(() => server.close());
  const receiver = await startOnPreviousPort(existing?.data?.["receiver.url"], (port) =>
    serveReceiver(
      { ...deps, acceptToken: true, secretOf: (...names) => webhookSecret(client, ...names) },
      { port, host: common.host },
    ),
  );
  started.defer(() => receiver.close());
  const data: Record<string, string> = {
    url: `https://127.0.0.1:${server.port}`,
    "ca.crt": credentials.cert,
    "receiver.url": `http://127.0.0.1:${receiver.port}`,
  };
  const ports = [server.port, receiver.port];
  for (const { name, listen, address } of deps.addOns.flatMap((addOn) => addOn.server ?? [])) {
    const other = await startOnPreviousPort(existing?.data?.[`${name}.url`], (port) => listen({ ...common, port }));
    started.defer(() => other.close());
    ports.push(other.port);
    for (const [key, value] of Object.entries(address(other.port))) data[`${name}.${key}`] = value;
  }

  if (existing === undefined) await client.of(configMaps).create({ metadata: { ...gatewayAddress }, data });
  else await client.of(configMaps).update({ ...existing, data });

  const servers = started.move();
  return { ports, close: () => servers.disposeAsync() };
}

/** A local cluster has no Helm values, so its receiver starts the Workflows that have a key in this Secret. */
async function webhookSecret(client: Client, namespace: string, workflow: string): Promise<string | undefined> {
  const secret = await ignoreNotFound(client.of(secrets).get({ namespace, name: "webhook-secrets" }));
  const value = secret?.data?.[workflow];
  return typeof value === "string" ? Buffer.from(value, "base64").toString() : undefined;
}

/** Starts on the previous port if it is free, so that clients keep working after a restart. */
async function startOnPreviousPort<Server>(
  url: string | undefined,
  start: (port: number) => Promise<Server>,
): Promise<Server> {
  const port = url !== undefined && URL.canParse(url) ? Number(new URL(url).port) : 0;
  try {
    return await start(port);
  } catch (error) {
    if (port === 0 || !(error instanceof Error && "code" in error && error.code === "EADDRINUSE")) throw error;
    return start(0);
  }
}
