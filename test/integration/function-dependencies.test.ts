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
import { cachedPython } from "../support/data-python.ts";
import { folderOf } from "../support/folders.ts";
import { bashRuntime, namespace, TestCluster } from "./support/cluster.ts";
import { type GitServer, startGitServer } from "./support/git-server.ts";
import { krtInProcess } from "./support/krt-in-process.ts";
import { startPackageIndex } from "./support/package-index.ts";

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
const node = {
  "app.ts": 'import { version } from "./lib/version.ts";\nexport const handle = (): string => version;',
  "lib/version.ts": 'export { version } from "greeting";',
  "package.json": '{"type": "module", "dependencies": {"greeting": "*"}}',
};

test("pip installs requirements.txt once for the Pod, and not again for a new worker or a later Run", async () => {
  const files = { ...python, "requirements.txt": "greeting<2" };
  expect(await result("pip", files, { ...install, workerCalls: 1 })).toBe("1.0.0");
  const requests = index.requests.length;
  expect(await cluster.callFunction("pip")).toBe("1.0.0");
  expect(await logAfterEnd("pip")).toMatch(
    /Installing the dependencies in requirements.txt.*Successfully installed greeting-1.0.0/,
  );
  expect(await result("pip-again", files)).toBe("1.0.0");
  expect(await logAfterEnd("pip-again")).toContain("already installed on this Pod");
  expect(index.requests).toHaveLength(requests);
});

test("pip installs the dependencies of pyproject.toml in their locked versions, and child processes find them", async () => {
  const files = {
    "app.py": `import subprocess, sys
def handle(): return subprocess.check_output([sys.executable, "-c", "import greeting; print(greeting.version, end='')"], text=True)`,
    "pyproject.toml": '[project]\nname = "app"\nversion = "0"\ndependencies = ["greeting"]',
    "uv.lock": '[[package]]\nname = "app"\nversion = "0"\n[[package]]\nname = "greeting"\nversion = "1.0.0"',
  };
  expect(await result("pyproject", files)).toBe("1.0.0");
});

test("npm installs package.json for a TypeScript handler, including a package in the folder", async () => {
  const files = {
    ...node,
    "app.ts":
      'import { version } from "./lib/version.ts";\nimport own from "own";\nexport const handle = () => [version, own];',
    "package.json": '{"type": "module", "dependencies": {"greeting": "*", "own": "file:own"}}',
    "own/package.json": '{"name": "own", "version": "1.0.0"}',
    "own/index.js": 'module.exports = "own";',
  };
  expect(await result("npm", files)).toEqual(["2.0.0", "own"]);
  await logAfterEnd("npm");
  expect(await result("npm-again", files)).toEqual(["2.0.0", "own"]);
});

test.each(["package-lock.json", "yarn.lock"])("npm installs the versions in %s", async (lock) => {
  const { tarball: resolved, integrity } = index.distOf("1.0.0");
  const packages = {
    "": { dependencies: { greeting: "*" } },
    "node_modules/greeting": { version: "1.0.0", resolved, integrity },
  };
  const text =
    lock === "yarn.lock"
      ? `# yarn lockfile v1\n\ngreeting@*:\n  version "1.0.0"\n  resolved "${resolved}"\n  integrity ${integrity}\n`
      : JSON.stringify({ lockfileVersion: 3, packages });
  expect(await result(lock.replace(".", "-"), { ...node, [lock]: text })).toBe("1.0.0");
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
    /requirements.txt: pip failed with exit code 1; check.*No matching distribution found for \*\*\*/s,
  );
  expect(JSON.stringify([status, await server.logOf("missing")])).not.toContain(password);
});

test("an image without the installer is reported as such", async () => {
  const path = await folderOf({ cp: '#!/bin/sh\nexec /bin/cp "$@"' });
  const status = await load("no-npm", node, install, [{ name: "PATH", value: path }]);
  expect(status).toMatchObject({ reason: "InstallFailed", message: expect.stringContaining("does not have npm") });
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

test("a prepare script can use a development dependency, which is removed afterwards", async () => {
  const files = {
    "app.mjs":
      'import fs from "node:fs";\nexport const handle = () => ["greeting/built", "builder"].map((path) => fs.existsSync("node_modules/" + path));',
    "package.json": JSON.stringify({
      scripts: { prepare: "build" },
      dependencies: { greeting: "*" },
      devDependencies: { builder: "file:builder" },
    }),
    "builder/package.json": '{"name": "builder", "version": "1.0.0", "bin": {"build": "build.sh"}}',
    "builder/build.sh": "#!/bin/sh\ntouch node_modules/greeting/built",
  };
  expect(await result("prepared", files)).toEqual([true, false]);
});

describe("a private package is not replaced by the public package of the same name", () => {
  let own: typeof index;
  let PATH: string;
  let count = 0;
  beforeAll(async () => {
    own = await startPackageIndex("private ");
    PATH = `${await cachedPython("uv", join(import.meta.dirname, "support/uv-requirements.txt"), ["uv"])}:${process.env.PATH}`;
    return () => own.close();
  }, 300_000);

  const project = '[project]\nname = "app"\nversion = "0"\nrequires-python = ">=3.9,<4"\ndependencies = ["greeting"]\n';
  const app = { ...python, "pyproject.toml": project };
  const setting = 'index-url = "URL/simple"';
  const lock = "uv lock --default-index URL/simple --resolution lowest";
  const husky = JSON.stringify({
    type: "module",
    dependencies: { greeting: "*" },
    scripts: { prepare: "husky install" },
  });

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
    [".npmrc", { ...node, ".npmrc": "registry=URL" }, "", 2],
    [
      "package-lock.json, with a script for Git hooks",
      { ...node, "package.json": husky },
      "npm install greeting@1 --registry URL --package-lock-only --ignore-scripts --no-audit --no-update-notifier --omit-lockfile-registry-resolved=false",
      1,
    ],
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
