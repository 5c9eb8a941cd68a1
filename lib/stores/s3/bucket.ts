import type { Readable } from "node:stream";
import {
  AbortMultipartUploadCommand,
  DeleteObjectCommand,
  DeleteObjectsCommand,
  GetObjectCommand,
  HeadObjectCommand,
  ListMultipartUploadsCommand,
  ListObjectsV2Command,
  PutObjectCommand,
  type S3Client,
} from "@aws-sdk/client-s3";
import { prefixOf } from "#api/artifacts/store-location.ts";
import { collecting } from "#util/garbage-collection.ts";
import type { MeasuredStream } from "../measure.ts";
import type { PutOptions } from "../port.ts";
import { type ClientOptions, createS3Client } from "./client.ts";
import type { BucketSpec } from "./descriptor.ts";
import { httpCodeOf, isMissing, storeError } from "./failures.ts";
import { isUnsupported, OptionalFeature } from "./optional-feature.ts";
import { upload } from "./upload.ts";

export interface BucketObject {
  readonly path: string;
  readonly sizeBytes: number;
  /** Milliseconds since the epoch, by the clock of the server. */
  readonly modifiedAt: number;
  readonly etag: string | undefined;
}

/** A multipart upload that was neither completed nor aborted. */
export interface OpenUpload {
  readonly path: string;
  /** Milliseconds since the epoch. */
  readonly initiatedAt: number;
  abort(): Promise<unknown>;
}

/** The maximum number of keys in one DeleteObjects request. */
const batchSize = 1000;

/** Accesses the objects below a bucket prefix by their relative paths. Every failure is a StoreUnavailableError. */
export class Bucket {
  /** Either empty or ending in a slash. */
  readonly prefix: string;
  readonly name: string;
  readonly #client: S3Client;
  #completionClient: S3Client | undefined;
  readonly #options: ClientOptions;
  readonly #spec: BucketSpec;
  readonly #checksums = new OptionalFeature();
  readonly #partChecksums = new OptionalFeature();
  readonly #batches = new OptionalFeature();

  constructor(options: ClientOptions) {
    this.#options = options;
    this.#spec = options.spec;
    this.#client = createS3Client(options);
    this.name = options.spec.bucket;
    this.prefix = prefixOf(options.spec).replace(/.$/s, "$&/");
  }

