import { StoreRefusedError, StoreUnavailableError } from "#stores/port.ts";
import type { BucketSpec } from "./descriptor.ts";

interface Failure {
  /** Error codes from S3, S3-compatible servers, the SDK and Node.js. */
  readonly codes: RegExp;
  /** Retrying does not help. */
  readonly isFinal: boolean;
  readonly isFull?: true;
  /** Returns the rest of the message after "bucket NAME", given the source of the credentials. */
  readonly describe: (credentials: string) => string;
}

const field = "spec.artifactStore.s3";

export const proxyErrorCodes = /^(ERR_PROXY|407$)/;
export const proxyAdvice = "check the proxy, and its URL and NO_PROXY in spec.agent.env of the Runtime";

const failures: readonly Failure[] = [
  {
    codes: /^(NoSuchBucket|InvalidBucketName)$/,
    isFinal: true,
    describe: () => `does not exist; create it, or correct ${field}.bucket of the Runtime`,
  },
  {
    codes: /^(InvalidAccessKeyId|SignatureDoesNotMatch|InvalidToken|Unauthorized)$/,
    isFinal: true,
    describe: (from) => `does not recognize the credentials; correct ${from}`,
  },
  {
    codes: /^KMS\.AccessDenied/,
    isFinal: true,
    describe: (from) =>
      `is encrypted with a KMS key that denies access; grant kms:GenerateDataKey and kms:Decrypt on the key to ${from}`,
  },
  {
    codes: /^KMS\.(Disabled|NotFound|(KMS)?InvalidState|InvalidKeyUsage)/,
    isFinal: true,
    describe: () =>
      "is encrypted with a KMS key that is disabled, deleted or unsuitable; enable the key, or correct the bucket's default encryption",
  },
  {
    codes: /^KMS\./,
    isFinal: false,
    describe: () =>
      "cannot use its KMS key at the moment; check the key and the request quota of KMS, or enable an S3 Bucket Key",
  },
  {
    codes: /^(AccessDenied|AllAccessDisabled|403)$/,
    isFinal: true,
    describe: (from) => `denies access; allow ${from} to list the bucket and to get, put and delete its objects`,
  },
  {
    codes: /^(AuthorizationHeaderMalformed|PermanentRedirect|IllegalLocationConstraintException|InvalidRegion(Name)?)$/,
    isFinal: true,
    describe: () => `is in another region; correct ${field}.region of the Runtime`,
  },
  {
    codes: /QuotaExceeded$|StorageFull$|^507$/,
    isFinal: true,
    isFull: true,
    describe: () => "is full; raise its quota, or delete old Runs or their artifacts",
  },
  {
    codes: /CERT|UNABLE_TO_VERIFY/,
    isFinal: true,
    describe: () =>
      `presented an untrusted certificate; check ${field}.endpoint of the Runtime, and set caBundle to the endpoint's CA`,
  },
  {
    codes: proxyErrorCodes,
    isFinal: false,
    describe: () => `cannot be reached through the proxy; ${proxyAdvice}`,
  },
  {
    codes: /^(ExpiredToken|TokenRefreshRequired)$/,
    isFinal: false,
    describe: (from) => `reports that the token has expired; renew ${from}`,
  },
  {
    codes: /^RequestTimeTooSkewed$/,
    isFinal: false,
    describe: () => "reports that its clock differs from the node's clock; synchronize both clocks",
  },
  {
    codes: /^(BadDigest|XAmzContent(SHA256|Checksum)Mismatch)$/,
    isFinal: false,
    describe: () => "received corrupted data; check the network and any proxies",
  },
  {
    codes: /^(SlowDown|429)$/,
    isFinal: false,
    describe: () => "is throttling requests; lower uploadConcurrency, or try again later",
  },
];

/** Returns the HTTP status of an AWS SDK error. */
export const httpCodeOf = (error: unknown): number | undefined =>
  (error as { $metadata?: { httpStatusCode?: number } } | undefined)?.$metadata?.httpStatusCode;

/** S3 reports a missing KMS permission as a plain AccessDenied. Only the message names the KMS action. */
function errorCodeOf(error: unknown): string | undefined {
  const { name, code = name, message = "" } = error as { name?: string; code?: string; message?: string };
  return code === "AccessDenied" && /\bkms:[A-Z]/.test(message) ? "KMS.AccessDenied" : code;
}

/** Returns whether the bucket exists but the object does not. */
export const isMissing = (error: unknown): boolean =>
  error instanceof Error && httpCodeOf(error) === 404 && !/^(NoSuchBucket$|KMS\.)/.test(error.name);

/**
 * Converts an AWS SDK error to one sentence with advice for the Run. Only the server's error code is included, because
 * its messages may quote the credentials.
 */
export function storeError(error: unknown, { bucket, credentialsSecretName }: BucketSpec): StoreUnavailableError {
  if (error instanceof StoreUnavailableError) return error;

  const codes = [errorCodeOf(error), httpCodeOf(error)].flatMap((code) =>
    code === undefined ? [] : [String(code).slice(0, 64)],
  );
  const [known] = codes.flatMap((one) => failures.filter((failure) => failure.codes.test(one)));
  const from = credentialsSecretName === undefined ? "the identity of the Pod" : `Secret ${credentialsSecretName}`;
  const describe =
    known?.describe(from) ?? `did not respond as expected; check the server, and ${field}.endpoint of the Runtime`;
  return new (known?.isFinal ? StoreRefusedError : StoreUnavailableError)(
    `bucket ${bucket} ${describe} (${codes.join(", ")})`,
    { isFull: known?.isFull },
  );
}
