/** The real credential providers of the AWS SDK, against servers on loopback. */
import { once } from "node:events";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { createServer, type Server } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, test, vi } from "vitest";
import { isRetryable } from "#stores/port.ts";
import { stream } from "#stores/testing/streams.ts";
import { systemClock } from "#system/adapters.ts";
import { ScriptedS3 } from "#test/support/s3/scripted-server.ts";
import { bucket } from "#test/support/s3/versitygw.ts";
import { createS3Store } from "./store.ts";

const token = "token-of-the-pod";
let s3: ScriptedS3;
let provider: Server;
let providerUrl: string;
let directory: string;
let providerResponse: { status: number; body?: string } | "reset";

beforeEach(async () => {
  s3 = await ScriptedS3.start();
  provider = createServer((request, response) => {
    if (providerResponse === "reset") request.socket.destroy();
    else response.writeHead(providerResponse.status).end(providerResponse.body);
  }).listen(0, "127.0.0.1");
  await once(provider, "listening");
  providerUrl = `http://127.0.0.1:${(provider.address() as AddressInfo).port}`;
  directory = await mkdtemp(join(tmpdir(), "credentials-"));
  await writeFile(join(directory, "token"), token);
  // No provider may use this machine's credentials, a real metadata address or the real STS.
  for (const name of Object.keys(process.env)) if (name.startsWith("AWS_")) vi.stubEnv(name, undefined);
  for (const name of ["AWS_SHARED_CREDENTIALS_FILE", "AWS_CONFIG_FILE"]) vi.stubEnv(name, "/dev/null");
  for (const name of ["AWS_EC2_METADATA_SERVICE_ENDPOINT", "AWS_ENDPOINT_URL_STS"]) vi.stubEnv(name, providerUrl);
  vi.stubEnv("AWS_EC2_METADATA_DISABLED", "true");
  vi.stubEnv("AWS_MAX_ATTEMPTS", "1");
});
afterEach(async () => {
  vi.unstubAllEnvs();
  provider.closeAllConnections();
  provider.close();
  await Promise.all([s3[Symbol.asyncDispose](), rm(directory, { recursive: true })]);
});

/** Returns a function that stores an artifact and reports who signed the request, or how it failed. */
function openStore() {
  const owner = { clusterUid: "c1", namespace: "default" };
  const store = createS3Store({ spec: { bucket, endpoint: s3.endpoint }, owner, clock: systemClock });
  return () =>
    store.put({ runUid: "u1", name: "a" }, stream("small"), { maxBytes: 100 }).then(
      () => ({ signer: /Credential=([^/]+)/.exec(s3.requests.at(-1)?.headers.authorization ?? "")?.[1] }),
      (error: Error) => {
        expect(error.message).not.toContain(token);
        return { isRetryable: isRetryable(error), message: error.message };
      },
    );
}

const failure = (isRetryable: boolean, message: RegExp) => ({ isRetryable, message: expect.stringMatching(message) });

test("a Pod without an identity fails immediately", async () => {
  expect(await openStore()()).toEqual(failure(false, /the Pod has none; set .*credentialsSecretName/));
});

describe("EKS Pod Identity", () => {
  beforeEach(() => {
    vi.stubEnv("AWS_CONTAINER_CREDENTIALS_FULL_URI", providerUrl);
    vi.stubEnv("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE", join(directory, "token"));
  });

  test("a 503 from the agent is retryable, and the next attempt gets credentials", async () => {
    const put = openStore();
    providerResponse = { status: 503 };
    expect(await put()).toEqual(failure(true, /Pod Identity agent is unavailable.*503/));
    const granted = { AccessKeyId: "of-the-pod", SecretAccessKey: "s", Token: "t", Expiration: "2100-01-01T00:00:00Z" };
    providerResponse = { status: 200, body: JSON.stringify(granted) };
    expect(await put()).toEqual({ signer: "of-the-pod" });
  });

  test.each<[typeof providerResponse, boolean, RegExp]>([
    ["reset", true, /Pod Identity agent is unavailable/],
    [{ status: 404, body: token }, false, /agent denied the request; check the Pod Identity association.*404/],
  ])("explains the response %j", async (response, isRetryable, message) => {
    providerResponse = response;
    expect(await openStore()()).toEqual(failure(isRetryable, message));
  });
});

describe("IRSA", () => {
  beforeEach(() => {
    vi.stubEnv("AWS_ROLE_ARN", "arn:aws:iam::111122223333:role/artifacts");
    vi.stubEnv("AWS_WEB_IDENTITY_TOKEN_FILE", join(directory, "token"));
  });

  test("requests are signed with the credentials from STS", async () => {
    const credentials =
      "<AccessKeyId>from-sts</AccessKeyId><SecretAccessKey>s</SecretAccessKey><Expiration>2100-01-01T00:00:00Z</Expiration>";
    const result = `<AssumeRoleWithWebIdentityResult><Credentials>${credentials}</Credentials></AssumeRoleWithWebIdentityResult>`;
    providerResponse = {
      status: 200,
      body: `<AssumeRoleWithWebIdentityResponse>${result}</AssumeRoleWithWebIdentityResponse>`,
    };
    expect(await openStore()()).toEqual({ signer: "from-sts" });
  });

  test.each([
    ["AccessDenied", 403, false, /STS denied.*trust policy/],
    ["IDPRejectedClaim", 403, false, /STS denied/],
    ["InvalidIdentityToken", 400, false, /OIDC provider in IAM/],
    ["ValidationError", 400, false, /correct eks.amazonaws.com\/role-arn/],
    ["RegionDisabledException", 403, false, /STS is disabled in this region/],
    ["ExpiredTokenException", 400, true, /token has expired/],
    ["IDPCommunicationError", 400, true, /could not reach the cluster's OIDC provider/],
    ["Throttling", 400, true, /STS is unavailable/],
    ["ServiceUnavailable", 503, true, /STS is unavailable/],
  ])("the STS error %s has its own advice", async (code, status, isRetryable, message) => {
    const body = `<ErrorResponse><Error><Code>${code}</Code><Message>${token}</Message></Error></ErrorResponse>`;
    providerResponse = { status, body };
    expect(await openStore()()).toEqual(failure(isRetryable, message));
  });

  test("a missing token file is named", async () => {
    vi.stubEnv("AWS_WEB_IDENTITY_TOKEN_FILE", join(directory, "missing"));
    expect(await openStore()()).toEqual(failure(false, /cannot read the file in AWS_WEB_IDENTITY_TOKEN_FILE/));
  });
});
