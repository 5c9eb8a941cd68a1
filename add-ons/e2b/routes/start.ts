import { followKeyPair, readKeyPair } from "#process/certificate-files.ts";
import type { HttpServer } from "#process/http-server.ts";
import { allAddresses } from "#process/server-lifecycle.ts";
import { lingerMs } from "#process/server-limits.ts";
import type { E2bFlags } from "./flags.ts";
import { type E2bServerOptions, serveE2b } from "./server.ts";

/** Serves the E2B-compatible API over HTTPS, and reloads its certificate until the signal is aborted. */
export async function startE2bServer(
  { certificate, base, ...flags }: E2bFlags,
  deps: Omit<E2bServerOptions, keyof E2bFlags | "host">,
  signal: AbortSignal,
): Promise<HttpServer> {
  const pair = await readKeyPair(certificate);
  const server = await serveE2b({ ...deps, ...flags, base: () => base, host: allAddresses, pair, lingerMs });
  void followKeyPair(certificate, pair, (next) => server.useKeyPair(next), { ...deps, signal });
  return server;
}
