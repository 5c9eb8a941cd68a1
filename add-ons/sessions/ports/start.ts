import type { PortConnectionsDeps } from "#gateway/ports/connections.ts";
import { followKeyPair, readKeyPair } from "#process/certificate-files.ts";
import { allAddresses } from "#process/server-lifecycle.ts";
import { lingerMs } from "#process/server-limits.ts";
import type { Logger } from "#system/ports.ts";
import type { PortServerFlags } from "./flags.ts";
import { servePorts } from "./server.ts";

/** Serves port URLs over HTTPS, and reloads the wildcard certificate until the signal is aborted. */
export async function startPortServer(
  { site, port, certificate }: PortServerFlags,
  deps: PortConnectionsDeps & { readonly logger: Logger },
  signal: AbortSignal,
) {
  const pair = await readKeyPair(certificate);
  const server = await servePorts({ ...deps, site: () => site, host: allAddresses, port, pair, lingerMs });
  void followKeyPair(certificate, pair, (next) => server.useKeyPair(next), { ...deps, signal });
  return server;
}
