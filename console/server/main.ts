import { createClient } from "#clients/client.ts";
import { httpTransport } from "#kube/http-transport.ts";
import { UsageError } from "#process/flags.ts";
import { single } from "#process/metrics.ts";
import { allAddresses } from "#process/server-lifecycle.ts";
import { servingComponent } from "#process/serving-component.ts";
import { page } from "../assets/page.ts";
import { readBytes, readText } from "../read-file.ts";
import { assetsOf } from "./assets.ts";
import { tokenAuthenticator } from "./authenticator.ts";
import { fetchWithCa } from "./fetch-with-ca.ts";
import { type OidcFlags, parseFlags } from "./flags.ts";
import { serveConsole } from "./server.ts";
import { SingleSignOn } from "./single-sign-on.ts";

/**
 * `kruntimes console`: serves the console to any user with a cluster token. The console itself has no permissions, and
 * all replicas are active.
 */
export async function main(args: readonly string[]): Promise<void> {
  const flags = parseFlags(args);
  const component = await servingComponent("console", flags);
  const { ports, access } = component;
  const { server } = access;
  const key = await readBytes(flags.sessionKeyFile);
  if (key.length !== 32) {
    throw new UsageError("console", `${flags.sessionKeyFile} has ${key.length} bytes, but the key must have 32`);
  }

  const caFile = flags.caFile;
  const connect = (token: string) => {
    const headers = { authorization: `Bearer ${token}` };
    const credentials = async () => ({
      headers,
      ...(caFile !== undefined && { tls: { ca: await readText(caFile) } }),
    });
    return createClient(
      httpTransport({ server, credentials, ...ports, userAgent: "kruntimes-console", connections: 4 }),
    );
  };

  const running = await serveConsole({
    ...ports,
    port: flags.port,
    host: allAddresses,
    tls: component.initialPair,
    key,
    authenticator: tokenAuthenticator({ connect, clock: ports.clock }),
    singleSignOn: flags.oidc && (await singleSignOn(flags.oidc)),
    assets: assetsOf(await page()),
    server,
    namespace: "default",
  });
  const probes = await component.serveProbes({
    notReady: () => undefined,
    metrics: () => [
      single("kruntimes_console_pages", "gauge", "Number of open console pages.", running.stats().pages),
      single(
        "kruntimes_console_watches",
        "gauge",
        "Number of Kubernetes watches shared by the open pages.",
        running.stats().watches,
      ),
    ],
  });
  await component.untilShutdown(running, probes);
  await Promise.all([running.close(), probes.close()]);
  process.exit(0);
}

async function singleSignOn(flags: OidcFlags): Promise<SingleSignOn> {
  const { issuer, clientId, clientSecretFile, caFile, scopes, authParams } = flags;
  const read = async (file: string | undefined) => file && (await readText(file));
  const [clientSecret, ca] = await Promise.all([read(clientSecretFile), read(caFile)]);
  return new SingleSignOn({
    issuer,
    clientId,
    scopes,
    ...(authParams !== undefined && { authParams }),
    fetch: fetchWithCa(ca),
    ...(clientSecret !== undefined && { clientSecret: clientSecret.trim() }),
  });
}
