import { execFile, execFileSync } from "node:child_process";
import { join } from "node:path";
import { promisify } from "node:util";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import type { RunSpec } from "#api/kinds/run.ts";
import { runs, runtimes } from "#api/resources.ts";
import { isTerminal } from "#api/runs/spec.ts";
import { secrets } from "#kube/builtin.ts";
import { strictestConfinement } from "#runtime/testing/landlock.ts";
import { type Cluster, connect } from "#sdk/index.ts";
import { packFolder } from "#sdk/source/pack-folder.ts";
import { bashRuntime, namespace, TestCluster } from "#test/integration/support/cluster.ts";
import { type GitServer, startGitServer } from "#test/integration/support/git-server.ts";
import { krtInProcess } from "#test/integration/support/krt-in-process.ts";
import { startPackageIndex } from "#test/integration/support/package-index.ts";
import { cachedPython } from "#test/support/data-python.ts";
import { folderOf } from "#test/support/folders.ts";

const password = "hunter2hunter2";
let server: TestCluster;
let cluster: Cluster;
let git: GitServer;
let index: Awaited<ReturnType<typeof startPackageIndex>>;
beforeAll(async () => {
  [server, index] = await Promise.all([TestCluster.start(), startPackageIndex()]);
  const { artifactStore: _, ...spec } = bashRuntime({ confinement: strictestConfinement }).spec;
  await server.create(secrets, { metadata: { name: "index", namespace }, stringData: { password } });
  const login = { username: "ci", password: "a-token" };
  const commits = ["old", "new"].map((age) => ({
    "app.mjs": 'import age from "own";\nexport const handle = () => age;',
    "package.json": '{"dependencies": {"own": "file:."}, "name": "own", "version": "1.0.0", "main": "own.js"}',
    "own.js": `module.exports = "${age}";`,
  }));
  git = await startGitServer({ login, commits });
  await server.create(secrets, { metadata: { name: "git", namespace }, stringData: { ...login, "ca.crt": git.ca } });
  const capacity = { resources: { runs: 16 } };
  await server.create(runtimes, { ...bashRuntime(), spec: { ...spec, secrets: ["index", "git"], capacity } });
  cluster = await connect({ kubeconfig: server.cluster.kubeconfig });
});
afterAll(async () => {
  index.close();
  await git[Symbol.asyncDispose]();
  await cluster.close();
  await server.stop();
});

interface Settings {
  readonly installDependencies?: boolean;
  readonly installTimeout?: string;
  readonly workerCalls?: number;
}

const install = { installDependencies: true };

async function create(
  name: string,
  files: Record<string, string> | string,
  settings: Settings = install,
  env: RunSpec["env"] = [],
) {
  const archive = Buffer.from(
    (await packFolder(typeof files === "string" ? files : await folderOf(files))).archive,
  ).toString("base64");
  const mode = { function: { handler: "app.handle", ...settings } };
  const spec = { runtime: "bash", source: { archive }, mode, env: [...index.env, ...env] };
  await server.create(runs, { metadata: { name, namespace }, spec });
}

/** Creates a function, and returns its status when it has loaded or failed. */
async function load(...args: Parameters<typeof create>) {
  await create(...args);
  return loaded(args[0]);
}

async function loaded(name: string) {
  const { status } = await server.until(
    runs,
    name,
    ({ status }) => status?.phase === "Ready" || isTerminal(status?.phase),
  );
  return status;
}

async function result(...args: Parameters<typeof create>): Promise<unknown> {
  const status = await load(...args);
  expect(status?.phase, status?.message).toBe("Ready");
  return cluster.callFunction(args[0]);
}

async function logAfterEnd(name: string): Promise<string> {
  await server.client.of(runs).patch({ name, namespace }, { spec: { termination: { mode: "Immediate" } } });
  return JSON.stringify(await server.logOf(name));
}

const python = {
  "app.py": "from lib.version import version\ndef handle(): return version",
  "lib/version.py": "from greeting import version",
};

