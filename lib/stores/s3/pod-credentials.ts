/**
 * Credentials from the identity of the Pod: EKS Pod Identity, IRSA, or another source in the default chain of the AWS
 * SDK.
 */
import type { S3Client, S3ClientConfig } from "@aws-sdk/client-s3";
import { fromHttp } from "@aws-sdk/credential-provider-http";
import { StoreRefusedError, StoreUnavailableError } from "#stores/port.ts";
import { httpCodeOf, proxyAdvice, proxyErrorCodes } from "./failures.ts";

type Environment = Readonly<Record<string, string | undefined>>;

/** Whether the default chain would end at the container endpoint, which is how EKS Pod Identity works. */
const usesPodIdentity = (env: Environment) =>
  Boolean(env.AWS_CONTAINER_CREDENTIALS_FULL_URI) &&
  !(env.AWS_ACCESS_KEY_ID || env.AWS_PROFILE || env.AWS_WEB_IDENTITY_TOKEN_FILE);

/**
 * Calls the Pod Identity agent directly. When the agent fails, the default chain tries an older ECS provider next and
 * throws only that provider's error ("not a valid container metadata service hostname"), so a 503 would look the same
 * as a missing role.
 */
export const podCredentials = (env: Environment): Pick<S3ClientConfig, "credentials"> =>
  usesPodIdentity(env) ? { credentials: fromHttp({ maxRetries: 1 }) } : {};

/**
 * Resolves the cached credentials before each request. STS and S3 share error codes, so their errors must not be mixed
 * up.
 */
export function explainCredentialErrors(client: S3Client, bucket: string, env: Environment): void {
  client.middlewareStack.add(
    (next) => async (args) => {
      await client.config.credentials().catch((error: unknown) => {
        const { isFinal, advice, codes } = diagnose(error, env);
        const Kind = isFinal ? StoreRefusedError : StoreUnavailableError;
        throw new Kind(`bucket ${bucket} needs credentials, and ${advice} (${codes.join(", ")})`);
      });
      return next(args);
    },
    { step: "initialize" },
  );
}

interface Diagnosis {
  /** Retrying does not help. */
  readonly isFinal: boolean;
  readonly advice: string;
}

/** Errors of AssumeRoleWithWebIdentity, by their names in the SDK. */
const stsFailures: readonly (Diagnosis & { readonly codes: RegExp })[] = [
  {
    codes: /^(AccessDenied|IDPRejectedClaim)/,
    isFinal: true,
    advice:
      "STS denied the Pod its IAM role; check the role's ARN, and allow sts:AssumeRoleWithWebIdentity for the Runtime's ServiceAccount in the role's trust policy",
  },
  {
    codes: /^InvalidIdentityToken/,
    isFinal: true,
    advice:
      "STS rejected the Pod's token; register the cluster's OIDC provider in IAM with the audience sts.amazonaws.com",
  },
  {
    codes: /^ValidationError$/,
    isFinal: true,
    advice:
      "STS rejected the request; correct eks.amazonaws.com/role-arn in spec.serviceAccount.annotations of the Runtime",
  },
  {
    codes: /^RegionDisabled/,
    isFinal: true,
    advice: "STS is disabled in this region; activate it, or correct spec.artifactStore.s3.region of the Runtime",
  },
  {
    codes: /CERT|UNABLE_TO_VERIFY/,
    isFinal: true,
    advice:
      "the certificate of STS is not trusted; if the Runtime sets spec.artifactStore.s3.caBundle, add the CA of STS to it",
  },
  {
    codes: /^(ENOENT|EACCES)$/,
    isFinal: true,
    advice: "the agent cannot read the file in AWS_WEB_IDENTITY_TOKEN_FILE; check the Pod's token volume and fsGroup",
  },
  { codes: proxyErrorCodes, isFinal: false, advice: `STS cannot be reached through the proxy; ${proxyAdvice}` },
  {
    codes: /^ExpiredToken/,
    isFinal: false,
    advice: "STS reported that the Pod's token has expired; check the kubelet and the clock of the node",
  },
  {
    codes: /^IDPCommunicationError/,
    isFinal: false,
    advice: "STS could not reach the cluster's OIDC provider; try again later",
  },
];

/** Repeats only the codes of an error, because its message may quote a token. */
function diagnose(error: unknown, env: Environment): Diagnosis & { readonly codes: readonly (string | number)[] } {
  const { name = "Error", code = name, message = "" } = error as { name?: string; code?: string; message?: string };
  // The container provider reports the status only in its message.
  const status = httpCodeOf(error) ?? Number(/responded with status: (\d+)/.exec(message)?.[1]);
  const codes = [String(code).slice(0, 64), ...(status ? [status] : [])];
  if (usesPodIdentity(env)) {
    const isFinal = status >= 400 && status < 500 && status !== 408 && status !== 429;
    const advice = isFinal
      ? "the EKS Pod Identity agent denied the request; check the Pod Identity association of the Runtime's ServiceAccount and the trust policy of the IAM role"
      : "the EKS Pod Identity agent is unavailable; check the Pod eks-pod-identity-agent on this node";
    return { isFinal, advice, codes };
  }

  if (name === "CredentialsProviderError") {
    const advice =
      "the Pod has none; set spec.artifactStore.s3.credentialsSecretName of the Runtime, or assign an IAM role with spec.serviceAccount.annotations";
    return { isFinal: true, advice, codes };
  }

  const source = env.AWS_WEB_IDENTITY_TOKEN_FILE ? "STS" : "the credential provider";
  const unavailable = { isFinal: false, advice: `${source} is unavailable; check that the Pod can reach it` };
  return { ...(stsFailures.find((failure) => failure.codes.test(code)) ?? unavailable), codes };
}
