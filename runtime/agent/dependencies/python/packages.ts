/** Installs the third-party packages of a project. The installer sees only the files that the key covers. */
import { posix } from "node:path";
import { InstallFailedError } from "../errors.ts";
import { obtain } from "../obtain.ts";
import { stageFiles, writeFiles } from "../source.ts";
import type { Cause } from "./failures.ts";
import { identityOf } from "./interpreter.ts";
import type { Recipe, Tool } from "./plan-types.ts";
import { firstLineOf, type PythonContext, PythonInstaller, StepFailedError } from "./python-installer.ts";
import { packageName } from "./requirements.ts";
import { type LocalPackage, readSealed, type Sealed } from "./summary.ts";
import { obtainTool } from "./tool.ts";
import { keyOfFiles } from "./visible-files.ts";

/** @param locals the project's own packages, if pip must find out what they require */
export async function obtainPackages(context: PythonContext, locals: readonly LocalPackage[]): Promise<Sealed> {
  const { deps, interpreter, plan } = context;
  const { directory, steps, tool, fallback, expected } = plan;
  const recipe = { directory, files: keyOfFiles(plan.files), steps, tool, fallback, expected };

  const installation = await obtain(context, {
    description: `the dependencies in ${plan.from}`,
    inputs: ["python packages", identityOf(interpreter), recipe, locals.map(({ version: _, ...local }) => local)],
    fill: (installer) => fill(context, new PythonInstaller(context, installer), locals),
  });
  return readSealed(deps.files, installation);
}

async function fill(context: PythonContext, python: PythonInstaller, locals: readonly LocalPackage[]): Promise<void> {
  const { interpreter, plan } = context;

  const subject = `the dependencies in ${plan.from}`;
  const { usesTool, obstacle, stubs } = await installPackages(context, python, { subject, locals });

  const { pip, imagePackages, imageScripts, isLocal } = interpreter;
  // Up to Python 3.11, `python -m venv` also installs setuptools.
  const bundled = ["pip", ...(usesTool ? [] : ["setuptools", "pkg_resources", "_distutils_hack"])];
  await python.complete("add_image.py", {
    pip: pip ?? null,
    imagePackages,
    imageScripts: imageScripts ?? null,
    isLocal,
    bundled,
  });

  if (usesTool) await checkPdmLock(context, python);

  const notes: string[] = [];
  if (obstacle !== undefined)
    notes.push(
      `Warning: ${obstacle}. pip installed the locked versions as constraints instead, and can have chosen other packages.`,
    );

  await python.seal({ usesTool, notes }, stubs);
  await checkExpected(context, python.directory);
}

interface PackagesRequest {
  /** For messages. */
  readonly subject: string;
  readonly locals: readonly LocalPackage[];
  /** Prepares the empty virtual environment. */
  readonly seed?: () => Promise<unknown>;
}

/** Installs the packages of the plan with the project's tool, or else with pip. */
export async function installPackages(context: PythonContext, python: PythonInstaller, request: PackagesRequest) {
  const { plan } = context;
  const obstacle = plan.tool && (await tryTool(context, python, plan.tool, request));
  const usesTool = plan.tool !== undefined && obstacle === undefined;
  const stubs = usesTool ? [] : await installWithPip(context, python, (obstacle && plan.fallback) || plan, request);
  return { usesTool, obstacle, stubs };
}

/** `pdm sync` installs an outdated lock file as it is. */
async function checkPdmLock(context: PythonContext, python: PythonInstaller): Promise<void> {
  const { tool } = context.plan;
  if (tool?.name !== "pdm") return;

  const command = await obtainTool(context, tool);
  try {
    await python.step({ tool: "pdm", args: ["lock", "--check", "--quiet"] }, { subject: "pdm.lock", tool: command });
  } catch (error) {
    if (!(error instanceof StepFailedError)) throw error;
    throw new InstallFailedError(
      "pyproject.toml has changed since pdm.lock was written; lock the project again with pdm",
    );
  }
}

