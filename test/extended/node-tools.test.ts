/** Compares a job's packages with what each package manager installs. The tools come from the public registry. */
import { execFile } from "node:child_process";
import { readFile, writeFile } from "node:fs/promises";
import { promisify } from "node:util";
import { afterAll, beforeAll, expect, test } from "vitest";
import { runs } from "#api/resources.ts";
import { isTerminal } from "#api/runs/spec.ts";
import { connect } from "#sdk/index.ts";
import { packFolder } from "#sdk/source/pack-folder.ts";
import { namespace } from "../integration/support/cluster.ts";
import {
  job,
  type NodeWorkflows,
  type ProjectFiles,
  projectFolder,
  startNodeWorkflows,
  token,
  tokenVariable,
} from "../integration/support/node-workflows.ts";
import { type NpmRegistry, startNpmRegistry } from "../integration/support/npm-registry.ts";
import { folderOf } from "../support/folders.ts";
import { startSquid } from "../support/squid.ts";

let workflows: NodeWorkflows;
let registry: NpmRegistry;
beforeAll(async () => {
  [workflows, registry] = await Promise.all([startNodeWorkflows(), startNpmRegistry(token)]);
});
afterAll(async () => {
  registry?.close();
  await workflows?.cluster.stop();
});

interface Manager {
  readonly release: string;
  /** How a package refers to another package of its workspace. */
  readonly sibling: string;
  readonly manifest?: object;
  readonly files?: ProjectFiles;
  /** The protocols of the project's further local packages. */
  readonly protocols: readonly string[];
  readonly isPatched?: boolean;
  readonly add: string;
}

const patches = { "@test/greeting@2.0.0": "patches/greeting.patch" };
const pnpm = (version: string, approval: object): Manager => ({
  release: `pnpm@${version}`,
  sibling: "workspace:*",
  files: { "pnpm-workspace.yaml": { packages: ["packages/*"], patchedDependencies: patches, ...approval } },
  protocols: ["file", "link"],
  isPatched: true,
  add: "pnpm add -w",
});
const berry = (nodeLinker: string, version = "4.19.0"): Manager => ({
  release: `@yarnpkg/cli-dist@${version}`,
  sibling: "workspace:*",
  manifest: {
    resolutions: { "@test/greeting@2.0.0": "patch:@test/greeting@npm%3A2.0.0#./patches/greeting.patch" },
    dependenciesMeta: { "@test/built": { built: true } },
  },
  files: { ".yarnrc.yml": `nodeLinker: ${nodeLinker}` },
  protocols: ["file", "portal"],
  isPatched: true,
  add: "yarn add",
});

const managers: Record<string, Manager> = {
  npm: { release: "npm@10.9.4", sibling: "*", protocols: ["file"], add: "npm install" },
  "pnpm-10": pnpm("10.33.0", { onlyBuiltDependencies: ["@test/built"] }),
  "pnpm-11": pnpm("11.29.2", { allowBuilds: { "@test/built": true } }),
  "pnpm-12": pnpm("12.31.0", { allowBuilds: { "@test/built": true } }),
  "yarn-1": { release: "yarn@1.22.22", sibling: "1.0.0", protocols: ["file", "link"], add: "yarn add -W" },
  "yarn-3": berry("node-modules", "3.8.7"),
  "yarn-4": berry("node-modules"),
  "yarn-4-pnp": berry("pnp"),
  bun: {
    release: "bun@1.3.0",
    sibling: "workspace:*",
    manifest: { trustedDependencies: ["@test/built"] },
    protocols: ["file"],
    add: "bun add",
  },
};

