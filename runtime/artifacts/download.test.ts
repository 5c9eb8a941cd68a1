import { expect, test } from "vitest";
import { ArtifactInvalidError } from "#stores/port.ts";
import { createMemoryStore } from "#stores/testing/memory-store.ts";
import { stream } from "#stores/testing/streams.ts";
import { seededRandom } from "#system/testing/seeded-random.ts";
import { download } from "./download.ts";

const consumers: Record<string, (bytes: AsyncIterable<Uint8Array>) => Promise<void>> = {
  "stops early": async (bytes) => {
    for await (const _ of bytes) break;
  },
  "drops the error": async (bytes) => {
    await Array.fromAsync(bytes).catch(() => {});
  },
  "finds the content damaged": () => Promise.reject(new ArtifactInvalidError("the archive is damaged")),
};

test.each(Object.entries(consumers))("a wrong digest is reported even if the consumer %s", async (_, consume) => {
  const store = createMemoryStore({
    owner: { clusterUid: "c", namespace: "n" },
    random: seededRandom(1),
    now: () => 0,
  });
  const put = (content: string) => store.put({ runUid: "u", name: "a" }, stream(content, 2), { maxBytes: 10 });
  const ref = { driver: store.driver, ...(await put("original")) };
  await put("replaced");
  await expect(download(store, ref, undefined, consume)).rejects.toThrow("the expected digest is");
});
