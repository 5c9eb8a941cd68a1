/** Installs the packages of a project from an unmodified copy of its files. */
import { unpackDirectory } from "#runtime/artifacts/initial-files.ts";
import { programEnvironment } from "#runtime/references/environment.ts";
import { parseDuration } from "#util/duration.ts";
import type { InstallPlan } from "../dependencies/files.ts";
import { defaultInstallMs, InstallTimeoutError, runInstaller } from "../dependencies/installer.ts";
import { planInstall } from "../dependencies/plan.ts";
import { IsolatedCommands, scratchOf } from "./commands.ts";
import { fetchProject, fromStore, type PackageContext } from "./context.ts";
import { readTemplate } from "./environment.ts";
import { finishInstallation } from "./programs.ts";
import { ownPackage } from "./summary.ts";

/** A project without dependencies still gets a virtual environment. */
const emptyPlan: InstallPlan = {
  from: "the source",
  name: "python3",
  tool: ["python3"],
  args: ["-c", "print('The project lists no dependencies.')"],
  write: {},
  withoutTool: "the Runtime's image does not have python3",
};

/** Installs the packages, or waits for the Run that is installing them. */
export async function installShared(context: PackageContext, key: string): Promise<void> {
  const { pools, base, lookup, note, signal } = context;
  const { timeouts } = pools.packages;
  const timeoutMs = parseDuration(context.install.timeout) ?? defaultInstallMs;
  const variables = await programEnvironment(context.install, lookup);
  const commands = new IsolatedCommands(context, { base, note, variables, name: `install-${key}` });
  const earlier = timeouts.get(key);

  async function prepare(): Promise<void> {
    // Otherwise, each waiting Run would spend the whole timeout in turn.
    const latest = timeouts.get(key);
    if (latest !== undefined && latest !== earlier && latest.timeoutMs >= timeoutMs) throw latest.error;
    await commands.endLeftovers();
  }

  async function install(): Promise<void> {
    try {
      await fill(context, pools.installations.directoryOf(key), commands, timeoutMs);
    } catch (error) {
      if (error instanceof InstallTimeoutError) timeouts.set(key, { timeoutMs, error });
      throw error;
    }
  }

  const existed = await pools.installations.installOnce(key, { prepare, install }, signal);
  if (existed) await note("Waited for another Run on this Pod to install the same dependencies.");
}

async function fill(
  context: PackageContext,
  installation: string,
  commands: IsolatedCommands,
  timeoutMs: number,
): Promise<void> {
  const { deps, pools, artifact, signal } = context;
  const { clock, files } = deps;
  const project = await fetchProject(context);
  const plan = planInstall("python", Object.fromEntries(project.texts), installation) ?? emptyPlan;
  const directory = `${installation}/project`;
  await fromStore(context, async (store) => {
    await files.remove(directory);
    await files.makeDirectory(directory);
    const options = { limits: deps.artifactLimits.tree, signal, reserve: pools.disk.reserver(signal) };
    await unpackDirectory(files, store, artifact, directory, options);
  });
  await files.makeDirectory(scratchOf(installation));
  const finish = finishInstallation(installation, ownPackage(project));
  await runInstaller(withoutCompiling(plan), installation, {
    clock,
    files,
    commands,
    directory,
    timeoutMs,
    timeoutField: "install.timeout",
    finish,
    signal,
  });
  await readTemplate(files, installation);
  // Other projects with the same dependencies can read the installation.
  await files.remove(directory);
  await files.remove(scratchOf(installation));
}

/** Only pip compiles by default. {@link finishInstallation} compiles for every installer, and skips test suites. */
function withoutCompiling(plan: InstallPlan): InstallPlan {
  return plan.name === "pip" ? { ...plan, args: [...plan.args, "--no-compile"] } : plan;
}