/** Prints each installed file with its hash, and each link with its target. It leaves out the tools' records. */
const listFiles = `
const fs = require("node:fs");
const { hash } = require("node:crypto");
const records = /(\\.package-lock\\.json|\\.modules\\.yaml|workspace-state.*|shared-files|install-state\\.gz|\\.yarn-(integrity|state\\.yml))$/;
function list(path) {
  const stat = fs.lstatSync(path);
  if (stat.isDirectory()) return fs.readdirSync(path).sort().forEach((name) => list(path + "/" + name));
  // Bun hoists whichever version it has installed first.
  if (path.includes("/.bun/node_modules/")) return;
  if (records.test(path) || !/\\/(node_modules|\\.yarn|\\.pnp\\.[a-z.]+)(\\/|$)/.test(path)) return;
  const content = stat.isSymbolicLink() ? "" : fs.readFileSync(path, "latin1").replaceAll(process.cwd(), "");
  console.log("entry", path, stat.isSymbolicLink() ? fs.readlinkSync(path) : (stat.mode & 0o100) + " " + hash("sha1", content));
}
list(".");
`;

const patch = `diff --git a/index.js b/index.js
--- a/index.js
+++ b/index.js
@@ -1 +1 @@
-exports.version = "2.0.0";
\\ No newline at end of file
+exports.version = "patched";
`;

function projectFiles({ release, sibling, manifest, files, protocols }: Manager): ProjectFiles {
  const yarnrc = `
unsafeHttpWhitelist: [127.0.0.1]
npmScopes: {test: {npmRegistryServer: "${registry.url}", npmAlwaysAuth: true, npmAuthToken: "\${NPM_TOKEN}"}}`;
  const local = protocols.flatMap((name) => [
    [`local/${name}/package.json`, { name: `by-${name}`, version: "1.0.0" }],
    [`local/${name}/index.js`, `module.exports = "${name}";`],
  ]);
  return {
    ...Object.fromEntries(local),
    ...files,
    ...(files?.[".yarnrc.yml"] && { ".yarnrc.yml": files[".yarnrc.yml"] + yarnrc }),
    ".npmrc": `@test:registry=${registry.url}\n//${registry.host}/:_authToken=${token}\n`,
    ".gitignore": ".yarn\n.pnp.*\norder\n",
    "package.json": {
      name: "root",
      private: true,
      packageManager: release.replace("@yarnpkg/cli-dist", "yarn"),
      workspaces: ["packages/*"],
      scripts: {
        postinstall: "echo root >> order",
        prepare: "echo prepare >> order",
        check: "greet && app && node check.js",
      },
      dependencies: {
        "@test/built": "1.0.0",
        "@test/greeting": "2.0.0",
        app: sibling,
        ...Object.fromEntries(protocols.map((name) => [`by-${name}`, `${name}:./local/${name}`])),
      },
      devDependencies: { "@test/development": "1.0.0" },
      ...manifest,
    },
    "check.js": `console.log("result", ${protocols.map((name) => `require("by-${name}")`)}, require("@test/development"));
require("node:fs").statSync(require("@test/built"));`,
    "app.cjs": `exports.handle = () => [require("@test/greeting").version, require("by-file"), require("node:fs").existsSync("node_modules/@test/development")];`,
    "list.js": listFiles,
    "patches/greeting.patch": patch,
    "packages/app/package.json": {
      name: "app",
      version: "1.0.0",
      bin: { app: "cli.js" },
      dependencies: { lib: sibling, "@test/greeting": "1.0.0" },
    },
    "packages/app/cli.js":
      '#!/usr/bin/env node\nconsole.log("result", require("lib"), require("@test/greeting").version);',
    "packages/lib/package.json": { name: "lib", version: "1.0.0", scripts: { postinstall: "echo lib >> ../../order" } },
    "packages/lib/index.js": 'module.exports = "old";',
  };
}

/** Returns a function that runs a script on this machine with the tool. */
async function localShell({ release }: Manager) {
  const [tools, HOME] = [await folderOf({}), await folderOf({})];
  const run = promisify(execFile);
  await run("npm", ["install", "--prefix", tools, "--no-audit", "--prefer-offline", release]);
  const PATH = `${tools}/node_modules/.bin:${process.env.PATH}`;
  const yarn = { YARN_ENABLE_GLOBAL_CACHE: "false", YARN_ENABLE_TELEMETRY: "false" };
  const env = { ...yarn, PATH, HOME, NPM_TOKEN: token, NODE_EXTRA_CA_CERTS: process.env.NODE_EXTRA_CA_CERTS };
  return async (script: string, cwd: string) => {
    const { stdout } = await run("sh", ["-ec", script], { cwd, env }).catch((error) => {
      throw new Error(`${error.message}\n${error.stdout}`);
    });
    return stdout;
  };
}

