/** `pnpm/action-setup`. */
import { mkdirSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { parse as parseYaml } from "yaml";
import { z } from "zod";
import { shellQuote } from "#util/shell-quote.ts";
import type { BuiltInAction, BuiltInContext } from "../../runner/built-in.ts";
import { StepError } from "../../runner/step-error.ts";
import { booleanInput, resolvePath } from "../inputs.ts";
import { run } from "../programs.ts";
import type { Checksum } from "../tools/download.ts";
import { checkExecutable, findInstalled, type Installation, isMusl } from "../tools/machine.ts";
import { installScripts, type PackageVersion, packageVersions, programsOf } from "../tools/npm-registry.ts";
import { readProjectFile, selectTool } from "../tools/select.ts";
import { cachedVersions } from "../tools/tool-cache.ts";
import { UnavailableError } from "../tools/unavailable-error.ts";
import { packageManagerOf } from "../tools/version-files.ts";
import { satisfies } from "../tools/versions.ts";

const Install = z.strictObject({
  recursive: z.boolean().optional(),
  cwd: z.string().optional(),
  args: z.array(z.string()).optional(),
});
type Install = z.infer<typeof Install>;

export const setupPnpm: BuiltInAction = {
  async main(context) {
    const installs = readInstalls(context);
    const { requested, pinned } = requestedPnpm(context);
    const pnpm = await selectTool(context, {
      name: "pnpm",
      requested,
      installed: [...(await findInstalled(context, "pnpm")), ...cachedVersions(context, "pnpm", "package.json")],
      releases: async () =>
        (await packageVersions(context, "pnpm")).map((release) => ({
          ...release,
          install: () =>
            installScripts(context, "pnpm", release.version, (directory) =>
              unpack(context, release, directory, pinned),
            ),
        })),
    });
    const dest = resolvePath(context, context.input("dest") || "~/setup-pnpm");
    const bin = join(dest, "node_modules/.bin");
    writeLaunchers(context, pnpm, bin);
    context.addPath(bin);
    context.exportVariable("PNPM_HOME", bin);
    context.setOutput("dest", dest);
    context.setOutput("bin_dest", bin);
    for (const { recursive, cwd = ".", args = [] } of installs) {
      // GitHub's action passes the arguments through a shell, so one entry can hold several words.
      const words = args.flatMap((text) => text.match(/(?:[^\s"']|"[^"]*"|'[^']*')+/g) ?? []);
      const unquoted = words.map((word) => word.replace(/(["'])(.*?)\1/g, "$2"));
      await run(context, "pnpm", ["install", ...(recursive ? ["--recursive"] : []), ...unquoted], {
        cwd: resolvePath(context, cwd),
      });
    }
  },
};

function readInstalls(context: BuiltInContext): Install[] {
  try {
    const value: unknown = parseYaml(context.input("run_install"));
    if (value === null || value === false) return [];
    return value === true ? [{ recursive: true }] : z.array(Install).parse([value].flat());
  } catch {
    throw new StepError(
      'the input "run_install" must be true, false, or a list of objects with "recursive", "cwd" and "args".',
    );
  }
}

function requestedPnpm(context: BuiltInContext): { requested: string; pinned: Checksum | undefined } {
  const file = context.input("package_json_file") || "package.json";
  const manager = readProjectFile(resolvePath(context, file), (text) => packageManagerOf(JSON.parse(text)));
  const declared = manager?.name === "pnpm" ? manager : undefined;
  const input = context.input("version");
  if (declared === undefined) {
    if (input !== "") return { requested: input, pinned: undefined };
    throw new StepError(`no pnpm version is specified. Set the input "version", or "packageManager" in ${file}.`);
  }

  if (input !== "" && !satisfies(declared.version, input) && !satisfies(input, declared.version)) {
    throw new StepError(
      `the input "version" is ${input}, but ${file} specifies pnpm ${declared.version}. Remove one of them.`,
    );
  }

  const [algorithm = "", hex] = declared.hash?.split(".") ?? [];
  return {
    requested: satisfies(input, declared.version) ? input : declared.version,
    pinned: hex === undefined ? undefined : { algorithm, hex },
  };
}

/** Since version 12, pnpm is a native program in a second package, which replaces a placeholder in the first. */
async function unpack(
  context: BuiltInContext,
  release: PackageVersion,
  directory: string,
  pinned: Checksum | undefined,
): Promise<void> {
  await release.unpack(directory, pinned);
  const name = `@pnpm/exe.${process.platform}-${process.arch}${isMusl() ? "-musl" : ""}`;
  const version = release.optionalDependencies[name];
  if (version === undefined) return;

  const native = (await packageVersions(context, name)).find((candidate) => candidate.version === version);
  if (native === undefined) throw new UnavailableError(`the package registry does not have ${name} ${version}`);

  const unpacked = join(directory, ".native");
  mkdirSync(unpacked);
  await native.unpack(unpacked);
  renameSync(join(unpacked, "pnpm"), join(directory, "pnpm"));
  await checkExecutable(context, join(directory, "pnpm"));
}

/**
 * Workflows usually set up pnpm before Node.js, and an image might have no Node.js until then. pnpm and the install
 * scripts of packages then run on the runner's Node.js, which comes last on their path.
 */
function writeLaunchers(context: BuiltInContext, { path }: Installation, bin: string): void {
  const ownNode = shellQuote(context.env().RUNNER_NODE ?? process.execPath);
  const node = booleanInput(context, "standalone") ? ownNode : "node";
  const fallback = join(context.directories.job, "fallback-node");
  mkdirSync(fallback, { recursive: true });
  writeFileSync(join(fallback, "node"), `#!/bin/sh\nexec ${ownNode} "$@"\n`, { mode: 0o755 });
  const programs = basename(path) === "package.json" ? programsOf(path) : { pnpm: path };
  mkdirSync(bin, { recursive: true });
  for (const [name, program] of Object.entries(programs)) {
    const launcher = join(bin, name);
    if (launcher === program) continue; // An earlier step has set up the same version.

    rmSync(launcher, { force: true });
    const command = /\.[cm]?js$/.test(program) ? `${node} ${shellQuote(program)}` : shellQuote(program);
    writeFileSync(launcher, `#!/bin/sh\nexport PATH="$PATH":${shellQuote(fallback)}\nexec ${command} "$@"\n`, {
      mode: 0o755,
    });
  }
}
