import { gatewayAddress } from "#api/gateway-api.ts";
import { configMaps } from "#kube/builtin.ts";
import { orNothing } from "#kube/or-nothing.ts";
import type { Client } from "#kube/resource.ts";
import { systemCas } from "./system-cas.ts";

/** Where a gateway is, and what its certificate is checked against. */
export interface GatewayPlace {
  readonly url: string;
  /** PEM of the authorities that are trusted; default those of Node. */
  readonly ca?: string | undefined;
}

/**
 * The cluster has no gateway, or nobody has told where.
 *
 * What to do: have it installed (chart value `gateway.enabled`), or name its address.
 */
export class NoGatewayError extends Error {
  override readonly name = "NoGatewayError";
}

/** The address that the cluster tells. @throws NoGatewayError */
export async function findGateway(client: Client): Promise<GatewayPlace> {
  const found = await orNothing(client.of(configMaps).get(gatewayAddress));
  const { url, "ca.crt": ca, trustSystemCAs } = found?.data ?? {};
  if (url !== undefined) return { url, ca: ca && trustSystemCAs === "true" ? `${ca}\n${systemCas()}` : ca };
  const { namespace, name } = gatewayAddress;
  throw new NoGatewayError(
    `the cluster has no Runtime Gateway: there is no ConfigMap ${name} in namespace ${namespace} that tells its address`,
  );
}
