import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { delimiter, join, relative } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import type { Environment } from "../environment.ts";
import { runCommand } from "../main.ts";
import { systemConnect } from "../system/connect.ts";
import { fakeEnvironment } from "../testing/fake-environment.ts";

let directory: string;
let clusters: string;
let users: string;

beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), "mcp-config-"));
  clusters = join(directory, "clusters");
  users = join(directory, "users");
  await writeFile(
    clusters,
    `current-context: dev
clusters: [{ name: one, cluster: { server: "https://127.0.0.1:1" } }]
contexts:
  - { name: dev, context: { cluster: one, user: me, namespace: team } }
  - { name: cloud, context: { cluster: one, user: plugin } }
users: [{ name: me, user: { token: secret } }]`,
  );
  await writeFile(
    users,
    "users: [{ name: plugin, user: { exec: { apiVersion: client.authentication.k8s.io/v1beta1, command: login } } }]",
  );
});
afterAll(() => rm(directory, { recursive: true }));

async function krt(argv: readonly string[], variables: Environment["variables"]) {
  const { env, out, err } = fakeEnvironment();
  const code = await runCommand(argv, {
    ...env,
    variables,
    entry: ["/opt/node", "/opt/kruntimes/bin/kruntimes.mjs"],
    connect: (choice) => systemConnect(choice, { env: variables }),
  });
  return { code, server: out.text && JSON.parse(out.text).mcpServers.kruntimes, err: err.text };
}

test("the configuration has absolute paths, the current context and its namespace", async () => {
  const { server, err } = await krt(["mcp", "config"], { KUBECONFIG: relative(".", clusters) });
  expect(server).toEqual({
    command: "/opt/node",
    args: `/opt/kruntimes/bin/krt.mjs mcp --runtime bash --kubeconfig ${clusters} --context dev --namespace team`.split(
      " ",
    ),
  });
  expect(err).toBe("");
});

test("several kubeconfigs and the PATH of a credential plugin are variables, and a proxy's password is not copied", async () => {
  const KUBECONFIG = [clusters, users].join(delimiter);
  const variables = { KUBECONFIG, PATH: "/usr/bin::.:bin:/opt/bin", HTTPS_PROXY: "http://me:secret@127.0.0.1:1" };
  const { server, err } = await krt("mcp -r python config --isolated --context cloud -n agents".split(" "), variables);
  expect(server.args.slice(1).join(" ")).toBe("mcp --runtime python --isolated --context cloud --namespace agents");
  expect(server.env).toEqual({ KUBECONFIG, PATH: "/usr/bin:/opt/bin" });
  expect(err).toMatch(/^Note: context cloud uses a credential plugin.*\nNote: HTTPS_PROXY is set/);
  expect(err).not.toContain("secret");
});

test.each([
  ["mcp config --context prod", "no context prod"],
  ["mcp --http 8931 config", "--http does not apply"],
])("%s prints no configuration", async (line, message) => {
  const result = await krt(line.split(" "), { KUBECONFIG: clusters });
  expect(result).toEqual({ code: 2, server: "", err: expect.stringContaining(message) });
});
