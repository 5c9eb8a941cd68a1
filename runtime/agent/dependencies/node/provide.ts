/** Gives a job or a function the packages of its Node.js project. */

import { readShared, replaceShared } from "../../sharing/shared-files.ts";
import type { InstallContext, Provided } from "../context.ts";
import { obtain } from "../obtain.ts";
import { notePackageFiles, recordingTexts } from "../package-files.ts";
import { type NodeProject, obtainPackages } from "./installation.ts";
import { inFolder } from "./packages.ts";
import { type NodePlan, planNode, warningsOf } from "./plan.ts";
import { jobVariables, Setup } from "./setup.ts";
import { toolchainFor } from "./toolchain.ts";

export async function provideNode(context: InstallContext): Promise<Provided | undefined> {
  const { pools, source, install, isFunction, directory } = context;
  const settings = (install.env ?? []).filter(({ name }) => /^(p?npm_config|yarn|bun|node)_/i.test(name));
  const options = { file: install.file, isFunction, settings: settings.flatMap(({ value }) => value ?? []) };
  const { plan, texts } = await pools.packages.remember(
    `node-plan ${source.digest} ${JSON.stringify(options)}`,
    async () => {
      const texts: string[] = [];
      return { plan: planNode(recordingTexts(await source.read(), texts), options), texts };
    },
  );
  if (plan === undefined) return undefined;

  notePackageFiles(context, texts);
  const toolchain = await toolchainFor(context, plan);
  const project = { context, plan: toolchain.ignoresScripts ? { ...plan, scripts: [] } : plan, toolchain };
  const copy = isFunction ? await provideToFunction(project) : await provideToJob(project);

  const folders = [...new Set([plan.folder, plan.root])];
  return {
    path: [...folders.map((folder) => `${inFolder(directory, folder)}/node_modules/.bin`), ...toolchain.path],
    readOnlyPaths: toolchain.readOnlyPaths,
    writablePaths: copy === undefined ? [] : [copy],
    env: jobVariables(project),
    missingCommandAdvice: isFunction ? undefined : () => missingCommandAdvice(plan),
  };
}

function missingCommandAdvice({ tool, folder, root }: NodePlan): string | undefined {
  if (tool.kind === "berry") return "with Plug'n'Play, start the command of a package with \"yarn run\"";
  if (folder === root) return undefined;
  return `PATH has the commands of the packages in ${inFolder(folder, "package.json")}; start the command of another workspace package with ${tool.command}`;
}

/** A job with its own copy needs no installation, even on another Pod. */
async function provideToJob(project: NodeProject): Promise<undefined> {
  const { attempt, source } = project.context;
  const { workspace, attemptDirectory } = attempt.layout;
  // Without a workspace, every attempt starts with no files.
  await setUpOnce(project, workspace?.reserved ?? attemptDirectory, source.digest, () => new Setup(project).forJob());
}

/**
 * The replicas of one source share a copy on each Pod, so the project's scripts run only once there. Packages can write
 * to the copy, and find the project next to their node_modules. Returns its directory.
 */
async function provideToFunction(project: NodeProject): Promise<string> {
  const { context } = project;
  const { deps, directory, attempt, source } = context;
  const installation = await obtainPackages(project, "production");

  // A script can ask Git for the commit.
  const head = await readShared(deps.files, `${directory}/.git/HEAD`);
  const commit = head instanceof Uint8Array ? Buffer.from(head).toString() : undefined;
  const copy = await obtain(context, {
    description: "the function's packages",
    inputs: ["node function", installation, source.digest, commit],
    staysOnPod: true,
    fill: (installer) => new Setup(project, installer.directory).forFunction(installation, commit !== undefined),
  });

  await setUpOnce(project, attempt.layout.attemptDirectory, copy, () => new Setup(project, copy).link(installation));
  return copy;
}

/**
 * @param records the directory for the marker, which is saved and removed together with the project's files
 * @param origin identifies the packages
 */
async function setUpOnce(
  project: NodeProject,
  records: string,
  origin: string,
  setUp: () => Promise<void>,
): Promise<void> {
  const { context, plan, toolchain } = project;
  const { deps, note, signal } = context;
  const { node, platform, version } = toolchain;
  const marker = `${records}/node-packages`;
  // Native addons keep working after a move, unless the major version of Node.js or the platform has changed.
  const state = Buffer.from(JSON.stringify([origin, plan.root, node.split(".")[0], platform]));

  async function setUpIfNeeded(): Promise<void> {
    const found = await readShared(deps.files, marker);
    if (found instanceof Uint8Array && state.equals(found)) return;

    if (found !== undefined) await note("Replacing node_modules, because the source or the Runtime's Node.js changed.");

    for (const warning of warningsOf(plan, node)) await note(`Warning: ${warning}.`);
    await setUp();
    await replaceShared(deps.files, marker, state);
    await note(`Using ${plan.description}, with Node.js ${node} and ${plan.tool.command} ${version}.`);
  }

  // Several Runs can start in one workspace at the same time.
  await context.pools.installations.exclusively(marker, signal, setUpIfNeeded);
}
