/** Finds the image's Node.js and package manager, and fetches the package manager if necessary. */
import { satisfies } from "semver";
import { sha256 } from "#util/hash.ts";
import { parseJson, propertiesOf } from "#util/json.ts";
import { InstallCommands } from "../commands.ts";
import type { InstallContext } from "../context.ts";
import { at, parse } from "../documents.ts";
import { InstallFailedError } from "../errors.ts";
import { commandFailure } from "../installer.ts";
import { writeFiles } from "../source.ts";
import { helperCommand } from "./helper.ts";
import type { NodePlan } from "./plan.ts";
import { obtainWith } from "./run-tool.ts";

export interface Toolchain {
  /** The version of Node.js. */
  readonly node: string;
  /** The operating system, the architecture and the C library. */
  readonly platform: string;
  /** The version of the package manager. */
  readonly version: string;
  /** The directory with the package manager's commands, unless it is the image's. */
  readonly path: readonly string[];
  readonly readOnlyPaths: readonly string[];
  /** Whether the installer's variables turn off all scripts. */
  readonly ignoresScripts: boolean;
}

const maxManifestBytes = 2 ** 20;
const imageAdvice = "use an image that has Node.js and npm, such as node:24-slim";

/** @throws InstallFailedError */
export async function toolchainFor(context: InstallContext, plan: NodePlan): Promise<Toolchain> {
  const { command, range, release } = plan.tool;
  const { tool: version, variables, ...image } = await probe(context, command);
  const ignoresScripts = Object.entries({ ...variables, ...context.variables.env }).some(
    ([name, value]) => /^(p?npm_config|yarn)_ignore.scripts$/i.test(name) && (value === "true" || value === "1"),
  );
  if (version !== undefined && satisfies(version, range, { includePrerelease: true }))
    return { ...image, version, ignoresScripts, path: [], readOnlyPaths: [] };

  if (release === undefined || (await probe(context, "npm")).tool === undefined) {
    const purpose = release === undefined ? "" : `, which is needed to download ${command}`;
    throw new InstallFailedError(`the Runtime's image does not have npm${purpose}; ${imageAdvice}`);
  }

  const directory = await fetchTool(context, plan, release, image);
  const manifest = `${directory}/node_modules/${release.name}/package.json`;
  const text = Buffer.from(await context.deps.files.readFile(manifest, maxManifestBytes)).toString();
  return {
    ...image,
    ignoresScripts,
    version: String(at(parse(`the package.json of ${command}`, text, parseJson), "version")),
    path: [`${directory}/node_modules/.bin`],
    readOnlyPaths: [directory],
  };
}

function probe(context: InstallContext, command: string) {
  const { deps, pools, base, attempt, variables } = context;
  const { PATH } = variables.env;
  return pools.packages.remember(`node-probe ${base.bootId} ${command} ${sha256(PATH ?? "")}`, async () => {
    const { attemptDirectory, home } = attempt.layout;
    const helper = await helperCommand(deps.files, attemptDirectory, "probe", { command });
    const result = await new InstallCommands(context, "node-probe").run({
      args: helper.args,
      platformEnv: { ...helper.platformEnv, HOME: home },
      env: PATH === undefined ? {} : { PATH },
      workingDir: attemptDirectory,
      allowedPaths: base.allowedPaths ?? [],
      captures: true,
    });
    if (!result.isSuccess) {
      const problem = `the Runtime's image does not have npm and Node.js 16 or later (${result.how}); ${imageAdvice}`;
      throw commandFailure("the dependencies", problem, result);
    }

    const found = parse("the description of the image's Node.js", result.stdout, parseJson);
    const tool = at(found, "tool");
    return {
      node: String(at(found, "node")),
      platform: String(at(found, "platform")),
      variables: propertiesOf(at(found, "variables")),
      tool: typeof tool === "string" ? tool : undefined,
    };
  });
}

function fetchTool(
  context: InstallContext,
  { tool, registryLines }: NodePlan,
  { name, range }: NonNullable<NodePlan["tool"]["release"]>,
  image: Pick<Toolchain, "node" | "platform">,
): Promise<string> {
  const { files } = context.deps;
  const request = {
    description: `${tool.command} ${range}`,
    isQuiet: true,
    inputs: ["node-tool", name, range, image, sha256(registryLines)],
    tool,
  };
  return obtainWith(context, request, async ({ directory }, run) => {
    // Bun and pnpm 12 select their native program in an install script.
    const manifest = { private: true, dependencies: { [name]: range }, allowScripts: { [name]: true } };
    await writeFiles(files, { "package.json": JSON.stringify(manifest), ".npmrc": registryLines }, directory);
    const flags = ["--no-audit", "--no-fund", "--no-update-notifier", "--no-package-lock", "--ignore-scripts=false"];
    await run({ args: ["npm", "install", ...flags] });

    // Both files can contain the registry's password.
    await files.remove(`${directory}/.npmrc`);
    await files.remove(`${directory}/node_modules/.package-lock.json`);
  });
}
