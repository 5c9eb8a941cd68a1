import { createClient } from "#kube/client.ts";
import { httpTransport } from "#kube/http-transport.ts";
import { createLogger, systemClock, systemRandom } from "#kube/system.ts";
import { apiAccess } from "#process/api-access.ts";
import { expiryOf, followKeyPair, readKeyPair } from "#process/certificate-files.ts";
import { untilAborted } from "#process/component.ts";
import { UsageError } from "#process/flags.ts";
import { serveHttp } from "#process/http-server.ts";
import { single } from "#process/metrics.ts";
import { probeRoutes } from "#process/probes.ts";
import { shutdownSignal } from "#process/signals.ts";
import { page } from "../assets/page.ts";
import { readBytes, readText } from "../read-file.ts";
import { assetsOf } from "./assets.ts";
import { tokenAuthenticator } from "./authenticator.ts";
import { type OidcFlags, parseFlags } from "./flags.ts";
import { serveConsole } from "./server.ts";
import { SingleSignOn } from "./single-sign-on.ts";
import { trustingFetch } from "./trusting-fetch.ts";

/**
 * `kruntimes console`: serves the console to any user with a cluster token. The console itself has no permissions, and
 * all replicas are active.
 */
export async function main(args: readonly string[]): Promise<void> {
  const flags = parseFlags(args);
  const ports = { clock: systemClock, random: systemRandom, logger: createLogger("console", flags.logLevel) };
  const { clock, logger } = ports;
  const shutdown = shutdownSignal(logger);
  const { server } = apiAccess(process.env);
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

  let pair = await readKeyPair(flags.certificate);
  const running = await serveConsole({
    ...ports,
    port: flags.port,
    host: "::",
    tls: pair,
    key,
    authenticator: tokenAuthenticator({ connect, clock }),
    singleSignOn: flags.oidc && (await singleSignOn(flags.oidc)),
    assets: assetsOf(await page()),
    server,
    namespace: "default",
  });
  const probes = await serveHttp({
    port: flags.probePort,
    logger,
    routes: probeRoutes({
      notReady: () => undefined,
      metrics: () => [
        single("kruntimes_console_pages", "gauge", "Number of open console pages.", running.stats().pages),
        single(
          "kruntimes_console_watches",
          "gauge",
          "Number of Kubernetes watches shared by the open pages.",
          running.stats().watches,
        ),
        single(
          "kruntimes_console_certificate_expiry_timestamp_seconds",
          "gauge",
          "Expiry time of the current serving certificate.",
          expiryOf(pair) / 1000,
        ),
      ],
    }),
  });
  logger.info("serving", { port: running.port, probePort: probes.port });
  const use = (next: typeof pair) => {
    running.useKeyPair(next);
    pair = next;
  };
  void followKeyPair(flags.certificate, pair, use, { clock, logger, signal: shutdown });
  await untilAborted(shutdown);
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
    fetch: trustingFetch(ca),
    ...(clientSecret !== undefined && { clientSecret: clientSecret.trim() }),
  });
}
