import assert from "node:assert/strict";
import { describe, expect, test } from "vitest";
import { InstallFailedError } from "../errors.ts";
import { type NodePlan, type PlanOptions, planNode, warningsOf } from "./plan.ts";
import { type Files, projectOf } from "./testing/project.ts";
import { installArguments } from "./tools.ts";

const manifest = { dependencies: { a: "1" } };

function plan(files: Files, options: Partial<PlanOptions> = {}, links: string[] = []): NodePlan {
  const planned = planNode(projectOf({ "package.json": manifest, ...files }, links), { isFunction: false, ...options });
  assert(planned !== undefined);
  return planned;
}

const visible = ({ files }: NodePlan) => [...files.copied.map(([path]) => path), ...Object.keys(files.written)].sort();
const declares = (packageManager: string) => ({ "package.json": { ...manifest, packageManager } });

test.each<[Files, string[], string]>([
  [{ ".npmrc": "userconfig=ci.npmrc", "ci.npmrc": "" }, [], "ci.npmrc"],
  [{ "certs/ca.pem": "" }, ["certs/ca.pem"], "certs/ca.pem"],
  [
    { "package.json": { dependencies: { a: "libs/shared/a" } }, "libs/shared/a/package.json": {} },
    [],
    "libs/shared/a/package.json",
  ],
])("with %j and the variables %j, the installer sees %s", (files, settings, path) => {
  expect(visible(plan(files, { settings }))).toContain(path);
});

test("a new version number keeps the key of the installation, unlike a new version of a dependency", () => {
  function keyOf(version: string, locked: string): string {
    const lock = { version, packages: { "": { version }, "node_modules/a": { version: locked } } };
    return plan({ "package.json": { ...manifest, version }, "package-lock.json": lock }).filesKey;
  }

  expect(keyOf("2.0.0", "1.0.0")).toBe(keyOf("1.0.0", "1.0.0"));
  expect(keyOf("1.0.0", "1.0.1")).not.toBe(keyOf("1.0.0", "1.0.0"));
});

test("a module that NODE_OPTIONS loads can import any file of the source", () => {
  expect(plan({}, { settings: ["--require ./preload.cjs"] }).needsSource).toContain("NODE_OPTIONS");
});

describe("a function", () => {
  test.each<Files>([{}, { "package.json": { type: "module", devDependencies: { a: "1" } } }])(
    "needs no installer for %j",
    (files) => expect(planNode(projectOf(files), { isFunction: true })).toBeUndefined(),
  );

  test.each<[Files, string]>([
    [{}, "npm install --no-audit --no-fund --no-update-notifier --omit=dev"],
    [{ "package-lock.json": "" }, "npm ci"],
    [{ "npm-shrinkwrap.json": "" }, "npm ci"],
    [{ "yarn.lock": "" }, "npm install"],
    [declares("other@1"), "npm install"],
    [{ "pnpm-lock.yaml": "" }, "pnpm install --frozen-lockfile --prod"],
    [{ "bun.lockb": "" }, "bun install --frozen-lockfile --production"],
    [
      { "bun.lockb": "", "package.json": { ...manifest, scripts: { prepare: "a" } } },
      "bun install --no-save --omit=dev",
    ],
    [{ "bunfig.toml": "[install]\nregistry = 'x'" }, "bun install --production"],
    [{ "yarn.lock": "", ".yarnrc": "registry x" }, "yarn install --non-interactive --frozen-lockfile --production"],
    [{ "yarn.lock": "__metadata:\n" }, "yarn workspaces focus"],
    [{ ".yarnrc.yml": "npmRegistryServer: x" }, "yarn workspaces focus"],
  ])("with %j runs %s", (files, command) => {
    const { tool } = plan(files, { isFunction: true });
    expect([tool.command, ...installArguments(tool, "4.0.0", "production")].join(" ")).toContain(command);
  });

  test("needs a lock file if pnpm-workspace.yaml sets a registry", () => {
    expect(() => plan({ "pnpm-workspace.yaml": "registry: x" }, { isFunction: true })).toThrow(
      "include pnpm-lock.yaml",
    );
  });

  test.each(["dependencies", "devDependencies"])("can have %s outside its source", (list) => {
    const files = { "package.json": { ...manifest, [list]: { b: "file:../b" } } };
    expect(visible(plan(files, { isFunction: true }))).toEqual(["package.json"]);
  });
});

test.each<[Files, string, string | undefined]>([
  [{}, "npm", undefined],
  [declares("npm@10.9.0"), "npm", "npm@10.9.0"],
  [{ "yarn.lock": "# yarn lockfile v1" }, "yarn", "yarn@1"],
  [{ "yarn.lock": "__metadata:\n  version: 6" }, "berry", "@yarnpkg/cli-dist@3"],
  [declares("yarn@4.1.0+sha224.ab"), "berry", "@yarnpkg/cli-dist@4.1.0"],
  [{ "pnpm-lock.yaml": "lockfileVersion: '6.0'" }, "pnpm", "pnpm@8"],
  [{ "pnpm-workspace.yaml": "" }, "pnpm", "pnpm@10"],
  [{ ...declares("pnpm@9.1.0"), "package-lock.json": "", "pnpm-lock.yaml": "" }, "pnpm", "pnpm@9.1.0"],
  [{ "package.json": { devEngines: { packageManager: { name: "pnpm", version: "^11" } } } }, "pnpm", "pnpm@^11"],
])("a Workflow with %j uses %s, and can fetch %s", (files, kind, fetched) => {
  const { tool } = plan(files);
  expect([tool.kind, tool.release && `${tool.release.name}@${tool.release.range}`]).toEqual([kind, fetched]);
});

