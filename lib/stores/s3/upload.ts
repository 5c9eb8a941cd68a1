import { hash } from "node:crypto";
import { Readable } from "node:stream";
import { crc32 } from "node:zlib";
import {
  AbortMultipartUploadCommand,
  CreateMultipartUploadCommand,
  PutObjectCommand,
  type S3Client,
  UploadPartCommand,
} from "@aws-sdk/client-s3";
import { Upload } from "@aws-sdk/lib-storage";
import type { Measured } from "#stores/measure.ts";
import { collecting } from "#util/garbage-collection.ts";
import type { BucketSpec } from "./descriptor.ts";
import { storeError } from "./failures.ts";
import type { Optional } from "./optional.ts";

/** The minimum part size of S3. With its limit of 10,000 parts, this allows 48 GiB. */
const defaultPartBytes = 5 * 1024 * 1024;
/** One part is read while the other is sent; each is held in memory twice. */
const defaultConcurrency = 2;

export interface UploadDeps {
  readonly client: S3Client;
  readonly spec: BucketSpec;
  /** Whether the server accepts `x-amz-checksum-sha256`. */
  readonly checksums: Optional;
  /** Whether the server supports CRC32 checksums for parts. */
  readonly partChecksums: Optional;
}

/**
 * Stores bytes as one object, using a multipart upload for large data. A failed upload leaves nothing behind.
 * @throws the source's error or the signal's reason unchanged, or StoreUnavailableError
 */
export async function upload(
  deps: UploadDeps,
  key: string,
  source: Measured,
  signal: AbortSignal | undefined,
): Promise<void> {
  const { spec } = deps;
  let broken: unknown;
  async function* bytes() {
    try {
      yield* collecting(source.bytes);
    } catch (error) {
      broken = error;
      throw error;
    }
  }
  // The iterator is only ended with `return`, so that no other error is mistaken for a source error.
  const chunks = bytes();
  const body = Readable.from({ [Symbol.asyncIterator]: () => ({ next: () => chunks.next() }) }, { highWaterMark: 1 });
  try {
    await new Upload({
      client: guarded(deps, signal),
      params: { Bucket: spec.bucket, Key: key, Body: body },
      partSize: spec.uploadPartSize ?? defaultPartBytes,
      queueSize: spec.uploadConcurrency ?? defaultConcurrency,
    }).done();
  } catch (error) {
    signal?.throwIfAborted();
    throw broken ?? storeError(error, spec);
  } finally {
    chunks.return().catch(() => {}); // not awaited, because a hanging source would block this call too
  }
}

/**
 * Wraps the client for `Upload`. Its `abort()` returns before cleanup and lets requests continue, so the signal is passed to
 * the requests instead, except those that open and close an upload.
 */
function guarded({ client, checksums, partChecksums }: UploadDeps, signal: AbortSignal | undefined): S3Client {
  const options = signal && { abortSignal: signal };
  let takesCrc = false;
  /** CRC32 is much cheaper than MD5, so use it if the response shows that the server supports it. */
  const createWithCrc = async (plain: CreateMultipartUploadCommand) => {
    const created = await client.send(new CreateMultipartUploadCommand({ ...plain.input, ChecksumAlgorithm: "CRC32" }));
    takesCrc = created.ChecksumAlgorithm === "CRC32";
    if (takesCrc) return created;
    // It is unknown which checksums the server expects for the parts of that upload.
    partChecksums.giveUp();
    await client.send(new AbortMultipartUploadCommand({ ...plain.input, UploadId: created.UploadId })).catch(() => {});
    return client.send(plain);
  };
  const sendWithCrc = async ({ input }: UploadPartCommand) => {
    const sum = Buffer.alloc(4);
    sum.writeUInt32BE(crc32(input.Body as Uint8Array));
    const checksum = { ChecksumCRC32: sum.toString("base64") };
    return { ...(await client.send(new UploadPartCommand({ ...input, ...checksum }), options)), ...checksum };
  };
  const send = (command: Parameters<S3Client["send"]>[0]) => {
    if (command instanceof CreateMultipartUploadCommand)
      return partChecksums.use(
        () => createWithCrc(command),
        () => client.send(command),
      );
    if (command instanceof UploadPartCommand && takesCrc) return sendWithCrc(command);
    // Report the original error. The sweep removes any leftovers.
    if (command instanceof AbortMultipartUploadCommand) return client.send(command).catch(() => {});
    if (!(command instanceof PutObjectCommand)) return client.send(command, options);
    const checksum = hash("sha256", command.input.Body as Uint8Array, "base64");
    return checksums.use(
      () => client.send(new PutObjectCommand({ ...command.input, ChecksumSHA256: checksum }), options),
      () => client.send(command, options),
    );
  };
  return Object.assign(Object.create(client) as S3Client, { send });
}