test("pip installs requirements.txt once for the Pod, and not again for a new worker or an edited handler", async () => {
  const files = { ...python, "requirements.txt": "greeting<2" };
  expect(await result("pip", files, { ...install, workerCalls: 1 })).toBe("1.0.0");
  const requests = index.requests.length;
  expect(await cluster.callFunction("pip")).toBe("1.0.0");
  expect(await logAfterEnd("pip")).toMatch(
    /Installing the dependencies in requirements.txt.*Successfully installed greeting-1.0.0/,
  );
  expect(await result("pip-again", { ...files, "app.py": `${python["app.py"]} + "!"` })).toBe("1.0.0!");
  expect(await logAfterEnd("pip-again")).not.toContain("Installing");
  expect(index.requests).toHaveLength(requests);
});

test("without uv, pip installs the locked versions, and child processes find them", async () => {
  const files = {
    "app.py": `import subprocess, sys
def handle(): return subprocess.check_output([sys.executable, "-c", "import greeting; print(greeting.version, end='')"], text=True)`,
    "pyproject.toml": '[project]\nname = "app"\nversion = "0"\ndependencies = ["greeting"]',
    "uv.lock": '[[package]]\nname = "app"\nversion = "0"\n[[package]]\nname = "greeting"\nversion = "1.0.0"',
  };
  expect(await result("pyproject", files)).toBe("1.0.0");
});

test("a dependency outside the source fails only a handler that imports it", async () => {
  const files = { "package.json": '{"dependencies": {"greeting": "1.0.0", "types": "file:../types"}}' };
  const handler = 'exports.handle = () => require("greeting").version;';

  expect(await result("outside", { ...files, "app.js": handler })).toBe("1.0.0");
  expect(await load("imports-outside", { ...files, "app.js": `require("types"); ${handler}` })).toMatchObject({
    reason: "StartFailed",
    message: expect.stringContaining("Cannot find module 'types'"),
  });
});

test("a branch is installed again after it has moved, even if package.json is unchanged", async () => {
  const source = { repoURL: git.url, credentialsSecretName: "git" };
  const mode = { function: { handler: "app.handle", installDependencies: true } };
  for (const [at, age] of ["old", "new"].entries()) {
    execFileSync("git", ["update-ref", "refs/heads/main", git.commits[at] ?? ""], { cwd: git.repository });
    await server.create(runs, {
      metadata: { name: age, namespace },
      spec: { runtime: "bash", source, mode, env: index.env },
    });
    expect(await loaded(age)).toMatchObject({ phase: "Ready" });
    expect(await cluster.callFunction(age)).toBe(age);
  }
});

const krt = (...args: string[]) => krtInProcess(server.cluster.kubeconfig, args);

function deploy(from: string, ...flags: string[]) {
  const env = index.env.flatMap(({ name, value }) => ["--env", `${name}=${value}`]);
  return krt("function", "deploy", from, "--runtime", "bash", "--handler", "app.handle", ...env, ...flags);
}

test("krt deploys a commit of a private Git repository, and names the function after the repository", async () => {
  const deployed = await deploy(git.url, "--git-secret", "git", "--ref", git.commits[0] ?? "");
  expect(deployed.code, deployed.err).toBe(0);
  expect((await krt("function", "call", "project")).out).toBe('"old"');
});

test("krt shows pip's error once, in a log that contains only the installation", async () => {
  const folder = await folderOf({ ...python, "requirements.txt": "greting" });
  const { code, err } = await deploy(folder, "--name", "misspelled");
  await krt("function", "delete", "misspelled");
  expect(code).toBe(1);
  expect(err).toMatch(/Log of Run \S+:\n +Installing the dependencies.*No matching distribution found for greting/s);
  expect(err.match(/No matching distribution/g)).toHaveLength(1);
  expect(err).not.toMatch(/pip [\d.]+ from/);
});

test("a Run installs nothing unless it sets installDependencies", async () => {
  const files = { "app.py": "def handle(): return 1", "requirements.txt": "missing" };
  expect(await result("as-before", files, {})).toBe(1);
});

