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
import { collecting } from "#process/garbage-collection.ts";
import type { Measured } from "#stores/measure.ts";
import type { BucketSpec } from "./descriptor.ts";
import { storeError } from "./failures.ts";
import type { Optional } from "./optional.ts";

/** The least that S3 takes. With its 10,000 parts that makes 48 GiB. */
const defaultPartBytes = 5 * 1024 * 1024;
/** One part is read while the other is sent; each is held in memory twice. */
const defaultConcurrency = 2;

export interface UploadDeps {
  readonly client: S3Client;
  readonly spec: BucketSpec;
  /** Whether the server takes `x-amz-checksum-sha256`. */
  readonly checksums: Optional;
  /** Whether it may be asked for CRC32 of parts. */
  readonly partChecksums: Optional;
}

/**
 * Stores bytes as one object, in parts where they are many. When it fails nothing of it is left.
 * @throws the error of the source or the reason of the signal as they are; StoreUnavailableError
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
  // Ended by `return` alone, so that nothing but an error of the source is taken for one.
  const chunks = bytes();
  const body = Readable.from({ [Symbol.asyncIterator]: () => ({ next: () => chunks.next() }) }, { highWaterMark: 1 });
  try {
    await new Upload({
      client: guarded(deps, source, signal),
      params: { Bucket: spec.bucket, Key: key, Body: body },
      partSize: spec.uploadPartSize ?? defaultPartBytes,
      queueSize: spec.uploadConcurrency ?? defaultConcurrency,
    }).done();
  } catch (error) {
    signal?.throwIfAborted();
    throw broken ?? storeError(error, spec);
  } finally {
    chunks.return().catch(() => {}); // not awaited: a source that hangs would hang us too
  }
}

/**
 * Wraps the client for `Upload`. Its `abort()` returns before cleanup and lets requests continue, so the signal is passed to
 * the requests instead, except those that open and close an upload.
 */
function guarded(
  { client, checksums, partChecksums }: UploadDeps,
  source: Measured,
  signal: AbortSignal | undefined,
): S3Client {
  const options = signal && { abortSignal: signal };
  let takesCrc = false;
  /** CRC32 costs a fraction of MD5, and is used where the answer shows that the server has understood. */
  const createWithCrc = async (plain: CreateMultipartUploadCommand) => {
    const created = await client.send(new CreateMultipartUploadCommand({ ...plain.input, ChecksumAlgorithm: "CRC32" }));
    takesCrc = created.ChecksumAlgorithm === "CRC32";
    if (takesCrc) return created;
    // Nobody knows what it expects of the parts of that one.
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
    // The error that led here is the one to tell; what stays is swept.
    if (command instanceof AbortMultipartUploadCommand) return client.send(command).catch(() => {});
    if (!(command instanceof PutObjectCommand)) return client.send(command, options);
    const checksum = Buffer.from(source.result().digest.slice("sha256:".length), "hex").toString("base64");
    return checksums.use(
      () => client.send(new PutObjectCommand({ ...command.input, ChecksumSHA256: checksum }), options),
      () => client.send(command, options),
    );
  };
  return Object.assign(Object.create(client) as S3Client, { send });
}
