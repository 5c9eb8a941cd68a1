/** The outgoing requests of agents and components, through Squid. Only Squid can resolve the names in `.test`. */
import dns from "node:dns";
import { once } from "node:events";
import { createServer } from "node:https";
import type { AddressInfo } from "node:net";
import { getCACertificates, setDefaultCACertificates } from "node:tls";
import { inspect } from "node:util";
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, onTestFinished, test, vi } from "vitest";
import { runtimes, workflowRuns, workflows } from "#api/resources.ts";
import { fetchWithCa } from "#console/server/fetch-with-ca.ts";
import { SingleSignOn } from "#console/server/single-sign-on.ts";
import { openSystemFiles } from "#files/system-files.ts";
import { secrets } from "#kube/builtin.ts";
import { makeCertificate } from "#kube/testing/certificates.ts";
import { gitCredentials } from "#runtime/source/credentials.ts";
import { createSystemGit } from "#runtime/source/system-git.ts";
import type { BucketSpec } from "#stores/s3/descriptor.ts";
import { createS3Store } from "#stores/s3/store.ts";
import { stream } from "#stores/testing/streams.ts";
import { systemClock } from "#system/adapters.ts";
import { folderOf } from "../support/folders.ts";
import { freePort } from "../support/free-port.ts";
import { ScriptedS3 } from "../support/s3/scripted-server.ts";
import { bucket, bucketSecret, bucketStore, secretOf } from "../support/s3/versitygw.ts";
import { type Squid, startSquid } from "../support/squid.ts";
import { bashRuntime, namespace, TestCluster } from "./support/cluster.ts";
import { type GitServer, startGitServer } from "./support/git-server.ts";

const password = "s3cret@of:proxy";
const ca = makeCertificate("private CA");
const defaultCas = getCACertificates();
const login = { username: "ada", password: "of-git" };

let squid: Squid;
let git: GitServer;
beforeAll(async () => {
  [squid, git] = await Promise.all([
    startSquid({ password, hostnames: ["s3.test", "sts.test", "git.test", "id.test"] }),
    startGitServer({ login, commits: [{ script: "" }], hostname: "git.test" }),
  ]);
});
afterAll(() => Promise.all([squid[Symbol.asyncDispose](), git[Symbol.asyncDispose]()]));

beforeEach(() => {
  for (const name of Object.keys(process.env)) if (/_proxy$|^AWS_/i.test(name)) vi.stubEnv(name, undefined);
  vi.stubEnv("AWS_EC2_METADATA_DISABLED", "true");
  vi.stubEnv("AWS_MAX_ATTEMPTS", "1");
  useProxy(squid.url);
  // This is what NODE_EXTRA_CA_CERTS does when a process starts.
  setDefaultCACertificates([ca.cert, git.ca]);
});
afterEach(() => {
  vi.unstubAllEnvs();
  vi.restoreAllMocks();
  setDefaultCACertificates(defaultCas);
});

function useProxy(url: string): void {
  vi.stubEnv("HTTPS_PROXY", url);
  vi.stubEnv("HTTP_PROXY", url);
}

const withWrongPassword = (): string => squid.url.replace("s3cret", "s3cret-wrong");
const named = (url: string, hostname: string): string => url.replace("127.0.0.1", hostname);

