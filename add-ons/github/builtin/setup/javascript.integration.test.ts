import { expect, test } from "vitest";
import { allowSubstitution, temporaryDirectory, writeFiles } from "../testing/job.ts";
import { printing, TestRegistry } from "../testing/registry.ts";

const setupNode = "actions/setup-node@v4";
const setupPnpm = "pnpm/action-setup@v4";
const machine = { node: printing("v20.1.0"), npm: printing("npm of the machine") };

function publishScript(registry: TestRegistry, name: string, version: string, node = "*", program = name): void {
  registry.publish(
    name,
    version,
    { cli: printing(`${program} ${version}`) },
    { bin: { [program]: "cli" }, engines: { node } },
  );
}

test("Node.js is installed with the npm and Corepack that support it", async () => {
  const registry = await TestRegistry.start();
  registry.publish(`node-linux-${process.arch}`, "18.20.8", { "bin/node": printing("v18.20.8") });
  publishScript(registry, "npm", "10.9.0", ">=18");
  publishScript(registry, "npm", "11.0.0");
  publishScript(registry, "corepack", "0.30.0", "^18");
  publishScript(registry, "corepack", "0.40.0", ">=22");
  for (const requests of [6, 0]) {
    const job = registry.job(machine).write({ ".nvmrc": "lts/hydrogen" });
    const { outputs, warnings } = await job.uses(setupNode, { "node-version-file": ".nvmrc" });
    expect(job.run("echo $(node; npm; corepack)")).toBe("v18.20.8 npm 10.9.0 corepack 0.30.0");
    expect([outputs, warnings, registry.requests.splice(0).length]).toEqual([
      { "node-version": "v18.20.8" },
      [],
      requests,
    ]);
  }
});

test("node-gyp finds the headers of the downloaded Node.js, unless the job has chosen its cache directory", async () => {
  const registry = await TestRegistry.start();
  const files = { "bin/node": printing("v26.1.0"), "include/node/node.h": "the header" };
  registry.publish(`node-linux-${process.arch}`, "26.1.0", files);
  const job = registry.job(machine);
  for (const version of ["26", "26.1"]) await job.uses(setupNode, { "node-version": version });
  const read = 'cd "$npm_package_config_node_gyp_devdir/26.1.0"; echo $(<installVersion) $(<include/node/node.h)';
  expect(job.run(read)).toBe("11 the header");
  expect(job.env).not.toHaveProperty("npm_config_devdir");
  await job.write({ "pnpm-lock.yaml": "" }).uses(setupNode, { "node-version": "26" });
  expect(job.run(read.replace("npm_package_config_node_gyp", "npm_config"))).toBe("11 the header");

  const other = registry.job(machine, { npm_config_devdir: "/headers" });
  await other.uses(setupNode, { "node-version": "26" });
  expect(other.env).not.toHaveProperty("npm_package_config_node_gyp_devdir");
});

test("a version from nvm is used without asking the registry", async () => {
  const registry = await TestRegistry.start();
  const bin = ".nvm/versions/node/v22.3.0/bin";
  const home = writeFiles(temporaryDirectory(), {
    [`${bin}/node`]: printing("v22.3.0"),
    [`${bin}/npm`]: printing("npm of nvm"),
  });
  const job = registry.job(machine, { RUNNER_USER_HOME: home });
  await job.uses(setupNode, { "node-version": "22.x" });
  expect([job.run("echo $(node; npm)"), registry.requests]).toEqual(["v22.3.0 npm of nvm", []]);
});

test("a matching version later on PATH is used", async () => {
  const job = (await TestRegistry.start()).job({ node: printing("v24.0.0") });
  job.env.PATH += `:${writeFiles(temporaryDirectory(), machine)}`;
  const { warnings } = await job.uses(setupNode, { "node-version": "20" });
  expect([job.run("node"), warnings]).toEqual(["v20.1.0", []]);
});

test("with substitution, another architecture gets a warning, and a missing version file is an error", async () => {
  const job = (await TestRegistry.start()).job(machine, allowSubstitution);
  const { warnings } = await job.uses(setupNode, { "node-version": "20", architecture: "x86" });
  expect(warnings).toEqual([expect.stringContaining("Node.js for x86 is not available")]);
  await expect(job.uses(setupNode, { "node-version-file": ".nvmrc" })).rejects.toThrow('".nvmrc" does not exist');
});

test.each([
  [{ "yarn.lock": "" }, "yarn 1.22.22"],
  [{ "package.json": '{"packageManager": "yarn@4.5.0+sha224.00"}' }, "yarn 4.5.0"],
])("a project with %j gets %s", async (files, expected) => {
  const registry = await TestRegistry.start();
  publishScript(registry, "yarn", "1.22.22");
  for (const version of ["4.5.0", "4.6.0"]) publishScript(registry, "@yarnpkg/cli-dist", version, "*", "yarn");
  const job = registry.job(machine).write(files);
  await job.uses(setupNode);
  expect(job.run("yarn")).toBe(expected);
});