/** @returns why pip must take over, or undefined if the tool has installed the packages */
async function tryTool(
  context: PythonContext,
  python: PythonInstaller,
  tool: Tool,
  { subject, seed }: PackagesRequest,
): Promise<string | undefined> {
  const { deps, source, plan, note } = context;

  let tolerated: readonly Cause[] = ["missing", "python", "conflict", "credentials", "network"];
  try {
    const command = await obtainTool(context, tool);
    tolerated = ["lock", "python"];
    await stageFiles(deps.files, source, plan.files, python.project);
    if (plan.steps.length === 0 || seed !== undefined) await python.createEnvironment(subject);

    await seed?.();

    for (const step of plan.steps) {
      await python.step(step, { subject, tool: command }).catch((error: unknown) => {
        if (!(step.isOptional && error instanceof StepFailedError)) throw error;
        return note(
          `pip could not install the public packages from its index, so ${tool.name} downloads them from PyPI.`,
        );
      });
    }

    return undefined;
  } catch (error) {
    if (!(error instanceof StepFailedError && tolerated.includes(error.kind) && plan.fallback)) throw error;

    await deps.files.remove(python.project);
    await deps.files.remove(python.environment);
    const advice = tolerated.includes("lock") ? "" : `. To try ${tool.name} again, refresh the Runtime's installations`;
    return firstLineOf(error) + advice;
  }
}

/**
 * pip would take a package from the index if another package requires it by name. It therefore finds the metadata of
 * the project's own packages in the environment, and installs what they require.
 *
 * @returns the directories of that metadata
 */
async function installWithPip(
  context: PythonContext,
  python: PythonInstaller,
  { files, steps }: Recipe,
  { subject, locals, seed }: PackagesRequest,
): Promise<string[]> {
  const { deps, source } = context;
  await stageFiles(deps.files, source, files, python.project);
  await python.createEnvironment(subject);
  await seed?.();

  const stubs = new Map(locals.map((local) => [distInfoOf(local), metadataOf(local)]));
  const texts = Object.fromEntries([...stubs].map(([name, text]) => [`${name}/METADATA`, text]));
  if (stubs.size > 0) await writeFiles(deps.files, texts, await findSitePackages(context, python));

  const named = locals.map(({ name, version, extras }) => `${name}[${extras.join(",")}]===${version}`);
  const isEmpty = files.copied.length + named.length === 0 && Object.values(files.written).every((text) => text === "");
  for (const { tool, args } of isEmpty ? [] : steps)
    await python.orWithImagePackages({ subject }, (more, options) =>
      python.step({ tool, args: [...args, ...more, ...named] }, options),
    );

  return [...stubs.keys()];
}

export const distInfoOf = ({ name, version }: Pick<LocalPackage, "name" | "version">): string =>
  `${packageName(name).replaceAll("-", "_")}-${version}.dist-info`;

export const metadataOf = ({ name, version, requires, provides }: Omit<LocalPackage, "extras">): string =>
  [
    "Metadata-Version: 2.1",
    `Name: ${name}`,
    `Version: ${version}`,
    ...provides.map((extra) => `Provides-Extra: ${extra}`),
    ...requires.map((line) => `Requires-Dist: ${line}`),
    "",
  ].join("\n");

export async function findSitePackages({ deps }: PythonContext, { environment }: PythonInstaller): Promise<string> {
  const [version] = await deps.files.list(`${environment}/lib`, 100);
  return posix.join(environment, "lib", version?.name ?? "", "site-packages");
}

async function checkExpected({ deps, plan }: PythonContext, directory: string): Promise<void> {
  const { versions } = await readSealed(deps.files, directory);
  const installed = new Set(versions.map(packageName));
  const missing = plan.expected?.find((name) => !installed.has(name));
  if (missing === undefined) return;

  throw new InstallFailedError(
    `the requirements file lists ${missing.slice(0, 100)}, but ${plan.from} does not install it; select its group or extra in install.groups or install.extras`,
  );
}
