import { createHash, randomBytes } from "node:crypto";
import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { readAll } from "#files/bytes.ts";
import { cachesPath, storeAreas } from "#stores/location.ts";
import { encodeOwner } from "#stores/owner.ts";
import { isRetryable, type Store, StoreUnavailableError } from "#stores/port.ts";
import { storeContract } from "#stores/testing/contract.ts";
import { stream } from "#stores/testing/streams.ts";
import { systemClock, systemRandom } from "#system/adapters.ts";
import { VirtualClock } from "#system/testing/virtual-clock.ts";
import { errorResponse } from "#test/support/s3/objects.ts";
import { type S3Fault, ScriptedS3 } from "#test/support/s3/scripted-server.ts";
import { bucketSubject } from "#test/support/s3/subject.ts";
import { bucket, keys, secretOf } from "#test/support/s3/versitygw.ts";
import { loopbackCertificate } from "#tls/certificate.ts";
import type { ClientOptions } from "./client.ts";
import { createS3Store } from "./store.ts";

let s3: ScriptedS3;
beforeEach(async () => {
  s3 = await ScriptedS3.start();
});
afterEach(async () => {
  await s3[Symbol.asyncDispose]();
});

storeContract("S3", async () => bucketSubject(s3.endpoint));

const owner = { clusterUid: "c1", namespace: "default" };
const key = "runs/u1/artifacts/a";
const ref = { driver: "S3" as const, location: { s3: { bucket, key } } };
const twoParts = randomBytes(5 * 1024 * 1024 + 1000);
const open = (change: Partial<ClientOptions> = {}) =>
  createS3Store({
    spec: { bucket, endpoint: s3.endpoint, credentialsSecretName: "s3" },
    owner,
    clock: systemClock,
    secret: secretOf(),
    ...change,
  });
const put = (store: Store, content: string | Buffer = "small", signal?: AbortSignal) =>
  store.put({ runUid: "u1", name: "a" }, stream(content, 1 << 20), { maxBytes: 1e9, ...(signal && { signal }) });
const failureOf = (work: Promise<unknown>) =>
  work.then(
    () => new Error("it went well"),
    (error: Error) => error,
  );

