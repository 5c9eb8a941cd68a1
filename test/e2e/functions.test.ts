/** Deploys and calls Functions with `krt` and only a kubeconfig. The shared installation has no gateway. */

import { randomBytes } from "node:crypto";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { replicaSelector } from "#api/functions/replicas.ts";
import { functions, runs } from "#api/resources.ts";
import { controllerRevisions } from "#kube/builtin.ts";
import { defaultRuntime, namespaceWithStore } from "#test/cluster/defaults.ts";
import { KrtUser } from "#test/cluster/krt.ts";
import { clientAs, installPlatform, podSpec, readyRuntime, small } from "#test/cluster/platform.ts";
import { adminClient, image, kubectl, type Outcome, until } from "#test/cluster/support.ts";
import { onRuns, tokenWith } from "#test/cluster/users.ts";
import { wheel } from "#test/integration/support/package-index.ts";

const admin = adminClient();
const polling = { timeout: 60_000, interval: 250 };
const cleanup = new AsyncDisposableStack();
let namespace: string;
let directory: string;

beforeAll(async () => {
  await installPlatform();
  directory = cleanup.adopt(await mkdtemp(join(tmpdir(), "krt-functions-")), (path) => rm(path, { recursive: true }));
  namespace = cleanup.use(await namespaceWithStore("functions")).name;
  const container = { name: "runtime", image: image("kruntimes-python"), imagePullPolicy: "IfNotPresent" };
  const spec = {
    capacity: { resources: { runs: 8 } },
    server: { interpreter: "python" } as const,
    template: { spec: podSpec({ containers: [{ ...container, resources: small }] }) },
  };
  await readyRuntime(admin, await defaultRuntime(namespace, spec, "python"));
});
afterAll(() => cleanup.disposeAsync());

const onFunctions = (...verbs: string[]) => ({ apiGroups: ["kruntimes.io"], resources: ["functions"], verbs });
const handler = (expression: string) => `def handle(event):\n    print("called")\n    return ${expression}\n`;
/** Random bytes do not compress, so this file needs an upload of two parts. */
const largeFile = randomBytes(700_000);

/** Returns a function that runs `krt` as a new user who has only these permissions. */
async function userWith(name: string, rules: readonly object[]) {
  const krt = cleanup.use(await KrtUser.make(async () => ({ token: await tokenWith(namespace, name, rules) })));
  return (...args: string[]) => krt.run([...args, "-n", namespace]);
}

async function outputOf(command: Promise<Outcome>): Promise<string> {
  const { code, stdout, stderr } = await command;
  expect(code, stderr).toBe(0);
  return stdout.trim();
}

/** Creates a folder with these files, and returns the arguments that deploy it. */
async function deploying(name: string, files: Readonly<Record<string, string | Uint8Array>>): Promise<string[]> {
  const folder = await mkdtemp(join(directory, name));
  for (const [file, content] of Object.entries(files)) await writeFile(join(folder, file), content);
  return ["function", "deploy", folder, "--name", name, "--timeout", "2m"];
}