const resultsIn = (output: string): string[] =>
  output.match(/(?<=^|\| )(entry \.\/|result |greeting (patched|\d)|scripts: ).*/gm) ?? [];

test.each(Object.entries(managers))("%s", { timeout: 300_000 }, async (name, manager) => {
  const [command] = manager.add.split(" ");
  const shell = await localShell(manager);
  const folder = await projectFolder(projectFiles(manager));
  const inspect = `node list.js; echo scripts: $(cat order); ${command} run check`;
  await shell(`${command} install`, folder);
  // An installation from a lock file can differ from the one that created the lock file.
  await shell("find . -name node_modules -prune -exec rm -r {} +; rm -rf order .yarn .pnp.*", folder);
  await shell(`${command} install`, folder);
  const own = resultsIn(await shell(inspect, folder));
  expect(own).toContain(`greeting ${manager.isPatched ? "patched" : "2.0.0"}`);

  await workflows.start(name, folder, { a: job(inspect) });
  expect(resultsIn(await workflows.logOf(name))).toEqual(own);

  // Yarn 2 has the hash of a `file:` package in its lock file, so an edit of that package changes the dependencies.
  const edited = ["packages/lib", ...(manager.protocols.includes("portal") ? [] : ["local/file"])];
  for (const path of edited) await writeFile(`${folder}/${path}/index.js`, 'module.exports = "new";');
  registry.requests.length = 0;
  await workflows.start(`${name}-edited`, folder, { a: job(`${command} run check`) });
  const log = await workflows.logOf(`${name}-edited`);
  expect(log.match(/result new/g)).toHaveLength(edited.length);
  expect(log).not.toContain("Installing");
  expect(registry.requests).toEqual([]);

  const steps = [
    { run: `${manager.add} @test/extra`, env: { NPM_TOKEN: token } },
    { id: "move", suspend: {} },
    { run: `echo 'require("@test/extra")' >> check.js; ${command} run check` },
    { run: `${manager.add} @test/development@1`, env: { NPM_TOKEN: token } },
  ];
  await workflows.start(`${name}-moved`, folder, { a: { "runs-on": "bash", steps } });
  await workflows.moveAtGate(`${name}-moved`);
  await workflows.logOf(`${name}-moved`);

  expect(await callAsFunction(name, folder)).toEqual([
    manager.isPatched ? "patched" : "2.0.0",
    edited.length === 2 ? "new" : "file",
    // Yarn 3 cannot leave out the development packages.
    name === "yarn-3",
  ]);

  const manifest = await readFile(`${folder}/package.json`, "utf8");
  await writeFile(`${folder}/package.json`, manifest.replace(/"@test\/development"/, '"@test/extra"'));
  await workflows.start(`${name}-outdated`, folder, { a: job("true") });
  expect(await workflows.logOf(`${name}-outdated`, "Failed")).toContain("is outdated");
});

const npmrc = () => `@test:registry=${registry.url}\n//${registry.host}/:_authToken=\${NPM_TOKEN}\n`;

test.each(["10.34.5", "11.29.2", "12.31.0"])(
  "pnpm %s takes its token from a variable, and works with a global virtual store",
  { timeout: 300_000 },
  async (version) => {
    const name = `store-${version.split(".")[0]}`;
    const folder = await projectFolder({
      ".npmrc": npmrc(),
      "pnpm-workspace.yaml": "enableGlobalVirtualStore: true",
      "package.json": { packageManager: `pnpm@${version}`, dependencies: { "@test/development": "1.0.0" } },
    });
    const steps = [
      { run: "node -r @test/development -e 0" },
      { run: "pnpm add @test/extra; node -r @test/development -r @test/extra -e 0", env: { NPM_TOKEN: token } },
    ];

    await workflows.start(name, folder, { a: { "runs-on": "bash", steps } });
    await workflows.logOf(name);
  },
);