  put(path: string, source: MeasuredStream, limits: PutOptions): Promise<void> {
    const deps = {
      client: this.#client,
      completionClient: () => (this.#completionClient ??= createS3Client(this.#options, 0)),
      clock: this.#options.clock,
      spec: this.#spec,
      checksums: this.#checksums,
      partChecksums: this.#partChecksums,
    };
    return upload(deps, this.prefix + path, source, limits);
  }

  /** Asks the server to store a small object only if the path is free. `Busy` stands for a concurrent write. */
  async create(
    path: string,
    content: Uint8Array,
    signal: AbortSignal | undefined,
  ): Promise<"Created" | "Exists" | "Busy"> {
    const command = new PutObjectCommand({ ...this.#at(path), Body: content, IfNoneMatch: "*" });
    try {
      await this.#client.send(command, signal && { abortSignal: signal });
      return "Created";
    } catch (error) {
      signal?.throwIfAborted();
      if (httpCodeOf(error) === 412) return "Exists";
      if (httpCodeOf(error) === 409) return "Busy";
      throw storeError(error, this.#spec);
    }
  }

  async head(path: string): Promise<Pick<BucketObject, "sizeBytes" | "etag"> | undefined> {
    const found = await this.#orNothing(this.#client.send(new HeadObjectCommand(this.#at(path))));
    return found && { sizeBytes: found.ContentLength ?? 0, etag: found.ETag };
  }

  /**
   * Returns the bytes from `start` to `end` (exclusive), which may be past the end of the object. Returns undefined if
   * the object does not exist.
   * @param options `etag` requires that version, and `signal` releases the connection
   */
  async get(
    path: string,
    start: number,
    end: number,
    { etag, signal }: { readonly etag?: string | undefined; readonly signal?: AbortSignal } = {},
  ): Promise<AsyncIterable<Uint8Array> | undefined> {
    const command = new GetObjectCommand({ ...this.#at(path), Range: `bytes=${start}-${end - 1}`, IfMatch: etag });
    const found = await this.#orNothing(this.#client.send(command, signal && { abortSignal: signal }));
    return found && this.#bounded(found.Body as Readable, end - start);
  }

  async *#bounded(body: AsyncIterable<Uint8Array>, maxBytes: number): AsyncGenerator<Uint8Array> {
    let left = maxBytes;
    try {
      for await (const chunk of collecting(body)) {
        left -= chunk.length;
        if (left < 0) throw new RangeError("received more bytes than were requested");

        yield chunk;
      }
    } catch (error) {
      throw storeError(error, this.#spec);
    }
  }

  /**
   * Lists all objects below a directory, without a limit.
   *
   * @param skipped the start of paths that the caller does not need. When a page ends with such a path, the listing
   * continues after all of them.
   */
  async *list(directory: string, skipped?: string): AsyncGenerator<BucketObject> {
    let startAfter: string | undefined;
    try {
      for (let from = {}, isLast = false; !isLast; ) {
        const page = await this.#client.send(new ListObjectsV2Command({ ...this.#below(directory), ...from }));
        const { Contents = [], NextContinuationToken: ContinuationToken } = page;
        for (const { Key = "", Size = 0, LastModified, ETag } of Contents) {
          // A server that ignores `StartAfter` starts again.
          if (startAfter !== undefined && Key <= startAfter) continue;

          yield {
            path: Key.slice(this.prefix.length),
            sizeBytes: Size,
            modifiedAt: LastModified?.getTime() ?? 0,
            etag: ETag,
          };
        }

        isLast = !ContinuationToken;
        from = { ContinuationToken };
        if (skipped && startAfter === undefined && Contents.at(-1)?.Key?.startsWith(this.prefix + skipped)) {
          startAfter = `${this.prefix}${skipped}~`;
          from = { StartAfter: startAfter };
        }
      }
    } catch (error) {
      throw storeError(error, this.#spec);
    }
  }

  /** Lists the open uploads in a directory. Yields nothing if the server does not support that. */
  async *openUploads(directory: string): AsyncGenerator<OpenUpload> {
    try {
      for (let from = {}, isLast = false; !isLast; ) {
        const page = await this.#client.send(new ListMultipartUploadsCommand({ ...this.#below(directory), ...from }));
        for (const { Key = "", UploadId, Initiated } of page.Uploads ?? []) {
          const path = Key.slice(this.prefix.length);
          const abort = () =>
            this.#orNothing(this.#client.send(new AbortMultipartUploadCommand({ ...this.#at(path), UploadId })));
          // An upload without a start time may be in progress, so it is only removed with its Run.
          yield { path, initiatedAt: Initiated?.getTime() ?? Number.POSITIVE_INFINITY, abort };
        }

        from = { KeyMarker: page.NextKeyMarker, UploadIdMarker: page.NextUploadIdMarker };
        isLast = !page.IsTruncated;
      }
    } catch (error) {
      if (!isUnsupported(error)) throw storeError(error, this.#spec);
    }
  }

  /** Deletes objects. A missing object is not an error. */
  async delete(paths: readonly string[]): Promise<void> {
    for (let at = 0; at < paths.length; at += batchSize) {
      const batch = paths.slice(at, at + batchSize);
      await this.#batches
        .use(
          () => this.#deleteAtOnce(batch),
          () => this.#deleteEach(batch),
        )
        .catch((error: unknown) => Promise.reject(storeError(error, this.#spec)));
    }
  }

  async #deleteAtOnce(paths: readonly string[]): Promise<void> {
    const objects = paths.map((path) => ({ Key: this.prefix + path }));
    const command = new DeleteObjectsCommand({ Bucket: this.name, Delete: { Objects: objects, Quiet: true } });
    // The response is 200 even if some objects were not deleted.
    const failed = (await this.#client.send(command)).Errors?.find((one) => one.Code !== "NoSuchKey");
    if (failed !== undefined) throw storeError({ name: failed.Code }, this.#spec);
  }

  async #deleteEach(paths: readonly string[]): Promise<void> {
    for (const path of paths) await this.#orNothing(this.#client.send(new DeleteObjectCommand(this.#at(path))));
  }

  #at(path: string) {
    return { Bucket: this.name, Key: this.prefix + path };
  }

  #below(directory: string) {
    return { Bucket: this.name, Prefix: `${this.prefix}${directory}/` };
  }

  #orNothing<T>(response: Promise<T>): Promise<T | undefined> {
    return response.catch((error: unknown) =>
      isMissing(error) ? undefined : Promise.reject(storeError(error, this.#spec)),
    );
  }
}
