import { expect, test } from "vitest";
import { gatewayAddress } from "#api/gateway/api.ts";
import { createApiServer } from "#apiserver/index.ts";
import { createClient } from "#clients/client.ts";
import { configMaps } from "#kube/builtin.ts";
import { memoryTransport } from "#kube/in-process-transport.ts";
import { seededRandom } from "#system/testing/seeded-random.ts";
import { VirtualClock } from "#system/testing/virtual-clock.ts";
import { findGateway } from "./address.ts";

test("a client trusts only the published CA, unless the ConfigMap adds the CAs of the system", async () => {
  const clock = new VirtualClock();
  const client = createClient(memoryTransport(createApiServer({ crds: [], clock, random: seededRandom(1) }), clock));
  await client.of(configMaps).create({ metadata: gatewayAddress, data: { url: "https://a", "ca.crt": "published" } });
  expect((await findGateway(client)).ca).toBe("published");
  await client.of(configMaps).patch(gatewayAddress, { data: { trustSystemCAs: "true" } });
  expect((await findGateway(client)).ca).toMatch(/^published\n-----BEGIN CERTIFICATE-----/);
});