test.concurrent("a user with the edit role deploys, calls, rolls back, scales and deletes", async ({ expect }) => {
  const krt = await userWith("editor", []);
  const binding = ["edit", "--clusterrole=edit", `--serviceaccount=${namespace}:editor`, "--user=editor"];
  await kubectl(["create", "rolebinding", ...binding, "-n", namespace]);
  const asEditor = (...args: string[]) => kubectl([...args, "-n", namespace, "--as=editor"]);
  const call = () => outputOf(krt("function", "call", "greet"));
  const source = async () => (await admin.of(functions).get({ namespace, name: "greet" })).spec.template.spec.source;

  const withDependency = await deploying("greet", {
    "main.py": `from importlib.metadata import version\n${handler('version("greeting")')}`,
    "requirements.txt": "--no-index\n./greeting-1.0.0-py3-none-any.whl\n",
    "greeting-1.0.0-py3-none-any.whl": wheel("1.0.0"),
  });
  await outputOf(krt(...withDependency));
  expect(await source()).toHaveProperty("archive");
  expect(await call()).toBe('"1.0.0"');

  const large = { "main.py": `import os\n${handler('os.path.getsize("data.bin")')}`, "data.bin": largeFile };
  await outputOf(krt(...(await deploying("greet", large))));
  expect(await source()).toHaveProperty("upload");
  expect(await call()).toBe(String(largeFile.length));

  await outputOf(krt("function", "rollback", "greet", "--timeout", "2m"));
  expect(await call()).toBe('"1.0.0"');

  await asEditor("scale", "function/greet", "--current-replicas=1", "--replicas=2");
  await asEditor("wait", "function/greet", "--for=condition=Ready", "--timeout=2m");
  const [columns, row] = (await asEditor("get", "fn", "greet")).split("\n").map((line) => line.split(/\s+/));
  expect(columns).toEqual(["NAME", "RUNTIME", "PHASE", "READY", "UP-TO-DATE", "DESIRED", "REVISION", "REASON", "AGE"]);
  expect(row?.slice(0, 7)).toEqual(["greet", "python", "Deployed", "2", "2", "2", "3"]);
  await expect.poll(() => outputOf(krt("logs", "function/greet")), polling).toMatch(/greet-\S+ .*called$/m);

  await asEditor("delete", "function/greet", "--timeout=2m");
  const owned = { namespace, labelSelector: replicaSelector("greet") };
  await expect.poll(async () => (await admin.of(runs).list(owned)).items, polling).toEqual([]);
  const revisions = async () =>
    (await admin.of(controllerRevisions).list({ namespace })).items.map(({ metadata }) => metadata.name);
  await expect.poll(revisions, polling).not.toContainEqual(expect.stringContaining("greet"));
});

test.concurrent("the permissions in the manual are enough to deploy and call, but not to upload", async () => {
  const [deployer, caller] = await Promise.all([
    userWith("deployer", [onFunctions("get", "watch", "create", "patch"), onRuns("create")]),
    userWith("caller", [{ ...onRuns("call"), resourceNames: ["least"] }]),
  ]);
  await outputOf(deployer(...(await deploying("least", { "main.py": handler("event") }))));
  expect((await admin.of(functions).get({ namespace, name: "least" })).status?.phase).toBe("Deployed");
  expect(await outputOf(caller("function", "call", "least", "7"))).toBe("7");

  const denied = (text: string) => ({ code: expect.toSatisfy(Boolean), stderr: expect.stringContaining(text) });
  expect(await deployer("function", "call", "least")).toMatchObject(denied("may not call"));
  expect(await caller("function", "call", "greet")).toMatchObject(denied("may not call"));
  const large = await deploying("least", { "main.py": handler("0"), "data.bin": largeFile });
  expect(await deployer(...large)).toMatchObject(denied("runtimes/upload"));
});

test.concurrent("a user whose Role covers only runs cannot deploy, but can call a function Run", async () => {
  const krt = await userWith("runner", [onRuns("*")]);
  expect(await krt(...(await deploying("single", { "main.py": handler("event") })))).toMatchObject({
    code: 5,
    stderr: expect.stringMatching(/do not have permission to \w+ functions/),
  });

  const ref = { namespace, name: "single" };
  const source = { inline: handler("event"), inlinePath: "main.py" };
  const spec = { runtime: "python", source, mode: { function: { handler: "main.handle" } } };
  await admin.of(runs).create({ metadata: ref, spec });
  await until(admin, runs, ref, ({ status }) => status?.phase === "Ready");
  expect(await outputOf(krt("function", "call", "single", "7"))).toBe("7");
});

test.concurrent("a Function cannot use a workspace, and its author must be allowed to create Runs", async () => {
  const functionWith = (change: object) => {
    const source = { inline: handler("0"), inlinePath: "main.py" };
    const spec = { runtime: "python", source, mode: { function: { handler: "main.handle" } }, ...change };
    return { metadata: { namespace, name: "rejected" }, spec: { template: { spec } } };
  };

  await expect(admin.of(functions).create(functionWith({ workspace: { name: "data" } }))).rejects.toThrow(
    "spec.template.spec.workspace",
  );
  await tokenWith(namespace, "author", [onFunctions("create")]);
  await expect(clientAs({ user: "author" }).of(functions).create(functionWith({}))).rejects.toThrow(
    "requires permission to create runs",
  );
});