test("Yarn 1 downloads the public packages of its lock file from the mirror", { timeout: 300_000 }, async () => {
  const resolved = "https://registry.yarnpkg.com/@test/extra/-/extra-1.0.0.tgz";
  const folder = await projectFolder({
    ".npmrc": npmrc(),
    "package.json": { packageManager: "yarn@1.22.22", dependencies: { "@test/extra": "1.0.0" } },
    "yarn.lock": `# yarn lockfile v1\n\n"@test/extra@1.0.0":\n  version "1.0.0"\n  resolved "${resolved}"\n`,
  });
  // This proxy keeps Yarn from reaching the public registry.
  const proxy = { YARN_HTTPS_PROXY: registry.url };
  const steps = [{ run: "node -r @test/extra -e 0; yarn install --frozen-lockfile", env: proxy }];
  const env = { ...tokenVariable, ...proxy, YARN_REGISTRY: registry.url };

  await workflows.start("mirror", folder, { a: { "runs-on": "bash", steps } }, { env });
  expect(await workflows.logOf("mirror")).toContain("Already up-to-date");
});

test.each(["3.8.7", "4.9.2", "4.19.0"])(
  "Yarn %s and wget honor the standard proxy variables",
  { timeout: 300_000 },
  async (version) => {
    // Yarn 3 does not decode the password.
    await using squid = await startSquid({ password: version.startsWith("3") ? "s3cret" : "s3cret@x" });
    const { stdout } = await promisify(execFile)("npm", ["config", "get", "registry"]);
    // npm downloads Yarn itself from the usual registry.
    const exempt = new URL(stdout).hostname;
    async function run(name: string, proxy: string, noProxy: string, phase?: string): Promise<string> {
      const settings = { npmRegistryServer: registry.url, npmAuthToken: token, unsafeHttpWhitelist: ["127.0.0.1"] };
      const folder = await projectFolder({
        ".yarnrc.yml": { ...settings, httpRetry: 0 },
        "package.json": { name, packageManager: `yarn@${version}`, dependencies: { "@test/extra": "1.0.0" } },
      });
      const variables = { HTTP_PROXY: proxy, http_proxy: proxy, NO_PROXY: noProxy, no_proxy: noProxy };
      const wget = `wget -O /dev/null --header 'Authorization: Bearer ${token}' ${registry.url}/@test/greeting`;
      const id = `${name}-${version.replaceAll(".", "-")}`;
      const env = { ...variables, YARN_NPM_REGISTRY_SERVER: registry.url };
      await workflows.start(id, folder, { a: { ...job(wget), env: variables } }, { env });
      return workflows.logOf(id, phase);
    }

    await run("direct", squid.url, `${exempt},127.0.0.1`);
    expect(await squid.requests()).toBe("");

    await run("proxied", squid.url, exempt);
    await expect.poll(squid.requests).toMatch(/extra-1.0.0.tgz|CONNECT/);
    await expect.poll(squid.requests).toContain("/@test/greeting");

    expect(await run("denied", squid.url.replace("s3cret", "s3cret-wrong"), exempt, "Failed")).not.toContain("s3cret");
  },
);

async function callAsFunction(name: string, folder: string): Promise<unknown> {
  const { cluster } = workflows;
  const source = { archive: Buffer.from((await packFolder(folder)).archive).toString("base64") };
  const mode = { function: { handler: "app.handle", installDependencies: true } };
  const spec = { runtime: "bash", source, mode, env: [{ name: "NPM_TOKEN", value: token }] };
  await cluster.create(runs, { metadata: { name, namespace }, spec });
  const { status } = await cluster.until(
    runs,
    name,
    ({ status }) => status?.phase === "Ready" || isTerminal(status?.phase),
  );
  expect(status?.phase, status?.message).toBe("Ready");

  const client = await connect({ kubeconfig: cluster.cluster.kubeconfig });
  try {
    return await client.callFunction(name);
  } finally {
    await client.close();
    await cluster.client.of(runs).patch({ name, namespace }, { spec: { termination: { mode: "Immediate" } } });
  }
}
