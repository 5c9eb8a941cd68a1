/** Installs the project's own packages, once for each source, into an environment that has nothing else. */

import { posix } from "node:path";
import { readShared } from "../../sharing/shared-files.ts";
import { obtain } from "../obtain.ts";
import { noteBuildFiles, notePackageFiles, recordBuild } from "../package-files.ts";
import { writeFiles } from "../source.ts";
import { allVersionVariables, scmVariable } from "./build-system.ts";
import { identityOf } from "./interpreter.ts";
import { buildOwnPackages, type OwnContext, ownSubject } from "./own-build.ts";
import { pretendedVersion, unknownVersion } from "./own-plan.ts";
import { distInfoOf, findSitePackages, metadataOf } from "./packages.ts";
import { firstLineOf, PythonInstaller, StepFailedError } from "./python-installer.ts";
import { readSealed, type Sealed } from "./summary.ts";

/** Returns undefined if the project has no such packages. */
export async function obtainOwnPackages(context: OwnContext): Promise<Sealed | undefined> {
  const { pools, attempt, plan, source } = context;
  if (plan.own.locals.length === 0 && plan.own.root === undefined) return undefined;

  // A later download can succeed, so only this job remembers that one has failed.
  const job = `${attempt.run.spec.workspace?.name ?? attempt.id.runUid} ${source.digest}`;
  const memory = await pools.packages.remember(
    `python download ${job}`,
    async (): Promise<{ failure?: string }> => ({}),
  );
  try {
    if (memory.failure === undefined) return await obtainWith(context, "built", (python) => install(context, python));
  } catch (error) {
    if (!(error instanceof StepFailedError && isAboutDownload(error)) || !mayStayUnbuilt(context)) throw error;

    memory.failure = firstLineOf(error);
  }

  // The build that has failed left no list of its files.
  notePackageFiles(context, undefined);
  const unbuilt = await obtainWith(context, "unbuilt", (python) => installUnbuilt(context, python).then(() => []));
  return { ...unbuilt, notes: [unbuiltNote(memory.failure ?? "")] };
}

const mayStayUnbuilt = ({ plan }: OwnContext): boolean => plan.own.root !== undefined && !plan.own.mustBuild;

const isAboutDownload = ({ kind }: StepFailedError): boolean => ["network", "credentials", "missing"].includes(kind);

/** @param fill returns the lines for the log of each job */
async function obtainWith(
  context: OwnContext,
  variant: string,
  fill: (python: PythonInstaller) => Promise<string[]>,
): Promise<Sealed> {
  const { deps, interpreter, plan, source, tool } = context;
  const usesTool = tool !== undefined;

  const installation = await obtain(context, {
    description: ownSubject,
    isQuiet: true,
    inputs: ["python project", identityOf(interpreter), source.digest, plan.own, plan.pipOptions, usesTool, variant],
    async fill(installer) {
      const python = new PythonInstaller(context, installer);
      const notes = await recordBuild(context, python, () => fill(python));
      await addProjectPath(context, python);
      await addArchivalFiles(context, python);
      await python.seal({ usesTool, notes });
    },
  });
  await noteBuildFiles(context, installation);
  return readSealed(deps.files, installation);
}

async function install(
  context: OwnContext,
  python: PythonInstaller,
  variables = context.details.versionVariables,
): Promise<string[]> {
  const { root } = context.plan.own;
  try {
    await buildOwnPackages(context, python, root, variables);
    return versionNotes(context, variables);
  } catch (error) {
    if (!(error instanceof StepFailedError)) throw error;
    // A setup.py can also ask Git for the version.
    if (error.kind === "version" && variables !== allVersionVariables)
      return install(context, python, allVersionVariables);
    if (!mayStayUnbuilt(context) || isAboutDownload(error) || error.kind === "disk") throw error;

    await installUnbuilt(context, python);
    return [unbuiltNote(firstLineOf(error))];
  }
}

function versionNotes({ variables, isFunction }: OwnContext, [name]: readonly string[]): string[] {
  if (name === undefined || Object.keys(variables.env).some((given) => given.startsWith(name))) return [];

  const field = isFunction ? "the function's env" : "install.env";
  return [
    `Warning: the project takes its version from Git, but the build has no Git data, so the version is ${unknownVersion}. If your tests or other packages need the real version, set ${name} in ${field}.`,
  ];
}

const unbuiltNote = (reason: string): string =>
  `Warning: the project is imported from its directory without a build. The reason: ${reason}`;

/** A script in a subfolder can import the modules at the top of the project, even if the build does not list them. */
async function addProjectPath(context: OwnContext, python: PythonInstaller): Promise<void> {
  const { root } = context.plan.own;
  if (root === undefined) return;

  const text = ["src", "."].map((folder) => `${posix.join(python.project, root.path, folder)}\n`).join("");
  await writeFiles(context.deps.files, { "zz-kruntimes-project.pth": text }, await findSitePackages(context, python));
}

/**
 * Lets a step build the project, as `pip install -e .` and tox do. setuptools-scm reads this file of `git archive` if it
 * has nothing better. Its variable would also apply to other packages, and tox would not pass it on.
 */
async function addArchivalFiles({ deps, details, install, isFunction }: OwnContext, python: PythonInstaller) {
  const text = `node: ${"0".repeat(40)}\ndescribe-name: ${pretendedVersion(install, scmVariable)}\n`;

  for (const directory of isFunction ? [] : details.scmDirectories) {
    const path = posix.join(directory, ".git_archival.txt");
    const existing = await readShared(deps.files, `${python.project}/${path}`);
    const isFilledIn = existing instanceof Uint8Array && !Buffer.from(existing).includes("$Format");
    if (!isFilledIn) await writeFiles(deps.files, { [path]: text }, `${python.directory}/generated`);
  }
}

/** Many scripts only look like packages. Their commands still work, and they can look up their own version. */
async function installUnbuilt(context: OwnContext, python: PythonInstaller): Promise<void> {
  const { files } = context.deps;
  const { unbuilt, versionVariables } = context.details;
  const { name, version, commands } = unbuilt;
  await buildOwnPackages(context, python, undefined, versionVariables);

  if (name !== undefined) {
    const metadata = metadataOf({ name, version, requires: [], provides: [] });
    await writeFiles(
      files,
      { [`${distInfoOf({ name, version })}/METADATA`]: metadata },
      await findSitePackages(context, python),
    );
  }

  for (const [command, target] of commands) {
    const [module, callable] = target.split(":");
    const script = `#!${python.environment}/bin/python\nraise SystemExit(__import__("${module}", fromlist=["_"]).${callable}())\n`;
    await files.remove(`${python.environment}/bin/${command}`);
    await files.writeFile(`${python.environment}/bin/${command}`, Buffer.from(script), 0o755);
  }
}