test.each<[Files, Partial<PlanOptions>, string]>([
  [{ "package.json": "{" }, {}, "package.json is not valid"],
  [{ "package.json": "[]" }, {}, "package.json is not valid"],
  [{ "pnpm-workspace.yaml": "[" }, {}, "pnpm-workspace.yaml is not valid"],
  [declares("pnpm@https://example.com/pnpm.tgz"), {}, "is not supported"],
  [{ "package.json": { dependencies: { b: "link:../b" } } }, {}, "../b, which is outside the source"],
  [{}, { file: "web/package.json" }, "the source has no web/package.json"],
  [{ "yarn.lock": "" }, { file: "yarn.lock" }, "yarn.lock is not a package.json"],
])("%j with %j is rejected", (files, options, why) => {
  expect(() => plan(files, options)).toThrow(InstallFailedError);
  expect(() => plan(files, options)).toThrow(why);
});

describe("the installer", () => {
  const workspace = {
    "package.json": { dependencies: { own: "file:own", archive: "file:vendor/a.tgz" }, scripts: { test: "old" } },
    "pnpm-lock.yaml": "",
    "pnpm-workspace.yaml": "packages: [packages/*, '!packages/old']\npatchedDependencies: {a: patches/a.patch}",
    ".npmrc": "cafile=ca.pem",
    "ca.pem": "",
    "patches/a.patch": "",
    "vendor/a.tgz": "",
    "own/package.json": { name: "own" },
    "own/index.js": "",
    "packages/a/package.json": { bin: "cli.js" },
    "packages/a/cli.js": "code",
    "packages/a/fixture/package.json": "{",
    "packages/old/package.json": "{",
  };

  test("sees only the manifests, and the files that they and the settings name", () => {
    expect(visible(plan(workspace)).join(" ")).toBe(
      ".npmrc ca.pem own/package.json package.json packages/a/cli.js packages/a/package.json patches/a.patch pnpm-lock.yaml pnpm-workspace.yaml vendor/a.tgz",
    );
  });

  test.each<[Files, boolean]>([
    [{ "own/index.js": "new", "packages/a/cli.js": "new", "README.md": "" }, false],
    [{ "package.json": { ...workspace["package.json"], scripts: { prepare: "new" } } }, false],
    [{ "patches/a.patch": "new" }, true],
    [{ "vendor/a.tgz": "new" }, true],
    [{ "packages/b/package.json": {} }, true],
  ])("after the edit %j sees other files: %s", (edit, isChanged) => {
    const [before, after] = [workspace, { ...workspace, ...edit }].map((files) => JSON.stringify(plan(files).files));
    expect(before !== after).toBe(isChanged);
  });

  test("sees the code of a local package that the tool copies and builds", () => {
    expect(visible(plan({ ...workspace, "own/package.json": { scripts: { install: "make" } } }))).toContain(
      "own/index.js",
    );
  });

  test("needs the whole source if a hook reads other files, or a path leads through a link", () => {
    expect(plan({ ...workspace, ".pnpmfile.cjs": "module.exports = {}" }).needsSource).toBeUndefined();
    expect(plan({ ...workspace, ".pnpmfile.cjs": "require('./rules')" }).needsSource).toContain(".pnpmfile.cjs");
    expect(plan({ "package.json": { dependencies: { b: "file:lib/b" } } }, {}, ["lib"]).needsSource).toContain("link");
  });

  test("installs the whole workspace for a member, but not for another folder", () => {
    expect(plan(workspace, { file: "packages/a/package.json" })).toMatchObject({ root: ".", folder: "packages/a" });
    expect(plan(workspace, { file: "own/package.json" })).toMatchObject({ root: "own", tool: { kind: "npm" } });
  });

  test("does not see a mirror that would replace the registry of a project without a lock file", () => {
    const files = { ".npmrc": "registry=https://npm.example.com" };
    expect(plan(files).hiddenVariables).toContain("npm_config_registry");
    expect(plan({ ...files, "package-lock.json": "" }).hiddenVariables).toEqual([]);
  });
});

test.each<[Files, Record<string, string>, string[]]>([
  [{}, { preinstall: "a", install: "b", postinstall: "c", prepare: "d", test: "e" }, ["install", "prepare"]],
  [{}, { preinstall: "npx only-allow npm", postinstall: "c", prepare: "husky install" }, ["postinstall"]],
  [{ ".yarnrc.yml": "" }, { install: "b", postinstall: "c", prepare: "d" }, ["install", "postinstall"]],
  [{ ".npmrc": "ignore-scripts=true" }, { prepare: "d" }, []],
  [{ "binding.gyp": "" }, {}, ["install"]],
])("with %j and the scripts %j, a job runs %j", (files, scripts, names) => {
  expect(plan({ ...files, "package.json": { scripts } }).scripts.map(({ name }) => name)).toEqual(names);
});

test("a Node.js version that does not match causes a warning with both versions", () => {
  const files = { "package.json": { engines: { node: ">=20" } }, "package-lock.json": "" };
  expect(warningsOf(plan({ ...files, ".nvmrc": "lts/*" }), "24.1.0")).toEqual([]);
  expect(warningsOf(plan({ ...files, ".nvmrc": "v22\n" }), "24.1.0")).toEqual([
    expect.stringContaining(".nvmrc specifies Node.js v22, but the Runtime has 24.1.0"),
  ]);
});