test("a failed installation reports its reason, advice and the installer's output, without Secrets", async () => {
  const env = [{ name: "NAME", valueFrom: { secretKeyRef: { name: "index", key: "password" } } }];
  const status = await load("missing", { ...python, "requirements.txt": `\${NAME}==1` }, install, env);
  expect(status).toMatchObject({ phase: "Failed", reason: "InstallFailed" });
  expect(status?.message).toMatch(
    /requirements.txt: pip failed with exit code 1: the index has no such package.*No matching distribution found for \*\*\*/s,
  );
  expect(JSON.stringify([status, await server.logOf("missing")])).not.toContain(password);
});

test("an image without Python is reported as such", async () => {
  const env = [{ name: "PATH", value: await folderOf({}) }];
  const status = await load("no-python", { ...python, "requirements.txt": "greeting" }, install, env);
  expect(status).toMatchObject({
    reason: "InstallFailed",
    message: expect.stringContaining("an image that has Python"),
  });
});

test("an installation ends at its time limit, or when the Run is cancelled", async () => {
  const files = { ...python, "requirements.txt": "slow" };
  await create("cancelled", files);
  await expect.poll(() => index.requests, { timeout: 60_000 }).toContain("/simple/slow/");
  await logAfterEnd("cancelled");
  expect((await server.finished("cancelled")).status?.phase).toBe("Cancelled");
  const status = await load("late", files, { ...install, installTimeout: "200ms" });
  expect(status).toMatchObject({ reason: "InstallFailed", message: expect.stringContaining("took longer than 200ms") });
});

describe("a private package is not replaced by the public package of the same name", () => {
  let own: typeof index;
  let PATH: string;
  let count = 0;
  beforeAll(async () => {
    own = await startPackageIndex("private ");
    PATH = `${await cachedPython("uv", join(import.meta.dirname, "../../integration/support/uv-requirements.txt"), ["uv"])}:${process.env.PATH}`;
    return () => own.close();
  }, 300_000);

  const project = '[project]\nname = "app"\nversion = "0"\nrequires-python = ">=3.9,<4"\ndependencies = ["greeting"]\n';
  const app = { ...python, "pyproject.toml": project };
  const setting = 'index-url = "URL/simple"';
  const lock = "uv lock --default-index URL/simple --resolution lowest";

  test.each<[string, Record<string, string>, string, number]>([
    ["uv.toml", { ...app, "uv.toml": setting }, "", 2],
    [
      "tool.uv.index-url and requirements.txt",
      { ...app, "pyproject.toml": `${project}[tool.uv]\n${setting}` },
      "echo greeting > requirements.txt",
      2,
    ],
    ["pip.conf", { ...python, "pip.conf": "[global]\nindex-url = URL/simple" }, "echo greeting > requirements.txt", 2],
    ["uv.lock", app, lock, 1],
    ["uv export", app, `${lock}; uv export --frozen -o requirements.txt`, 1],
    ["uv export --no-hashes", app, `${lock}; uv export --frozen --no-hashes -o requirements.txt`, 1],
    ["pylock.toml", app, `${lock}; uv export --frozen -o pylock.toml; rm uv.lock`, 1],
  ])("with %s", async (_, files, script, major) => {
    const withUrl = (text: string) => text.replaceAll("URL", own.url);
    const cwd = await folderOf(Object.fromEntries(Object.entries(files).map(([path, text]) => [path, withUrl(text)])));
    await promisify(execFile)("sh", ["-ec", withUrl(script)], { cwd, env: { PATH, HOME: await folderOf({}) } });
    const name = `private-${++count}`;
    const env = [
      { name: "PATH", value: PATH },
      { name: "UV_DEFAULT_INDEX", value: `${index.url}/simple` },
    ];
    expect(await result(name, cwd, install, env)).toBe(`private ${major}.0.0`);
    await cluster.deleteFunction(name);
  });

  test("pip still installs a project whose only index is the one that pip uses", async () => {
    expect(await result("mirror", { ...app, "uv.toml": setting.replace("URL", index.url) })).toBe("2.0.0");
    expect(await logAfterEnd("mirror")).toContain("Successfully installed greeting");
  });
});
