/** The E2B-compatible API with the chart's certificate, real RBAC and dedicated Pods. */
import { execFile } from "node:child_process";
import { mkdtempDisposable } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { afterAll, beforeAll, expect, inject, test } from "vitest";
import { systemCopies } from "#sdk/sessions/copy-files.ts";
import { freePort } from "#test/support/free-port.ts";
import { krtHere } from "../../integration/support/krt-in-process.ts";
import { forward } from "../forward.ts";
import { bashRuntime, installPlatform, readyRuntime, small } from "../platform.ts";
import { adminClient, testNamespace } from "../support.ts";
import { inSessions, onRuns, tokenWith } from "../users.ts";

const port = await freePort();

beforeAll(async () => {
  const e2b = { enabled: true, url: `https://127.0.0.1:${port}` };
  await installPlatform({ gateway: { enabled: true, resources: small, e2b } });
});
afterAll(async () => {
  await installPlatform();
});

test("a sandbox has /home/user, and only a key with the permission to work in sessions reaches it", async () => {
  await using own = await testNamespace("e2b");
  await using home = await mkdtempDisposable(join(tmpdir(), "krt-e2b-"));
  const namespace = own.name;
  await readyRuntime(adminClient(), bashRuntime(namespace));
  await readyRuntime(adminClient(), bashRuntime(namespace, { isolatedPods: { mountHome: true } }, "mounted"));
  const manage = onRuns("create", "get", "list", "watch", "patch");
  await tokenWith(namespace, "worker", [manage, inSessions]);
  await tokenWith(namespace, "manager", [manage]);
  using _ = await forward("gateway-e2b", port);

  /** Node.js reads additional CAs only when it starts, so the SDK runs in a separate process. */
  async function runAs(account: string, program: string): Promise<string> {
    const args = ["e2b", "env", "-n", namespace, "--service-account", account];
    const { out } = await krtHere(inject("kubeconfig"), args, {
      copies: systemCopies,
      variables: { HOME: home.path },
    });
    expect(out).toContain(`E2B_API_URL='https://127.0.0.1:${port}'`);
    const source = `import { Sandbox } from "e2b"; ${program}`;
    const script = `${out}exec "$0" --input-type=module -e "$1"`;
    return (await promisify(execFile)("sh", ["-c", script, process.execPath, source])).stdout.trim();
  }

  const id = await runAs("worker", 'console.log((await Sandbox.create("bash")).sandboxId)');
  const use = `const sandbox = await Sandbox.connect("${id}");
    await sandbox.files.write([{ path: "a", data: "1" }, { path: "/tmp/b", data: "2" }]);
    console.log((await sandbox.commands.run("pwd; echo $HOME; cat /home/user/a /tmp/b")).stdout);`;
  expect(await runAs("worker", use)).toBe("/home/user\n/home/user\n12");
  const mounted = `const sandbox = await Sandbox.create("mounted");
    await sandbox.files.write("a", "1");
    console.log((await sandbox.commands.run("pwd -P; cat /home/user/a")).stdout);`;
  expect(await runAs("worker", mounted)).toBe("/home/user\n1");
  await expect(runAs("manager", use)).rejects.toThrow("may not work in");
  await expect(runAs("manager", 'await Sandbox.create("bash")')).rejects.toThrow("may not work in");
  expect(await runAs("manager", `console.log(await Sandbox.kill("${id}"))`)).toBe("true");
});
