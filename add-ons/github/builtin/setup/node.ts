/** `actions/setup-node`. It also provides npm, Corepack and Yarn, which GitHub's runners have. */
import { existsSync, mkdirSync, realpathSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { BuiltInAction, BuiltInContext } from "../../runner/built-in.ts";
import { StepError } from "../../runner/step-error.ts";
import { savePending } from "../cache/cache.ts";
import { cacheDependencies, projectDirectories } from "../cache/dependencies.ts";
import { isFile, readText } from "../files.ts";
import { choiceInput, isInputTrue } from "../inputs.ts";
import { captureOutput, run } from "../programs.ts";
import { addPrograms, findInstalled, type Installation, siblings, which } from "../tools/machine.ts";
import { binaryReleases, installScripts, packageVersions, programsOf } from "../tools/npm-registry.ts";
import { projectNpmrc } from "../tools/registry-settings.ts";
import { readProjectFile, requestedVersion, selectTool } from "../tools/select.ts";
import { cachedVersions } from "../tools/tool-cache.ts";
import { UnavailableError } from "../tools/unavailable-error.ts";
import { packageManagerOf } from "../tools/version-files.ts";
import { newestFirst, nodeRange, npmRangeFor, satisfies } from "../tools/versions.ts";

const locations = [
  "TOOLS/node/*/*/bin/node",
  "~/.nvm/versions/node/*/bin/node",
  "~/.local/share/fnm/node-versions/*/installation/bin/node",
  "~/.local/share/mise/installs/node/*/bin/node",
  "~/.asdf/installs/nodejs/*/bin/node",
];

const nodeGypCache = "npm_package_config_node_gyp_devdir";

export const setupNode: BuiltInAction = {
  async main(context) {
    const manager = choiceInput(context, "cache", ["", "npm", "yarn", "pnpm"]);
    const node = await selectNode(context);
    // The programs that come with the machine's default Node.js are already on PATH.
    const isComplete = node.path === which(context, "node") && which(context, "npm") !== undefined;
    const companions = isComplete ? {} : await findCompanions(context, node);
    addPrograms(context, { node: node.path, ...companions, ...(await yarnFor(context, node, manager === "yarn")) });
    provideHeaders(context, node);
    context.setOutput("node-version", `v${node.version}`);
    if (context.input("registry-url") !== "") configureRegistry(context);
    if (manager !== "") await cachePackages(context, manager);
  },
  ...savePending,
  hasTrustedOutputs: true,
};

async function selectNode(context: BuiltInContext): Promise<Installation> {
  const requested = requestedVersion(context, "node");
  const range = nodeRange(requested || "lts/*", new Date());
  const isAppleSilicon = process.platform === "darwin" && process.arch === "arm64";
  const packageName = `node-${isAppleSilicon ? "bin-" : ""}${process.platform}-${process.arch}`;
  const wantsLatest = isInputTrue(context, "check-latest") || /^(latest|current|node)$/.test(requested);
  return selectTool(context, {
    name: "Node.js",
    requested,
    range,
    installed: await findInstalled(context, "node", locations),
    releases: () => binaryReleases(context, { tool: "node", packageName, executable: "bin/node" }),
    resolve: wantsLatest ? "highest" : undefined,
  });
}

/**
 * Node.js from the npm registry comes without npm and Corepack. Corepack was part of Node.js from version 14 to
 * version 24.
 */
async function findCompanions(context: BuiltInContext, node: Installation): Promise<Record<string, string>> {
  const bundled = siblings(node.path, ["npm", "npx", "corepack"]);
  if (bundled.npm !== undefined) return bundled;

  const [npm, { corepack }] = await Promise.all([
    packagePrograms(context, node, "npm", npmRangeFor(node.version)),
    satisfies(node.version, "14 - 24")
      ? packagePrograms(context, node, "corepack", "*")
      : ({} as Record<string, string>),
  ]);
  return { ...npm, ...(corepack && { corepack }) };
}

/**
 * Puts the headers of Node.js into the cache of node-gyp, which compiles native modules. node-gyp would download them
 * from nodejs.org, which a cluster with only a registry mirror cannot reach. It still downloads the headers for another
 * version, such as Electron's.
 */
function provideHeaders(context: BuiltInContext, { path, version }: Installation): void {
  const headers = join(realpathSync(path), "../../include");
  const { npm_config_devdir: chosen, [nodeGypCache]: current } = context.env();
  const cache = join(context.directories.job, "node-gyp");
  if (!isFile(join(headers, "node/node.h")) || [chosen, current].some((candidate) => candidate && candidate !== cache))
    return;

  context.exportVariable(nodeGypCache, cache);
  // Older versions of node-gyp read only this variable. The npm of Node.js 24 warns about it, and brings a node-gyp
  // that does not need it.
  const hasOtherManager = ["yarn.lock", "pnpm-lock.yaml"].some((name) =>
    isFile(join(context.directories.workspace, name)),
  );
  if (hasOtherManager || Number.parseInt(version, 10) < 24) context.exportVariable("npm_config_devdir", cache);

  const entry = join(cache, version);
  if (existsSync(entry)) return;

  mkdirSync(entry, { recursive: true });
  symlinkSync(headers, join(entry, "include"));
  // The version of the cache's format.
  writeFileSync(join(entry, "installVersion"), "11\n");
}

/** Installs Yarn if the project uses it, in the version that `package.json` names. */
async function yarnFor(
  context: BuiltInContext,
  node: Installation,
  isCached: boolean,
): Promise<Record<string, string>> {
  const { workspace } = context.directories;
  const manager = readProjectFile(join(workspace, "package.json"), (text) => packageManagerOf(JSON.parse(text)));
  const pinned = manager?.name === "yarn" ? manager.version : undefined;
  const isUsed = isCached || pinned !== undefined || isFile(join(workspace, "yarn.lock"));
  if (!isUsed || which(context, "yarn") !== undefined) return {};

  const range = pinned ?? "1";
  return packagePrograms(context, node, /^\D*[01]\b/.test(range) ? "yarn" : "@yarnpkg/cli-dist", range);
}

/**
 * Returns the programs of the newest version in the range that supports this Node.js. Prefers a version in the tool
 * cache.
 */
async function packagePrograms(
  context: BuiltInContext,
  node: Installation,
  name: string,
  range: string,
): Promise<Record<string, string>> {
  // Each major version of Node.js has separate entries, so that an old npm for one does not satisfy the range of
  // another.
  const tool = `${name.replace(/^@|\/.*/g, "")}-for-node-${node.version.split(".")[0]}`;
  const fits = (version: string, engines = "*") => satisfies(version, range) && satisfies(node.version, engines);
  const cached = cachedVersions(context, tool, "package.json").find(({ version, path }) =>
    fits(version, JSON.parse(readText(path) ?? "{}").engines?.node),
  );
  if (cached !== undefined) return programsOf(cached.path);

  try {
    const release = newestFirst(await packageVersions(context, name)).find(({ version, node }) => fits(version, node));
    if (release === undefined) throw new UnavailableError("the package registry has no such version");
    return programsOf((await installScripts(context, tool, release.version, release.unpack)).path);
  } catch (error) {
    if (!(error instanceof UnavailableError)) throw error;

    context.warning(`${name} ${range} is not available for Node.js ${node.version}: ${error.message}`);
    return {};
  }
}

/** The file refers to `NODE_AUTH_TOKEN`, so that only the steps that set this variable have the token. */
function configureRegistry(context: BuiltInContext): void {
  const url = context.input("registry-url").replace(/\/?$/, "/");
  const owner = URL.parse(url)?.host === "npm.pkg.github.com" ? context.env().GITHUB_REPOSITORY_OWNER : undefined;
  const scope = (context.input("scope") || owner || "").replace(/^@/, "").toLowerCase();
  if (!/^https?:\/\/\S+$/.test(url)) throw new StepError('the input "registry-url" must be an HTTP or HTTPS URL.');
  if (!/^[\w.-]*$/.test(scope))
    throw new StepError(`the input "scope" cannot be "${scope}". Use a name such as @acme.`);

  const key = scope === "" ? "registry" : `@${scope}:registry`;
  const file = projectNpmrc(context);
  const kept = (readText(file) ?? "").split("\n").filter((line) => line !== "" && !line.startsWith(`${key}=`));
  const lines = [...kept, `${url.replace(/^\w+:/, "")}:_authToken=\${NODE_AUTH_TOKEN}`, `${key}=${url}`];
  writeFileSync(file, `${lines.join("\n")}\n`);
  context.exportVariable("NPM_CONFIG_USERCONFIG", file);
  // Yarn 1 fails if the file refers to a variable that is not set.
  if (context.env().NODE_AUTH_TOKEN === undefined) context.exportVariable("NODE_AUTH_TOKEN", "");
}

async function cachePackages(context: BuiltInContext, manager: "npm" | "yarn" | "pnpm"): Promise<void> {
  const files = {
    npm: ["package-lock.json", "npm-shrinkwrap.json", "yarn.lock"],
    yarn: ["yarn.lock"],
    pnpm: ["pnpm-lock.yaml"],
  };
  // Each Yarn project can have a different version and cache directory.
  const projects = manager === "yarn" ? projectDirectories(context, files.yarn) : [];
  const directories: string[] = [];
  for (const cwd of projects.length > 0 ? projects : [context.directories.workspace])
    directories.push(await cacheDirectory(context, manager, cwd));
  const { key, matched = "" } = await cacheDependencies(context, {
    name: manager,
    directories,
    files: files[manager],
    requiresFiles: true,
  });
  context.setOutput("cache-primary-key", key);
  // Scripts trust this action's outputs.
  context.setOutput("cache-matched-key", /^[\w-]*$/.test(matched) ? matched : "");
}

async function cacheDirectory(context: BuiltInContext, manager: "npm" | "yarn" | "pnpm", cwd: string): Promise<string> {
  if (manager === "npm") {
    // `npm config get cache` fails if the path contains something that looks like a token, such as the UID of a
    // workflow run.
    const env = context.env();
    return env.npm_config_cache || env.NPM_CONFIG_CACHE || join(context.directories.home, ".npm");
  }

  const isClassic =
    manager === "yarn" && (await captureOutput(context, "yarn", ["--version"], { cwd }))?.startsWith("1.");
  const args =
    manager === "pnpm"
      ? ["store", "path", "--silent"]
      : isClassic
        ? ["cache", "dir"]
        : ["config", "get", "cacheFolder"];
  return (await run(context, manager, args, { cwd, capture: true })).trim();
}