describe("faults", () => {
  test.each<[string, S3Fault]>([
    ["503 SlowDown", errorResponse(503, "SlowDown")],
    ["500", errorResponse(500, "InternalError")],
    ["a reset", "reset"],
  ])("resends a part after %s", async (_, fault) => {
    s3.fail("UploadPart", fault, 1);
    await put(open(), twoParts);
    expect(s3.objects.get(key)?.equals(twoParts)).toBe(true);
    expect([s3.count("UploadPart"), s3.uploads.size]).toEqual([3, 0]);
  });

  test.each<[string, S3Fault, boolean, RegExp]>([
    ["no bucket", errorResponse(404, "NoSuchBucket"), false, /^bucket artifacts does not exist; create it/],
    ["no permission", errorResponse(403, "AccessDenied"), false, /denies access; allow Secret s3 to list/],
    ["a wrong key", errorResponse(403, "SignatureDoesNotMatch", keys.AWS_ACCESS_KEY_ID), false, /correct Secret s3/],
    [
      "a missing KMS permission",
      errorResponse(403, "AccessDenied", "not authorized to perform: kms:Decrypt"),
      false,
      /grant kms:GenerateDataKey and kms:Decrypt on the key to Secret s3/,
    ],
    [
      "a disabled KMS key",
      errorResponse(400, "KMS.DisabledException"),
      false,
      /KMS key that is disabled.*enable the key/,
    ],
    ["KMS throttling", errorResponse(400, "KMS.ThrottlingException"), true, /request quota of KMS/],
    ["a full quota", errorResponse(403, "QuotaExceeded"), false, /is full; raise its quota/],
    ["an expired token", errorResponse(400, "ExpiredToken"), true, /has expired; renew Secret s3/],
    ["a wrong digest", "damage", true, /received corrupted data/],
    ["resets", "reset", true, /did not respond as expected/],
  ])("reports %s with advice, and leaves no upload open", async (_, fault, recovers, message) => {
    s3.fail("UploadPart", fault);
    const error = await failureOf(put(open(), twoParts));
    expect(error).toBeInstanceOf(StoreUnavailableError);
    expect(error.message).toMatch(message);
    expect(error.message).not.toContain(keys.AWS_ACCESS_KEY_ID);
    expect([isRetryable(error), s3.objects.has(key), s3.uploads.size]).toEqual([recovers, false, 0]);
  });

  test("a missing bucket is not mistaken for a missing artifact", async () => {
    s3.script = () => errorResponse(404, "NoSuchBucket");
    await expect(open().stat(ref)).rejects.toThrow("does not exist");
  });

  test("a completion that fails inside a 200 response stores nothing", async () => {
    s3.fail("CompleteMultipartUpload", errorResponse(200, "InternalError"));
    expect(isRetryable(await failureOf(put(open(), twoParts)))).toBe(true);
    expect(s3.uploads.size).toBe(0);
  });

  test.each(["stall", "half"] as const)("a stalled response is aborted and retryable: %s", async (fault) => {
    await put(open());
    s3.script = (request) => (request.operation === "GetObject" && request.key === key ? fault : undefined);
    const read = open({ stallMs: 100 })
      .open(ref)
      .then((artifact) => readAll(artifact.read()));
    expect(isRetryable(await failureOf(read))).toBe(true);
  });

  test("corrects clock skew using the server's time", async () => {
    const date = "Wed, 01 Jan 2020 12:00:00 GMT";
    s3.script = ({ headers }) => ({
      ...(String(headers["x-amz-date"]).startsWith("20200101")
        ? errorResponse(404, "NoSuchKey")
        : errorResponse(403, "RequestTimeTooSkewed")),
      headers: { date },
    });
    expect(await open().stat(ref)).toBeUndefined();
  });

  test("an abort while a part hangs leaves no upload open", async () => {
    s3.fail("UploadPart", "stall");
    const abort = new AbortController();
    const failure = failureOf(put(open(), twoParts, abort.signal));
    await expect.poll(() => s3.count("UploadPart")).toBeGreaterThan(0);
    abort.abort(new Error("cancelled"));
    expect([(await failure).message, s3.uploads.size]).toEqual(["cancelled", 0]);
  });

  test("an artifact that is replaced while open is not read as a mix of versions", async () => {
    await put(open(), "first");
    const artifact = await open().open(ref);
    await put(open(), "other");
    await expect(readAll(artifact.read(2))).rejects.toThrow(StoreUnavailableError);
  });
});

describe("a slow completion", () => {
  /** The response of versitygw to a repeated request, while it is still joining the parts. */
  const stillCopying: S3Fault = {
    code: 200,
    body: '<CompleteMultipartUploadResult><ETag>"new"</ETag></CompleteMultipartUploadResult>',
  };

  test.each<[string, S3Fault[], Buffer | undefined]>([
    ["a proxy repeated the request", [stillCopying], undefined],
    ["the connection was lost", ["reset", stillCopying], undefined],
    ["it replaces an object of the same size", ["reset", stillCopying], Buffer.alloc(twoParts.length)],
  ])("is reported only when the object exists, if %s", async (_, faults, previous) => {
    if (previous !== undefined) s3.objects.set(key, previous);

    s3.script = ({ operation }) => (operation === "CompleteMultipartUpload" ? faults.shift() : undefined);
    await put(open(), twoParts);
    expect(s3.objects.get(key)?.equals(twoParts)).toBe(true);
  });

  test("counts as progress until its time limit, and then fails with a retryable error", async () => {
    const clock = new VirtualClock();
    s3.fail("CompleteMultipartUpload", "stall");
    let reports = 0;
    const limits = { maxBytes: 1e9, onProgress: () => reports++ };
    const failure = failureOf(open({ clock }).workspaces.put("a", stream(twoParts, 1 << 20), limits));
    await expect.poll(() => s3.count("CompleteMultipartUpload"), { timeout: 20_000 }).toBe(1);
    clock.advance(301_000);
    expect((await failure).message).toContain("did not finish an upload of 5243880 bytes within 5m1s");
    expect([isRetryable(await failure), s3.uploads.size]).toEqual([true, 0]);
    expect(reports).toBeGreaterThan(0);
  });
});

