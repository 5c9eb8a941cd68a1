/** Gives a job or a function the packages of its Node.js project. */
import { Semaphore } from "../../semaphore.ts";
import { readShared, replaceShared } from "../../sharing/shared-files.ts";
import type { InstallContext, Provided } from "../context.ts";
import { type NodeProject, obtainPackages } from "./installation.ts";
import { inFolder } from "./packages.ts";
import { type NodePlan, planNode, warningsOf } from "./plan.ts";
import { jobVariables, Setup } from "./setup.ts";
import { toolchainFor } from "./toolchain.ts";

export async function provideNode(context: InstallContext): Promise<Provided | undefined> {
  const { pools, source, install, isFunction, directory } = context;
  const options = { file: install.file, isFunction };
  const plan = await pools.packages.remember(`node-plan ${source.digest} ${JSON.stringify(options)}`, async () =>
    planNode(await source.read(), options),
  );
  if (plan === undefined) return undefined;

  const toolchain = await toolchainFor(context, plan);
  const project = { context, plan: toolchain.ignoresScripts ? { ...plan, scripts: [] } : plan, toolchain };
  const shared = isFunction ? await provideToFunction(project) : await provideToJob(project);

  const folders = [...new Set([plan.folder, plan.root])];
  return {
    path: [...folders.map((folder) => `${inFolder(directory, folder)}/node_modules/.bin`), ...toolchain.path],
    readOnlyPaths: [...toolchain.readOnlyPaths, ...shared],
    env: jobVariables(project),
    missingCommandAdvice: isFunction ? undefined : missingCommandAdvice(plan),
  };
}

const missingCommandAdvice = ({ tool, folder }: NodePlan): string =>
  tool.kind === "berry"
    ? "with Plug'n'Play, start the command of a package with \"yarn run\""
    : `PATH has the commands of the packages in ${inFolder(folder, "package.json")}; start the command of another workspace package with ${tool.command}`;

/** A job with its own copy needs no installation, even on another Pod. Returns the installations that it reads. */
async function provideToJob(project: NodeProject): Promise<string[]> {
  const { attempt, source } = project.context;
  const { workspace, attemptDirectory } = attempt.layout;
  // Without a workspace, every attempt starts with no files.
  await setUpOnce(project, workspace?.reserved ?? attemptDirectory, source.digest, () => new Setup(project).forJob());
  return [];
}

async function provideToFunction(project: NodeProject): Promise<string[]> {
  const { context, plan } = project;
  const { deps, directory, attempt } = context;
  const installation = await obtainPackages(project, "production");
  const isShared = plan.scripts.length === 0 && (await deps.files.stat(`${installation}/standalone`)) !== undefined;

  await setUpOnce(project, attempt.layout.attemptDirectory, installation, async () => {
    if (!isShared) return new Setup(project).forFunction(installation);
    // ES modules are found only through a directory named node_modules.
    await deps.files.remove(`${directory}/node_modules`);
    await deps.files.createLink(`${directory}/node_modules`, `${installation}/project/node_modules`);
  });
  return [installation];
}

/** The Runs that wait for each directory. Several Runs can start in one workspace at the same time. */
const locks = new Map<string, { readonly semaphore: Semaphore; holders: number }>();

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

  const lock = locks.get(marker) ?? { semaphore: new Semaphore(1), holders: 0 };
  locks.set(marker, lock);
  lock.holders++;
  try {
    await lock.semaphore.run(setUpIfNeeded, signal);
  } finally {
    if (--lock.holders === 0) locks.delete(marker);
  }
}
