/** Builds the project's own packages, if possible without the package index. */
import { observeBuild } from "../package-files.ts";
import { writeFiles } from "../source.ts";
import { obtainBuildRequirements } from "./build-requirements.ts";
import { type OwnDetails, unknownVersion } from "./own-plan.ts";
import { generatedFiles, type LocalProject, type Step } from "./plan-types.ts";
import {
  type PythonContext,
  type PythonInstaller,
  pipInstallOptions,
  StepFailedError,
  type StepOptions,
  type ToolCommand,
} from "./python-installer.ts";
import { localPackagesFile } from "./summary.ts";

export interface OwnContext extends PythonContext {
  readonly details: OwnDetails;
  /** Undefined if pip installed the third-party packages. */
  readonly tool: ToolCommand | undefined;
}

export const ownSubject = "the project's own packages";

/**
 * Starts from an empty environment and an unmodified source.
 *
 * @param root the project itself, if it is built too
 * @param versionVariables the variables that replace a version from Git
 */
export async function buildOwnPackages(
  context: OwnContext,
  python: PythonInstaller,
  root: LocalProject | undefined,
  versionVariables: readonly string[],
): Promise<void> {
  const { deps, source, plan, tool } = context;
  await deps.files.remove(python.environment);
  await deps.files.remove(python.project);
  await deps.files.makeDirectory(python.project);
  await source.unpack(python.project);
  await observeBuild(context, python.project);
  await deps.files.writeFile(`${python.directory}/${localPackagesFile}`, Buffer.from("[]"));

  const env = Object.fromEntries(versionVariables.map((name) => [name, unknownVersion]));
  const options = { subject: ownSubject, tool, env };
  const byTool = tool && plan.own.byTool;
  const step = (root === undefined ? byTool?.withoutRoot : undefined) ?? byTool?.step;

  // Poetry installs its own project without a build backend.
  const isPoetry = step?.tool === "poetry";
  const projects = [...plan.own.locals, ...(root === undefined || isPoetry ? [] : [root])];
  if (projects.length === 0) await python.createEnvironment(ownSubject);
  else await buildProjects(context, python, { projects, uvStep: isPoetry ? undefined : step, options });

  if (root !== undefined && isPoetry) await python.step(step, options);
}

interface BuildRequest {
  readonly projects: readonly LocalProject[];
  /** Set if uv builds the projects. */
  readonly uvStep: Step | undefined;
  readonly options: StepOptions & Required<Pick<StepOptions, "env">>;
}

async function buildProjects(context: OwnContext, python: PythonInstaller, request: BuildRequest): Promise<void> {
  const { deps, plan, details, tool } = context;
  const { projects, uvStep, options } = request;
  const builds = details.builds.filter((one) => projects.some(({ path }) => path === one.path));
  const uv = uvStep && plan.own.needsUvCache ? tool : undefined;
  const downloads = await obtainBuildRequirements(context, { builds, uv, env: options.env ?? {} });

  const cache = `${python.scratch}/build-cache`;
  const hasCache = uv !== undefined && (await deps.files.stat(`${downloads}/cache`)) !== undefined;
  const offline = uv ? ["--offline", `--cache-dir=${cache}`] : ["--no-index", `--find-links=${downloads}/wheels`];
  const copies = hasCache ? [[`${downloads}/cache`, cache] as const] : [];
  try {
    await install(
      context,
      python,
      { ...request, options: { ...options, readOnlyPaths: [downloads], copies } },
      offline,
    );
  } catch (error) {
    if (!(error instanceof StepFailedError && ["missing", "conflict"].includes(error.kind))) throw error;

    await context.note("The build needs further packages, so it runs again with the package index.");
    if (uvStep === undefined) await writeFiles(deps.files, plan.own.indexFiles.written, python.project);

    await install(context, python, request, uvStep ? [] : [...plan.pipOptions, "-r", generatedFiles.options]);
  }
}

async function install(
  { plan, interpreter }: OwnContext,
  python: PythonInstaller,
  { projects, uvStep, options }: BuildRequest,
  args: readonly string[],
): Promise<void> {
  if (uvStep !== undefined) return python.step({ ...uvStep, args: [...uvStep.args, ...args] }, options);

  const flags = ["--quiet", ...pipInstallOptions, ...(interpreter.satisfies ? [] : ["--ignore-requires-python"])];
  // A lock file already lists what the packages require.
  const report = plan.tool === undefined ? `${python.directory}/${localPackagesFile}` : null;
  await python.orWithImagePackages(options, (more, withImage) =>
    python.program(
      "install_local.py",
      { source: python.project, projects, options: [...flags, ...args, ...more], report },
      withImage,
    ),
  );
}