describe("owner markers", () => {
  const foreign = Buffer.from(encodeOwner({ ...owner, namespace: "other" }));
  const putLog = (store: Store, runUid: string) => store.logs.put({ runUid, attempt: 1 }, stream("x"), { maxBytes: 9 });

  test("after the first Runs, a log takes two requests, and a further object of its Run also takes two", async () => {
    const store = open();
    for (const runUid of ["first", "second"]) await putLog(store, runUid);
    s3.requests.length = 0;
    await putLog(store, "u1");
    await put(store);
    expect(s3.requests.map(({ operation }) => operation)).toEqual(["PutObject", "PutObject", "GetObject", "PutObject"]);
    expect(s3.objects.get("runs/u1/owner.json")?.toString()).toBe(encodeOwner(owner));
  });

  test.each(["obeys", "ignores", "rejects"])("are never replaced on a server that %s conditions", async (behavior) => {
    s3.obeysConditions = behavior === "obeys";
    s3.script = ({ headers }) =>
      behavior === "rejects" && headers["if-none-match"] ? errorResponse(501, "NotImplemented") : undefined;
    s3.objects.set("runs/foreign/owner.json", foreign);
    s3.objects.set("runs/own/owner.json", Buffer.from(encodeOwner(owner)));
    const store = open();
    for (const runUid of ["first", "new", "next", "own"]) await putLog(store, runUid);
    await expect(putLog(store, "foreign")).rejects.toThrow("belong to another cluster or namespace");
    expect(s3.objects.get("runs/foreign/owner.json")).toEqual(foreign);
    expect(await Array.fromAsync(store.list(), ({ runUid }) => runUid)).toEqual(["first", "new", "next", "own"]);
  });

  test("are written again if the Run's data was deleted", async () => {
    const store = open();
    await putLog(store, "u1");
    await store.delete("u1");
    await putLog(store, "u1");
    expect(s3.objects.has("runs/u1/owner.json")).toBe(true);
  });
});

describe("providers", () => {
  test("sends the digest as a checksum until a server rejects it", async () => {
    const store = open();
    await put(store);
    const sent = () => s3.requests.flatMap(({ headers }) => headers["x-amz-checksum-sha256"] ?? []);
    expect(sent()).toContain(createHash("sha256").update("small").digest("base64"));
    s3.requests.length = 0;
    s3.script = ({ headers }) =>
      /checksum|if-none-match|trailer/.test(Object.keys(headers).join())
        ? errorResponse(501, "NotImplemented")
        : undefined;
    for (const content of ["one", "two", twoParts]) await put(store, content);
    await store.delete("u1");
    expect([sent().length, s3.objects.size, s3.count("DeleteObject")]).toEqual([1, 0, 0]);
  });

  test.each([
    ["confirms", { "x-amz-checksum-algorithm": "CRC32" }, "x-amz-checksum-crc32"],
    ["ignores", {}, "content-md5"],
  ])("a server that %s CRC32 gets parts with a checksum that it supports", async (_, headers, checksum) => {
    const body = "<InitiateMultipartUploadResult><UploadId>asked</UploadId></InitiateMultipartUploadResult>";
    s3.script = ({ key, headers: requestHeaders }) => {
      if (requestHeaders["x-amz-checksum-algorithm"] === undefined) return undefined;

      s3.uploads.set("asked", { key, parts: [] });
      return { code: 200, headers, body };
    };

    await put(open(), twoParts);
    const parts = s3.requests.filter(({ operation }) => operation === "UploadPart");
    expect(parts.flatMap((part) => Object.keys(part.headers)).filter((name) => /md5|crc/.test(name))).toEqual([
      checksum,
      checksum,
    ]);
    expect(s3.uploads.size).toBe(0);
  });

  test("a KMS error is not mistaken for a server that does not support checksums", async () => {
    const store = open();
    s3.fail("PutObject", errorResponse(400, "KMS.KeyUnavailableException"), 1);
    await expect(put(store)).rejects.toThrow("KMS key");
    await put(store);
    expect(s3.requests.findLast(({ operation }) => operation === "PutObject")?.headers).toHaveProperty(
      "x-amz-checksum-sha256",
    );
  });

  test("deletes objects one by one if the server supports neither batches nor listing uploads", async () => {
    await put(open());
    s3.script = ({ operation }) =>
      /DeleteObjects|ListMultipart/.test(operation) ? errorResponse(501, "NotImplemented") : undefined;
    await open().delete("u1");
    expect([s3.objects.size, s3.count("DeleteObjects")]).toEqual([0, 1]);
  });
});

