import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { gatewayAddress } from "#api/gateway/api.ts";
import { createApiServer } from "#apiserver/index.ts";
import { createClient } from "#clients/client.ts";
import { configMaps } from "#kube/builtin.ts";
import { memoryTransport } from "#kube/in-process-transport.ts";
import { makeCertificate } from "#kube/testing/certificates.ts";
import { readOptionalCa } from "#process/certificate-files.ts";
import { silentLogger } from "#system/silent-logger.ts";
import { seededRandom } from "#system/testing/seeded-random.ts";
import { VirtualClock } from "#system/testing/virtual-clock.ts";
import { publishCa } from "./publish-ca.ts";

test("the published CA follows the mounted file, and the address is unchanged", async () => {
  const directory = await mkdtemp(join(tmpdir(), "krt-ca-"));
  const stop = new AbortController();
  onTestFinished(() => {
    stop.abort();
    return rm(directory, { recursive: true });
  });
  const file = join(directory, "ca.crt");
  const clock = new VirtualClock();
  const client = createClient(memoryTransport(createApiServer({ crds: [], clock, random: seededRandom(1) }), clock));
  const published = async () => {
    await clock.advance(10_000);
    return (await client.of(configMaps).get(gatewayAddress)).data;
  };

  const first = makeCertificate("first").cert;
  const second = makeCertificate("second").cert;
  await writeFile(file, first);
  void publishCa(() => readOptionalCa(file), { client, clock, logger: silentLogger, signal: stop.signal });
  const url = "https://gateway.example.com";
  await client.of(configMaps).create({ metadata: gatewayAddress, data: { url } });
  await expect.poll(published).toEqual({ url, "ca.crt": first });
  await writeFile(file, second);
  await expect.poll(published).toEqual({ url, "ca.crt": second });
  await rm(file);
  await expect.poll(published).toEqual({ url });
});
