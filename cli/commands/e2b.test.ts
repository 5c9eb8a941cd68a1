import { execFileSync } from "node:child_process";
import { mkdtempDisposable, readFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, test } from "vitest";
import { decodeE2bKey } from "#api/gateway/e2b.ts";
import { createClient } from "#clients/client.ts";
import type { ApiRequest, Transport } from "#kube/transport.ts";
import { systemCopies } from "#sdk/sessions/copy-files.ts";
import { propertiesOf } from "#util/json.ts";
import { runCommand } from "../main.ts";
import { fakeEnvironment } from "../testing/fake-environment.ts";

interface Cluster {
  readonly published?: Record<string, string>;
  readonly headers?: Record<string, string>;
  readonly home?: string;
}

/** Runs the command, and returns the variables that a shell has after it evaluates the output. */
async function e2bEnv(args: readonly string[], cluster: Cluster = {}) {
  const { published = { "e2b.domain": "e2b.example.net" }, headers = { authorization: "Bearer mine" }, home } = cluster;
  const { env, out, err } = fakeEnvironment();
  const request = async ({ method, path, body }: ApiRequest) =>
    method === "GET"
      ? { metadata: {}, data: published }
      : {
          status: {
            token: `${path}?${propertiesOf(propertiesOf(body).spec).expirationSeconds}`,
            expirationTimestamp: "noon",
          },
        };
  const code = await runCommand(["e2b", "env", ...args], {
    ...env,
    copies: systemCopies,
    variables: { HOME: home },
    connect: async () => ({
      client: createClient({ request } as Transport),
      server: "https://cluster",
      namespace: "team",
      credentials: async () => ({ headers }),
      gateway: () => expect.unreachable(),
      close: async () => {},
    }),
  });
  const before = { PATH: process.env.PATH, E2B_API_URL: "old", E2B_SANDBOX_URL: "old" };
  const lines = String(execFileSync("sh", ["-c", `${out.text}env`], { env: before })).split("\n");
  const variables: Record<string, string> = Object.fromEntries(lines.map((line) => line.split(/=(.*)/)));
  return { code, variables, key: decodeE2bKey(variables.E2B_API_KEY ?? ""), err: err.text };
}

test("with a domain, the URLs of another cluster are removed", async () => {
  const { variables, key } = await e2bEnv([]);
  expect(key).toEqual({ namespace: "team", token: "mine" });
  expect(
    Object.keys(variables)
      .filter((name) => /E2B|CERT/.test(name))
      .sort(),
  ).toEqual(["E2B_API_KEY", "E2B_DOMAIN"]);
});

test("without a domain, the SDKs cannot fall back to E2B's domain, and the URL stays text", async () => {
  const url = "https://it's $(echo)";
  const { variables } = await e2bEnv([], { published: { "e2b.url": url } });
  expect(variables).toMatchObject({ E2B_API_URL: url, E2B_SANDBOX_URL: url, E2B_DOMAIN: "e2b.invalid" });
});

test("a private CA is saved together with the system's CAs", async () => {
  await using home = await mkdtempDisposable(join(tmpdir(), "krt-e2b-"));
  const published = { "e2b.domain": "e2b.example.net", "e2b.caKey": "ca.crt", "ca.crt": "private" };
  const { variables } = await e2bEnv([], { published, home: home.path });
  expect(variables.NODE_EXTRA_CA_CERTS).toBe(variables.SSL_CERT_FILE);
  expect(await readFile(variables.SSL_CERT_FILE ?? "", "utf8")).toMatch(/^private\n-----BEGIN CERTIFICATE/);
});

test("the key can have a new token of a ServiceAccount", async () => {
  const { key, err } = await e2bEnv(["--service-account", "agent", "--duration", "1h", "-n", "other"], { headers: {} });
  expect(key).toEqual({ namespace: "other", token: "/api/v1/namespaces/other/serviceaccounts/agent/token?3600" });
  expect(err).toBe("The API key expires at noon.\n");
});

test.for<[string, string[], Cluster]>([
  ["gateway.e2b.enabled=true", [], { published: { url: "https://gateway" } }],
  ["has no token", [], { headers: {} }],
  ["impersonates another user", [], { headers: { authorization: "Bearer admin", "impersonate-user": "reader" } }],
  ["Add --service-account", ["--duration", "1h"], {}],
  ["at most 36 characters", ["-n", "a".repeat(37)], {}],
])("no key is printed if the error is: %s", async ([message, args, cluster]) => {
  const { code, key, err } = await e2bEnv(args, cluster);
  expect({ failed: code !== 0, key }).toEqual({ failed: true, key: undefined });
  expect(err).toContain(message);
});

test.for([
  ["k8s-aws-v1", "https://sts.example/?X-Amz-Date=20260102T030405Z&X-Amz-Expires=60", "2026-01-02T03:19:05.000Z"],
  ["header", '{"exp":60}', "1970-01-01T00:01:00.000Z"],
  ["header", "{}", undefined],
  ["ya29", "opaque", undefined],
] as const)(
  "the expiry of the kubeconfig's token is printed if it is known: %s %s",
  async ([prefix, payload, time]) => {
    const authorization = `Bearer ${prefix}.${Buffer.from(payload).toString("base64url")}`;
    const { code, err } = await e2bEnv([], { headers: { authorization } });
    expect([code, /expires at (\S+)\./.exec(err)?.[1]]).toEqual([0, time]);
  },
);