test("registry-url configures npm without writing the token", async () => {
  const job = (await TestRegistry.start()).job(machine, { GITHUB_REPOSITORY_OWNER: "Acme", NODE_AUTH_TOKEN: "s3cret" });
  await job.uses(setupNode, { "registry-url": "https://npm.pkg.github.com" });
  expect(job.run('echo "$(< $NPM_CONFIG_USERCONFIG)"').split("\n")).toEqual([
    `//npm.pkg.github.com/:_authToken=\${NODE_AUTH_TOKEN}`,
    "@acme:registry=https://npm.pkg.github.com/",
  ]);
});

test("the cache input keeps npm's downloads, and reports a hit only for the same lock file", async () => {
  const registry = await TestRegistry.start();
  const env = { RUNNER_CACHE: temporaryDirectory() };
  const start = async (lock: string) => {
    const job = registry.job(machine, env).write({ "package-lock.json": lock });
    return { job, ...(await job.uses(setupNode, { cache: "npm" })) };
  };

  const first = await start("1");
  writeFiles(first.job.directories.home, { ".npm/package": "kept" });
  await first.post();
  const later = [await start("1"), await start("2")];
  const results = later.map(({ job, outputs }) => `${outputs["cache-hit"]} ${job.run("echo $(< ~/.npm/package)")}`);
  expect(results).toEqual(["true kept", "false kept"]);
});

async function pnpmRegistry(): Promise<TestRegistry> {
  const registry = await TestRegistry.start();
  for (const version of ["9.1.0", "10.2.0"]) {
    const script = `require("fs").appendFileSync("calls", JSON.stringify(process.argv.slice(2))); console.log("${version}")`;
    registry.publish("pnpm", version, { "pnpm.cjs": script }, { bin: { pnpm: "pnpm.cjs" } });
  }

  return registry;
}

test("pnpm is installed in the version of package.json, and runs before Node.js is set up", async () => {
  const job = (await pnpmRegistry())
    .job()
    .write({ "package.json": '{"packageManager": "pnpm@9.1.0"}', "sub/file": "" });
  await job.uses(setupPnpm, { run_install: "true" });
  expect(job.run("echo $(< calls); pnpm")).toBe('["install","--recursive"]\n9.1.0');
  await job.uses(setupPnpm, { run_install: `- cwd: sub\n  args: [--frozen-lockfile, "--filter 'a b'"]` });
  expect(job.run("echo $(< sub/calls)")).toBe('["install","--frozen-lockfile","--filter","a b"]');
});

test("the install scripts of packages find Node.js if the machine has none", async () => {
  const registry = await TestRegistry.start();
  const script = `require("child_process").execSync("node -p 6*7 > answer")`;
  registry.publish("pnpm", "9.1.0", { "pnpm.cjs": script }, { bin: { pnpm: "pnpm.cjs" } });
  const job = registry.job();
  await job.uses(setupPnpm, { version: "9", run_install: "true" });
  expect(job.run("echo $(< answer); command -v node || echo no node")).toBe("42\nno node");
});

test("a native pnpm is assembled from its two packages", async () => {
  const registry = await TestRegistry.start();
  const native = `@pnpm/exe.linux-${process.arch}`;
  registry.publish(native, "12.0.0", { pnpm: printing("12.0.0") });
  registry.publish(
    "pnpm",
    "12.0.0",
    { pnpm: "placeholder" },
    { bin: { pnpm: "pnpm" }, optionalDependencies: { [native]: "12.0.0" } },
  );
  const job = registry.job();
  await job.uses(setupPnpm, { version: "latest" });
  expect(job.run("pnpm")).toBe("12.0.0");
});

test.each([
  ["", {}, "no pnpm version is specified"],
  ["pnpm@9.1.0", { version: "10" }, "Remove one of them"],
  ["pnpm@9.1.0+sha512.00", {}, "instead of 00"],
  ["pnpm@9.1.0", { run_install: "{ arguments: [] }" }, 'the input "run_install" must be'],
])("pnpm is not set up for the package manager '%s' with %j", async (packageManager, inputs, message) => {
  const job = (await pnpmRegistry()).job().write({ "package.json": JSON.stringify({ packageManager }) });
  await expect(job.uses(setupPnpm, inputs)).rejects.toThrow(message);
});

test("Bun is installed in the registry's latest version by default", async () => {
  const registry = await TestRegistry.start();
  for (const variant of ["x64", "x64-baseline", "aarch64"]) {
    registry.publish(`@oven/bun-linux-${variant}`, "1.2.0", { "bin/bun": printing("1.2.0") });
  }

  const job = registry.job({ bun: printing("1.0.0") });
  const { outputs } = await job.uses("oven-sh/setup-bun@v2");
  expect([job.run("bunx"), outputs["bun-version"]]).toEqual(["1.2.0", "1.2.0"]);
});
