/** Lets the project's tool install the third-party packages into a shared installation. */

import { sha256 } from "#util/hash.ts";
import type { InstallContext } from "../context.ts";
import { InstallFailedError } from "../errors.ts";
import { copiedPaths, notePackageFiles } from "../package-files.ts";
import { type InstallerFiles, stageFiles, writeFiles } from "../source.ts";
import { helperCommand, throughMirror, yarnProxyCommand } from "./helper.ts";
import { inFolder } from "./packages.ts";
import type { NodePlan } from "./plan.ts";
import { DependencyScriptError, obtainWith, UnknownPackageError } from "./run-tool.ts";
import type { Toolchain } from "./toolchain.ts";
import { installArguments, type Selection, toolSettings, toolVariables } from "./tools.ts";

/** Increase it when the content of an installation changes, because stores keep installations between releases. */
const format = 1;

/** An installation with only this file tells other Pods that they need not try. */
const needsSourceMarker = "needs-source";

export interface NodeProject {
  readonly context: InstallContext;
  readonly plan: NodePlan;
  readonly toolchain: Toolchain;
}

/** Returns the directory of the installation. */
export async function obtainPackages(project: NodeProject, selection: Selection): Promise<string> {
  const { context, plan } = project;
  const { files, allFiles, needsSource } = plan;

  let reason = needsSource;
  if (reason === undefined) {
    const directory = await install(project, selection, files);
    if ((await context.deps.files.stat(`${directory}/${needsSourceMarker}`)) === undefined) return directory;

    reason = "the install script of a dependency failed without the project's other files";
  }

  await context.note(`The installer needs the whole source, so every edit installs again: ${reason}.`);
  return install(project, selection, allFiles);
}

function install({ context, plan, toolchain }: NodeProject, selection: Selection, staged: InstallerFiles) {
  const { files } = context.deps;
  const { isFunction } = context;
  const { tool, root, hiddenVariables } = plan;
  const { node, platform, version } = toolchain;
  const hide = hiddenVariables.length > 0 ? ["env", ...hiddenVariables.flatMap((name) => ["-u", name])] : [];
  const args = [...hide, tool.command, ...installArguments(tool, version, selection)];
  // Release 0.5.0 stored such installations without their packages. This key keeps them from being restored.
  const layout = plan.usesGlobalVirtualStore && { virtualStore: "project" };
  const settings = { node, platform, version, args, root, isFunction, ...layout };
  const request = {
    description: plan.description,
    inputs: ["node", format, settings, staged === plan.files ? plan.filesKey : sha256(JSON.stringify(staged))],
    tool,
  };

  notePackageFiles(context, copiedPaths(staged));
  return obtainWith(context, request, async ({ directory, scratch }, run) => {
    await stageFiles(files, context.source, staged, `${directory}/project`);
    await writeFiles(files, toolSettings(plan, context.variables.env, scratch), scratch);
    if (tool.kind === "berry") {
      // The hash of a `file:` package in yarn.lock covers the modes of its files, as Git checks them out.
      await run({ args: ["chmod", "-R", "a+rX", "project"] });
      await run(await yarnProxyCommand(files, scratch));
    }

    const isYarn1 = tool.lock === "yarn.lock" && tool.kind !== "berry";
    const command = {
      args: isYarn1 ? await throughMirror(files, scratch, args) : args,
      workingDir: inFolder(`${directory}/project`, root),
      pathPrefix: toolchain.path.join(":"),
      readOnlyPaths: toolchain.readOnlyPaths,
      env: {
        ...toolVariables(tool, scratch, isFunction),
        ...(tool.kind === "berry" && {
          // With CI=true, Yarn would not create a missing lock file.
          YARN_ENABLE_IMMUTABLE_INSTALLS: "false",
          // Otherwise, the output of a failed script is in a file that nobody can read.
          YARN_ENABLE_INLINE_BUILDS: "true",
        }),
      },
    };
    // An install script can read any file of the project. It gets a second try, because it can also fail by chance.
    const mayLackFiles = (error: unknown) =>
      error instanceof DependencyScriptError && staged.copied.length < plan.allFiles.copied.length;
    async function tryAgain(error: unknown): Promise<void> {
      if (mayLackFiles(error)) return run(command);
      if (!isYarn1 || !(error instanceof UnknownPackageError)) throw error;

      // The registry may be a private one, and not a mirror of the public packages in the lock file.
      await run({ ...command, args }).catch((next: unknown) => {
        throw next instanceof DependencyScriptError || !(next instanceof InstallFailedError) ? next : error;
      });
    }

    try {
      await run(command).catch(tryAgain);
    } catch (error) {
      if (!mayLackFiles(error)) throw error;

      await files.remove(`${directory}/project`);
      return files.writeFile(`${directory}/${needsSourceMarker}`, new Uint8Array());
    }

    const paths = [...staged.copied.map(([path]) => path), ...Object.keys(staged.written)];
    await run(
      await helperCommand(files, scratch, "collect", { installation: directory, home: scratch, staged: paths }),
    );
  });
}
