import { createHash } from "node:crypto";
import { S3Client } from "@aws-sdk/client-s3";
import type { Clock } from "#kube/ports.ts";
import { StoreRefusedError } from "#stores/port.ts";
import type { BucketSpec } from "./descriptor.ts";
import { explainCredentialErrors, podCredentials } from "./pod-credentials.ts";

export interface ClientOptions {
  readonly spec: BucketSpec;
  readonly clock: Clock;
  /** The values of the Secret with the credentials as they are now; absent: the identity of the Pod, by the SDK's default chain. */
  readonly secret?: () => Promise<ReadonlyMap<string, Uint8Array>>;
  /** A connection on which nothing moves for so long is given up, milliseconds. Default 30 s. */
  readonly stallMs?: number;
}

/** A client with the settings that AWS and its imitators all take (docs/artifact-stores.md). */
export function createS3Client({ spec, clock, secret, stallMs = 30_000 }: ClientOptions): S3Client {
  const { endpoint, caBundle } = spec;
  const client = new S3Client({
    region: spec.region || "us-east-1",
    followRegionRedirects: true,
    ...(endpoint !== undefined && { endpoint }),
    forcePathStyle: spec.forcePathStyle ?? endpoint !== undefined,
    // Many servers refuse the SDK's CRC32 (aws-sdk-js-v3 #6810). Each request is signed with a hash of its body instead.
    requestChecksumCalculation: "WHEN_REQUIRED",
    responseChecksumValidation: "WHEN_REQUIRED",
    // With it each part takes a connection of its own, and one more round trip.
    expectContinueHeader: false,
    requestHandler: {
      connectionTimeout: stallMs,
      socketTimeout: stallMs,
      ...(caBundle !== undefined && { httpsAgent: { ca: caBundle } }),
    },
    // The SDK keeps credentials until they expire: these are read again for each request, so a rotation needs no restart.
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
          // The whole has its SHA-256 already; a second one for each part would cost a third of the speed.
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

/** MD5 is the checksum that all servers know, and its header is signed (aws-sdk-js-v3 #6920). */
function useContentMd5({ headers, body }: Request): void {
  for (const name of Object.keys(headers)) if (/^x-amz-(sdk-)?checksum-/i.test(name)) delete headers[name];
  headers["content-md5"] = createHash("md5").update(body).digest("base64");
}

function credentialsIn(values: ReadonlyMap<string, Uint8Array>, { credentialsSecretName }: BucketSpec) {
  // A value that came from a file has a line end, perhaps a byte order mark.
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
