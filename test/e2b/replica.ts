/** Additional replicas of the E2B-compatible API for a local cluster, with the settings that it has on Kubernetes. */

import { type E2bServerOptions, serveE2b } from "#add-ons/e2b/routes/server.ts";
import { socketLink } from "#agent-link/links.ts";
import { httpTransport } from "#kube/http-transport.ts";
import { makeCertificate } from "#kube/testing/certificates.ts";
import { tokenUser } from "#local/identities.ts";
import { nodeLayout } from "#local/node/layout.ts";
import { systemClock, systemRandom } from "#system/adapters.ts";
import { silentLogger } from "#system/silent-logger.ts";
import type { TestCluster } from "../integration/support/cluster.ts";
import { domain } from "./tunnel.ts";

export const ca = makeCertificate("E2B test CA");
export const wildcard = makeCertificate("E2B test server", ca, `*.${domain}`);

export async function startReplica(
  cluster: Pick<TestCluster, "client" | "directory" | "cluster" | "token">,
  change: Partial<E2bServerOptions> = {},
) {
  const deps = { clock: systemClock, random: systemRandom, logger: silentLogger };
  const token = await cluster.token();
  const credentials = async () => ({ headers: { authorization: `Bearer ${token}` } });
  const server = await serveE2b({
    ...deps,
    client: cluster.client,
    link: socketLink((uid) => nodeLayout(cluster.directory).serviceSocket(uid)),
    authenticate: async (presentedToken) => (presentedToken === token ? tokenUser : undefined),
    connectAs: () => httpTransport({ ...deps, server: cluster.cluster.url, credentials }),
    settings: {
      isolation: "None",
      publicPorts: true,
      templates: new Map([
        ["base", "python"],
        ["code-interpreter-v1", "python"],
      ]),
    },
    key: Buffer.alloc(32, "key"),
    base: () => new URL(`https://${domain}`),
    host: "127.0.0.1",
    port: 0,
    ...change,
  });
  return { port: server.port, [Symbol.asyncDispose]: () => server.close() };
}
