import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test } from "vitest";
import { makeCertificate } from "#kube/testing/certificates.ts";
import type { KeyPair } from "#process/http-server.ts";
import { silentLogger } from "#system/silent-logger.ts";
import { eventually } from "#system/testing/eventually.ts";
import { VirtualClock } from "#system/testing/virtual-clock.ts";
import { expiryOf, followKeyPair, readKeyPair } from "./certificate-files.ts";

let directory: string;
let files: { cert: string; key: string };
let stop: AbortController;
beforeEach(async () => {
  stop = new AbortController();
  directory = await mkdtemp(join(tmpdir(), "certificate-"));
  files = { cert: join(directory, "tls.crt"), key: join(directory, "tls.key") };
});
afterEach(async () => {
  stop.abort();
  await rm(directory, { recursive: true });
});

async function store({ cert, key }: KeyPair): Promise<void> {
  await writeFile(files.cert, cert);
  await writeFile(files.key, key);
}

test("reports the certificate's expiry", async () => {
  const pair = makeCertificate("a");
  await store(pair);
  const inAnHour = expiryOf(await readKeyPair(files)) - Date.now();
  expect(inAnHour).toBeGreaterThan(1_700_000);
  expect(inAnHour).toBeLessThanOrEqual(1_800_000);
});

test("rejects a file that is not a certificate at startup", async () => {
  await store({ cert: "nothing", key: "nothing" });
  await expect(readKeyPair(files)).rejects.toThrow();
});

test("loads a new pair, but not a mismatched or half-written pair", async () => {
  const clock = new VirtualClock();
  const first = makeCertificate("first");
  await store(first);
  const used: string[] = [];
  const use = (pair: KeyPair) => void used.push(pair.cert);
  let warnings = 0;
  const logger = { ...silentLogger, warn: () => warnings++ };
  void followKeyPair(files, await readKeyPair(files), use, { clock, logger, signal: stop.signal });

  const advanceUntil = async (description: string, condition: () => boolean) =>
    eventually(description, async () => {
      await clock.elapse(10_000);
      return condition();
    });
  await clock.elapse(60_000);
  expect(used).toEqual([]);

  const second = makeCertificate("second");
  await writeFile(files.cert, second.cert);
  await advanceUntil("the key of another certificate was noticed", () => warnings > 0);
  expect(used).toEqual([]);
  await writeFile(files.key, second.key);
  await advanceUntil("the new pair is used", () => used.length === 1);
  expect(used).toEqual([second.cert]);
});

test("reads the client CA with the pair, and reloads it when it changes", async () => {
  const clock = new VirtualClock();
  await store(makeCertificate("own"));
  const clientCa = join(directory, "ca.crt");
  await expect(readKeyPair({ ...files, clientCa })).rejects.toThrow("ENOENT");
  await writeFile(clientCa, "nothing");
  await expect(readKeyPair({ ...files, clientCa })).rejects.toThrow();
  const first = makeCertificate("first");
  const second = makeCertificate("second");
  await writeFile(clientCa, first.cert);
  const used: (string | undefined)[] = [];
  const pair = await readKeyPair({ ...files, clientCa });
  expect(pair.clientCa).toBe(first.cert);
  const follow = { clock, logger: silentLogger, signal: stop.signal };
  void followKeyPair({ ...files, clientCa }, pair, (next) => void used.push(next.clientCa), follow);
  await writeFile(clientCa, second.cert);
  await eventually("the new authority is used", async () => {
    await clock.elapse(10_000);
    return used.length === 1;
  });
  expect(used).toEqual([second.cert]);
});