describe("sweeping", () => {
  test("lists more than 1,000 objects with one marker read, and deletes them in batches", async () => {
    for (let n = 0; n < 1100; n++) {
      s3.objects.set(`runs/u${n}/owner.json`, Buffer.from(encodeOwner(owner)));
      s3.objects.set(`runs/u1/artifacts/${n}`, Buffer.from("x"));
    }

    expect(await Array.fromAsync(open().list())).toHaveLength(1100);
    expect(s3.count("GetObject")).toBe(1);
    await open().delete("u1");
    expect([s3.objects.size, s3.count("DeleteObjects")]).toEqual([1099, 3]);
  });

  test("skips the caches, saved workspaces and installations of all namespaces when it lists the Runs", async () => {
    const other = { ...owner, namespace: "other" };
    for (const area of storeAreas)
      for (let n = 0; n < 1000; n++) s3.objects.set(`${cachesPath(other, area)}/${n}`, Buffer.from("x"));
    const entries = ["0", "Z", "a", "source_1"];
    for (const entry of entries) s3.objects.set(`runs/${entry}/owner.json`, Buffer.from(encodeOwner(owner)));
    expect(await Array.fromAsync(open().list(), ({ runUid }) => runUid)).toEqual(entries);
    expect(s3.count("ListObjectsV2")).toBe(2);
  });

  test("keeps the marker if a batch fails to delete an object, so that the next sweep finds it", async () => {
    await put(open());
    s3.fail(
      "DeleteObjects",
      { code: 200, body: "<DeleteResult><Error><Code>AccessDenied</Code></Error></DeleteResult>" },
      1,
    );
    await expect(open().delete("u1")).rejects.toThrow("denies access");
    expect(await Array.fromAsync(open().list())).toHaveLength(1);
  });

  test("removes abandoned uploads when they expire or their Run is deleted, and keeps other owners' uploads", async () => {
    await put(open());
    s3.objects.set("runs/u2/owner.json", Buffer.from(encodeOwner({ ...owner, namespace: "other" })));
    s3.uploads.set("ours", { key, parts: [] }).set("theirs", { key: "runs/u2/artifacts/a", parts: [] });
    s3.uploads.set("cache", { key: `${cachesPath(owner)}/a`, parts: [] });
    await open().abandonUploads?.(0);
    expect(s3.uploads.size).toBe(3);
    await open().abandonUploads?.(Number.MAX_SAFE_INTEGER);
    expect([...s3.uploads.keys()]).toEqual(["theirs"]);
    s3.uploads.set("ours", { key, parts: [] });
    await open().delete("u1");
    expect([...s3.uploads.keys()]).toEqual(["theirs"]);
  });
});

describe("credentials", () => {
  const signer = () => /Credential=([^/]+)/.exec(s3.requests.at(-1)?.headers.authorization ?? "")?.[1];

  test("uses the current values of a Secret, including values saved on Windows", async () => {
    const values: Record<string, string> = {};
    const store = open({ secret: secretOf(values) });
    await expect(put(store)).rejects.toThrow("Secret s3 is missing or has no AWS_ACCESS_KEY_ID");
    Object.assign(values, keys);
    await put(store);
    expect(signer()).toBe("tester");
    Object.assign(values, { AWS_ACCESS_KEY_ID: "\uFEFFnext\r\n", AWS_SESSION_TOKEN: "token\n" });
    await store.stat(ref);
    expect([signer(), s3.requests.at(-1)?.headers["x-amz-security-token"]]).toEqual(["next", "token"]);
  });

  test("a reference opens with the reader's credentials, and only below the reader's prefix", async () => {
    await put(open());
    expect(await open({ secret: secretOf({ ...keys, AWS_ACCESS_KEY_ID: "consumer" }) }).stat(ref)).toEqual({
      sizeBytes: 5,
    });
    expect(signer()).toBe("consumer");
    await expect(open({ spec: { bucket, endpoint: s3.endpoint, prefix: "other" } }).open(ref)).rejects.toThrow(
      "the same artifactStore",
    );
  });

  test("a server with a private CA is only trusted through caBundle", async () => {
    const pair = loopbackCertificate(Date.now(), systemRandom);
    await using tlsServer = await ScriptedS3.start(pair);
    const spec = { bucket, endpoint: tlsServer.endpoint };
    await expect(put(open({ spec }))).rejects.toThrow("set caBundle");
    await put(open({ spec: { ...spec, caBundle: pair.cert } }));
    expect(tlsServer.objects.has(key)).toBe(true);
  });
});
