import { createHash, randomBytes } from "node:crypto";
import { expect, test } from "vitest";
import { uploadPartBytes } from "#api/artifacts/upload-api.ts";
import { readAll } from "#files/bytes.ts";
import { systemRandom as random } from "#system/adapters.ts";
import { ArtifactInvalidError, type ArtifactStore } from "./port.ts";
import { only } from "./streams.ts";
import { createMemoryStore, memoryVolume } from "./testing/memory-store.ts";
import { receiveUpload, uploadTarget } from "./uploads.ts";

const content = randomBytes(2 * uploadPartBytes + 10);
const ref = { digest: `sha256:${createHash("sha256").update(content).digest("hex")}`, sizeBytes: content.length };
const now = () => 0;
const storeOf = (namespace = "a", volume = memoryVolume({ now })) =>
  createMemoryStore({ owner: { clusterUid: "c", namespace }, random, now }, volume);

async function send(store: ArtifactStore, index: number, bytes = content): Promise<number> {
  const offset = index * uploadPartBytes;
  const data = bytes.subarray(offset, offset + uploadPartBytes).toString("base64");
  return (await receiveUpload(store, { ...ref, part: { offset, data } })).nextOffset;
}

async function sendAll(store: ArtifactStore, bytes = content): Promise<void> {
  for (const index of [0, 1, 2]) await send(store, index, bytes);
}

const isStored = async (store: ArtifactStore) => (await receiveUpload(store, ref)).nextOffset === ref.sizeBytes;
const entries = (store: ArtifactStore) => Array.fromAsync(store.list(), ({ runUid }) => runUid);

test("the last part asks for a missing part, then stores the content and removes the parts", async () => {
  const store = storeOf();
  expect(await send(store, 0)).toBe(uploadPartBytes);
  expect(await send(store, 2)).toBe(uploadPartBytes);
  expect(await isStored(store)).toBe(false);
  await send(store, 1);
  expect(await send(store, 2)).toBe(ref.sizeBytes);
  const target = uploadTarget(store, ref.digest);
  expect((await readAll((await store.open(store.locate(target))).read())).equals(content)).toBe(true);
  expect(await entries(store)).toEqual([target.runUid]);
  expect(await send(store, 2), "a repeated request has the same result").toBe(ref.sizeBytes);
});

test("content with another digest is rejected, and does not replace the stored content", async () => {
  const store = storeOf();
  const other = randomBytes(content.length);
  await expect(sendAll(store, other)).rejects.toThrow(`instead of ${ref.digest}`);
  expect(await isStored(store)).toBe(false);
  await sendAll(store);
  await expect(sendAll(store, other)).rejects.toThrow(ArtifactInvalidError);
  expect(await isStored(store)).toBe(true);
});

test("a part must have the right size and lie inside the content", async () => {
  await expect(send(storeOf(), 0, Buffer.from("short"))).rejects.toThrow("has 5 bytes, but must have 524288");
  await expect(send(storeOf(), 3)).rejects.toThrow("must be less than sizeBytes");
});

test("content that was damaged in the store is uploaded again", async () => {
  const store = storeOf();
  await store.put(uploadTarget(store, ref.digest), only(Buffer.alloc(ref.sizeBytes)), { maxBytes: ref.sizeBytes });
  expect(await isStored(store)).toBe(false);
  await sendAll(store);
  expect(await isStored(store)).toBe(true);
});

test("another namespace on the same volume cannot detect or read an upload, and can upload the same content", async () => {
  const volume = memoryVolume({ now });
  const ownStore = storeOf("a", volume);
  const otherStore = storeOf("b", volume);
  await sendAll(ownStore);
  expect(await isStored(otherStore)).toBe(false);
  await expect(otherStore.open(ownStore.locate(uploadTarget(ownStore, ref.digest)))).rejects.toThrow(
    "another cluster or namespace",
  );
  await sendAll(otherStore);
  await otherStore.delete(uploadTarget(otherStore, ref.digest).runUid);
  expect(await isStored(ownStore)).toBe(true);
});
