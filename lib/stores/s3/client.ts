import { createHash } from "node:crypto";
import { S3Client } from "@aws-sdk/client-s3";
import { StoreRefusedError } from "#stores/port.ts";
import type { Clock } from "#system/ports.ts";
import type { BucketSpec } from "./descriptor.ts";
import { explainCredentialErrors, podCredentials } from "./pod-credentials.ts";
import { ProxyAwareHandler } from "./request-handler.ts";

export interface ClientOptions {
  readonly spec: BucketSpec;
  readonly clock: Clock;
  /**
   * Returns the current values of the credentials Secret. If this is absent, the SDK's default chain supplies the Pod's
   * identity.
   */
  readonly secret?: () => Promise<ReadonlyMap<string, Uint8Array>>;
  /** A connection that stalls for this many milliseconds is aborted. Default: 30 seconds. */
  readonly stallMs?: number;
}

/**
 * Creates a client with settings that AWS and all S3-compatible servers accept (docs/operations/artifact-stores.md).
 */
export function createS3Client(
  { spec, clock, secret, stallMs = 30_000 }: ClientOptions,
  socketTimeout = stallMs,
): S3Client {
  const { endpoint, caBundle } = spec;
  const client = new S3Client({
    region: spec.region || "us-east-1",
    followRegionRedirects: true,
    ...(endpoint !== undefined && { endpoint }),
    forcePathStyle: spec.forcePathStyle ?? endpoint !== undefined,
    // Many servers reject the SDK's CRC32 (aws-sdk-js-v3 #6810). Each request is signed with a hash of its body
    // instead.
    requestChecksumCalculation: "WHEN_REQUIRED",
    responseChecksumValidation: "WHEN_REQUIRED",
    // With this header, each part needs a separate connection and an extra round trip.
    expectContinueHeader: false,
    requestHandler: new ProxyAwareHandler({
      connectionTimeout: stallMs,
      socketTimeout,
      ...(caBundle !== undefined && { httpsAgent: { ca: caBundle } }),
    }),
    // The SDK caches credentials until they expire. These are read again for each request, so a rotation needs no
    // restart.
    ...(secret
      ? { credentials: async () => ({ ...credentialsIn(await secret(), spec), expiration: new Date(clock.now()) }) }
      : podCredentials(process.env)),
  });
  if (secret === undefined) explainCredentialErrors(client, spec.bucket, process.env);

  client.middlewareStack.add(
    (next, { commandName }) =>
      (args) => {
        if (commandName === "DeleteObjectsCommand") useContentMd5(args.request as Request);
        if (commandName === "UploadPartCommand") {
          // The whole object already has a SHA-256. Hashing each part as well would cost a third of the throughput.
          const request = args.request as Request;
          if (request.headers["x-amz-checksum-crc32"] === undefined) useContentMd5(request);

          request.headers["x-amz-content-sha256"] = "UNSIGNED-PAYLOAD";
        }

        return next(args);
      },
    { step: "build", priority: "low" },
  );
  return client;
}

interface Request {
  readonly headers: Record<string, string>;
  readonly body: string | Uint8Array;
}

/** All servers support MD5, and its header is signed (aws-sdk-js-v3 #6920). */
function useContentMd5({ headers, body }: Request): void {
  for (const name of Object.keys(headers)) if (/^x-amz-(sdk-)?checksum-/i.test(name)) delete headers[name];
  headers["content-md5"] = createHash("md5").update(body).digest("base64");
}

function credentialsIn(values: ReadonlyMap<string, Uint8Array>, { credentialsSecretName }: BucketSpec) {
  // A value from a file has a line ending, and possibly a byte order mark.
  const text = (key: string) => new TextDecoder().decode(values.get(key)).trim();
  const needed = (key: string) => {
    if (text(key) !== "") return text(key);
    throw new StoreRefusedError(
      `Secret ${credentialsSecretName} is missing or has no ${key}; create it with AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY`,
    );
  };

  const sessionToken = text("AWS_SESSION_TOKEN");
  return {
    accessKeyId: needed("AWS_ACCESS_KEY_ID"),
    secretAccessKey: needed("AWS_SECRET_ACCESS_KEY"),
    ...(sessionToken !== "" && { sessionToken }),
  };
}
