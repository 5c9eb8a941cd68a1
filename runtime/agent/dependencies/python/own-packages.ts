/** Builds the project's own packages, once for each source, into an environment that has nothing else. */
import { posix } from "node:path";
import { obtain } from "../obtain.ts";
import { writeFiles } from "../source.ts";
import { obtainBuildRequirements } from "./build-requirements.ts";
import { identityOf } from "./interpreter.ts";
import { type OwnDetails, unknownVersion } from "./own-plan.ts";
import { distInfoOf, metadataOf, sitePackagesOf } from "./packages.ts";
import { generatedFiles, type LocalProject } from "./plan-types.ts";
import {
  type PythonContext,
  PythonInstaller,
  pipInstallOptions,
  StepFailedError,
  type StepOptions,
  type ToolCommand,
} from "./python-installer.ts";
import { localPackagesFile, readSealed, type Sealed } from "./summary.ts";

interface OwnContext extends PythonContext {
  readonly details: OwnDetails;
  /** Undefined if pip installed the third-party packages. */
  readonly tool: ToolCommand | undefined;
}

const subject = "the project's own packages";

/** Returns undefined if the project has no such packages. */
export async function obtainOwnPackages(context: OwnContext): Promise<Sealed | undefined> {
  const { deps, interpreter, plan, source, tool } = context;
  if (plan.own.locals.length === 0 && plan.own.root === undefined) return undefined;

  const installation = await obtain(context, {
    description: subject,
    isQuiet: true,
    inputs: ["python project", identityOf(interpreter), source.digest, plan.own, plan.pipOptions, tool !== undefined],
    fill: (installer) => fill(context, new PythonInstaller(context, installer)),
  });
  return readSealed(deps.files, installation);
}

async function fill(context: OwnContext, python: PythonInstaller): Promise<void> {
  const { plan, details, variables, tool } = context;
  const { root } = plan.own;
  const notes = details.versionVariables
    .filter((name) => !Object.keys(variables.env).some((given) => given.startsWith(name)))
    .map(
      (name) =>
        `Warning: the project takes its version from Git, but a source has no Git data, so the version is ${unknownVersion}. To choose it, set ${name} in install.env.`,
    );
  for (const note of notes) await context.note(note);

  try {
    await build(context, python, root);
  } catch (error) {
    // The next try can succeed after these failures, and must not find this result.
    const isTemporary = error instanceof StepFailedError && ["network", "disk"].includes(error.kind);
    if (!(error instanceof StepFailedError) || isTemporary || root === undefined) throw error;

    await build(context, python, undefined);
    await addUnbuiltProject(context, python);
    notes.push(
      `Warning: the project is imported from its directory without a build. The reason: ${error.message.split("\n", 1)[0]}`,
    );
  }

  if (root !== undefined) await addProjectPath(context, python, root);
  await python.seal({ usesTool: tool !== undefined, notes });
}

/** Starts from an empty environment and an unmodified source. */
async function build(context: OwnContext, python: PythonInstaller, root: LocalProject | undefined): Promise<void> {
  const { deps, source, plan, details, tool } = context;
  const { own } = plan;
  await deps.files.remove(python.environment);
  await deps.files.remove(python.project);
  await deps.files.makeDirectory(python.project);
  await source.unpack(python.project);
  await deps.files.writeFile(`${python.directory}/${localPackagesFile}`, Buffer.from("[]"));

  const env = Object.fromEntries(details.versionVariables.map((name) => [name, unknownVersion]));
  const options = { subject, tool, env };
  // Poetry installs its own project without a build backend.
  const byPoetry = tool !== undefined && own.byTool?.step.tool === "poetry" ? own.byTool.step : undefined;
  const projects = [...own.locals, ...(root !== undefined && byPoetry === undefined ? [root] : [])];

  if (projects.length === 0) await python.createEnvironment(subject);
  else await buildProjects(context, python, projects, options);

  if (root !== undefined && byPoetry !== undefined) await python.step(byPoetry, options);
}

async function buildProjects(
  context: OwnContext,
  python: PythonInstaller,
  projects: readonly LocalProject[],
  options: StepOptions & { readonly env: Readonly<Record<string, string>> },
): Promise<void> {
  const { deps, plan, details, tool, interpreter } = context;
  const { byTool, root, needsUvCache, indexFiles } = plan.own;
  const hasRoot = root !== undefined && projects.includes(root);
  const byUv =
    tool !== undefined && byTool?.step.tool === "uv"
      ? ((hasRoot ? undefined : byTool.withoutRoot) ?? byTool.step)
      : undefined;

  const builds = details.builds.filter((one) => projects.some(({ path }) => path === one.path));
  const uv = byUv && needsUvCache ? tool : undefined;
  const downloads = await obtainBuildRequirements(context, { builds, uv, env: options.env });

  async function install(args: readonly string[], more: Partial<StepOptions>): Promise<void> {
    if (byUv !== undefined) return python.step({ ...byUv, args: [...byUv.args, ...args] }, { ...options, ...more });

    const request = {
      source: python.project,
      projects,
      options: [
        "--quiet",
        ...pipInstallOptions,
        ...args,
        ...(interpreter.satisfies ? [] : ["--ignore-requires-python"]),
      ],
      // A lock file already lists what the packages require.
      report: plan.tool === undefined ? `${python.directory}/${localPackagesFile}` : null,
    };
    await python.program("install_local.py", request, { ...options, ...more });
  }

  const cache = `${python.scratch}/build-cache`;
  const hasCache = uv !== undefined && (await deps.files.stat(`${downloads}/cache`)) !== undefined;
  const offline = uv ? ["--offline", `--cache-dir=${cache}`] : ["--no-index", `--find-links=${downloads}/wheels`];
  try {
    await install(offline, { readOnlyPaths: [downloads], copies: hasCache ? [[`${downloads}/cache`, cache]] : [] });
  } catch (error) {
    if (!(error instanceof StepFailedError && error.kind === "missing")) throw error;

    await context.note("The build needs further packages, so it runs again with the package index.");
    if (byUv === undefined) await writeFiles(deps.files, indexFiles.written, python.project);
    await install(byUv ? [] : [...plan.pipOptions, "-r", generatedFiles.options], {});
  }
}

/** A script in a subfolder can import the modules at the top of the project, even if the build does not list them. */
async function addProjectPath(context: OwnContext, python: PythonInstaller, { path }: LocalProject): Promise<void> {
  const text = ["src", "."].map((folder) => `${posix.join(python.project, path, folder)}\n`).join("");
  await writeFiles(context.deps.files, { "zz-kruntimes-project.pth": text }, await sitePackagesOf(context, python));
}

/** Many scripts only look like packages. Their commands still work, and they can look up their own version. */
async function addUnbuiltProject(context: OwnContext, python: PythonInstaller): Promise<void> {
  const { files } = context.deps;
  const { name, version, commands } = context.details.unbuilt;
  if (name !== undefined) {
    const metadata = {
      [`${distInfoOf({ name, version })}/METADATA`]: metadataOf({ name, version, requires: [], provides: [] }),
    };
    await writeFiles(files, metadata, await sitePackagesOf(context, python));
  }

  for (const [command, target] of commands) {
    const [module, callable] = target.split(":");
    const script = `#!${python.environment}/bin/python\nraise SystemExit(__import__("${module}", fromlist=["_"]).${callable}())\n`;
    await files.remove(`${python.environment}/bin/${command}`);
    await files.writeFile(`${python.environment}/bin/${command}`, Buffer.from(script), 0o755);
  }
}