/** Starts an HTTPS server with a certificate of the private CA, and returns its URL. */
async function serve(hostname: string, type: string, body: (url: string) => string): Promise<string> {
  const { cert, key } = makeCertificate(hostname, ca, hostname);
  const server = createServer({ cert, key }, (_, response) => {
    response.writeHead(200, { "content-type": type }).end(body(url));
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => server.close().closeAllConnections());
  const url = `https://${hostname}:${(server.address() as AddressInfo).port}`;
  return url;
}

/** Expects a failure, and checks that neither the error nor its causes contain the proxy's password. */
async function expectFailure(work: Promise<unknown>, reason: RegExp): Promise<void> {
  const error = inspect(await work.catch((cause: unknown) => cause), { depth: 10 });
  expect(error).toMatch(reason);
  expect(error).not.toContain("s3cret");
}

describe("S3", () => {
  const owner = { clusterUid: "c1", namespace };
  const put = (spec: Partial<BucketSpec>, credentials: object = { secret: secretOf() }) =>
    createS3Store({ spec: { bucket, ...spec }, owner, clock: systemClock, ...credentials }).put(
      { runUid: "u1", name: "a" },
      stream("small"),
      { maxBytes: 100 },
    );
  const startSecureS3 = (issuer = ca) => {
    const { cert, key } = makeCertificate("s3", issuer, "s3.test");
    return ScriptedS3.start({ cert, key });
  };

  test("requests to S3 and STS use the proxy and the private CA", async () => {
    await using s3 = await startSecureS3();
    const keys = "<AccessKeyId>from-sts</AccessKeyId><SecretAccessKey>s</SecretAccessKey>";
    const result = `<AssumeRoleWithWebIdentityResult><Credentials>${keys}</Credentials></AssumeRoleWithWebIdentityResult>`;
    const body = `<AssumeRoleWithWebIdentityResponse>${result}</AssumeRoleWithWebIdentityResponse>`;
    vi.stubEnv("AWS_ENDPOINT_URL_STS", await serve("sts.test", "text/xml", () => body));
    for (const name of ["AWS_SHARED_CREDENTIALS_FILE", "AWS_CONFIG_FILE"]) vi.stubEnv(name, "/dev/null");
    vi.stubEnv("AWS_ROLE_ARN", "arn:aws:iam::111122223333:role/artifacts");
    vi.stubEnv("AWS_WEB_IDENTITY_TOKEN_FILE", `${await folderOf({ token: "token" })}/token`);
    const endpoint = named(s3.endpoint, "s3.test");

    await put({ endpoint }, {});
    expect(s3.requests.at(-1)?.headers.authorization).toContain("Credential=from-sts/");

    useProxy(withWrongPassword());
    await expectFailure(put({ endpoint }, {}), /STS cannot be reached through the proxy/);
  });

  test("the endpoint's certificate is verified behind the proxy, with caBundle if it is set", async () => {
    const otherCa = makeCertificate("other CA");
    await using s3 = await startSecureS3(otherCa);
    const endpoint = named(s3.endpoint, "s3.test");

    await expectFailure(put({ endpoint }), /untrusted certificate/);
    await put({ endpoint, caBundle: otherCa.cert });
  });

  test.each(["store.team.svc", "s3.corp.test"])("%s is reached directly", async (hostname) => {
    await using s3 = await ScriptedS3.start();
    const { lookup } = dns;
    vi.spyOn(dns, "lookup").mockImplementation((_, ...rest) => Reflect.apply(lookup, dns, ["127.0.0.1", ...rest]));
    useProxy(withWrongPassword());
    vi.stubEnv("NO_PROXY", "corp.test");

    await put({ endpoint: named(s3.endpoint, hostname) });
    expect(s3.requests).not.toEqual([]);
  });

  test.each(["https", "http"])("a failure of the proxy for %s is reported as such", async (scheme) => {
    const port = await freePort();
    for (const url of [withWrongPassword(), `http://me:s3cret@127.0.0.1:${port}`, "http://me:s3cret@127.0.0.1:x"]) {
      useProxy(url);
      await expectFailure(put({ endpoint: `${scheme}://s3.test:${port}` }), /cannot be reached through the proxy/);
    }
  });
});

describe("Git", () => {
  async function clone(variables: Record<string, string>) {
    const directory = await folderOf({});
    const secret = new Map(Object.entries(login).map(([key, value]) => [key, Buffer.from(value)]));
    const environment = { PATH: process.env.PATH, NODE_EXTRA_CA_CERTS: "/mnt/ca/ca.crt", ...variables };
    const fetcher = createSystemGit({ clock: systemClock, files: await openSystemFiles(directory), environment });
    return fetcher.fetch({ url: git.url, directory, credentials: gitCredentials(git.url, "git", secret) });
  }

  test("a clone uses the proxy and the private CA", async () => {
    expect(await clone({ HTTPS_PROXY: squid.url })).toEqual({ commit: git.commits[0] });

    setDefaultCACertificates([ca.cert]);
    await expectFailure(clone({ HTTPS_PROXY: squid.url }), /certificate/);
  });

  test("a failure of the proxy does not reveal its password", async () => {
    await expectFailure(clone({ HTTPS_PROXY: withWrongPassword() }), /407/);
    await expectFailure(clone({ HTTPS_PROXY: `http://me:s3cret@127.0.0.1:${await freePort()}` }), /connect/);
    await expectFailure(clone({ HTTPS_PROXY: "http://me:s3cret@127.0.0.1:x" }), /agent's HTTPS_PROXY is not a URL/);
  });
});

test("single sign-on uses the proxy and the private CA", async () => {
  const issuer = await serve("id.test", "application/json", (url) =>
    JSON.stringify({ issuer: url, authorization_endpoint: `${url}/authorize` }),
  );
  const options = { issuer: new URL(issuer), clientId: "console", scopes: ["openid"] };
  const begin = (trusted?: string) =>
    new SingleSignOn({ ...options, fetch: fetchWithCa(trusted) }).begin(new URL("https://console.test"), "/");

  expect((await begin()).url.origin).toBe(issuer);
  await expectFailure(begin(makeCertificate("other CA").cert), /SELF_SIGNED_CERT/);
  useProxy(withWrongPassword());
  await expectFailure(begin(), /the proxy returned 407/);
  useProxy("http://me:s3cret@127.0.0.1:x");
  await expectFailure(begin(), /HTTPS_PROXY is not a URL/);
});

test("with spec.agent.env, a workflow fetches its source and stores an artifact through the proxy", async () => {
  vi.unstubAllEnvs();
  await using s3 = await ScriptedS3.start();
  const cluster = await TestCluster.start();
  onTestFinished(() => cluster.stop());
  await cluster.create(secrets, bucketSecret(namespace));
  await cluster.create(secrets, { metadata: { name: "git", namespace }, stringData: { ...login, "ca.crt": git.ca } });
  const artifactStore = bucketStore(named(s3.endpoint, "s3.test"));
  const runtime = (agent: object) => bashRuntime({ artifactStore, secrets: ["git"], agent });

  const unsafe = { env: [{ name: "NODE_OPTIONS", value: "" }], volumeMounts: [{ name: "a", mountPath: "/usr/lib" }] };
  const rejection = await cluster.create(runtimes, runtime(unsafe)).catch(String);
  expect(rejection).toContain("spec.agent.env[0].name");
  expect(rejection).toContain("spec.agent.volumeMounts[0].mountPath");

  const env = ["HTTPS_PROXY", "HTTP_PROXY"].map((name) => ({ name, value: squid.url }));
  await cluster.create(runtimes, runtime({ env }));
  const source = { git: { repoURL: git.url, credentialsSecretName: "git", "runs-on": "bash" } };
  const jobs = { a: { "runs-on": "bash", steps: [{ run: "test -f script" }] } };
  const metadata = { name: "proxy", namespace };
  await cluster.create(workflows, { metadata, spec: { source, jobs } });
  await cluster.create(workflowRuns, { metadata, spec: { workflowRef: { name: "proxy" } } });
  const { status } = await cluster.workflowFinished("proxy");
  expect(status?.phase, JSON.stringify(status)).toBe("Succeeded");
  await expect.poll(squid.requests).toMatch(new RegExp(`PUT ${artifactStore.s3.endpoint}/.*/artifacts/`));
});
