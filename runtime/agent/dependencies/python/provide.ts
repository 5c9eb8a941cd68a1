/** Gives a program a virtual environment with the third-party packages and the project's own packages. */

import { posix } from "node:path";
import { sha256 } from "#util/hash.ts";
import { stableJson } from "#util/json.ts";
import type { InstallContext, Provided } from "../context.ts";
import { InstallFailedError } from "../errors.ts";
import { copiedPaths, notePackageFiles, recordingTexts } from "../package-files.ts";
import type { Project } from "../project.ts";
import { scmVariable } from "./build-system.ts";
import { type Layers, obtainDefaultGroups } from "./default-groups.ts";
import { ensureEnvironment, environmentOf } from "./environment.ts";
import { chooseInterpreter } from "./interpreter.ts";
import { managerOf } from "./managers.ts";
import { optionally } from "./optional.ts";
import { obtainOwnPackages } from "./own-packages.ts";
import { type OwnDetails, ownDetails, pretendedVersion } from "./own-plan.ts";
import { obtainPackages } from "./packages.ts";
import { planEmpty, planPython } from "./plan.ts";
import { pyprojectIn, wantedPython } from "./pyproject.ts";
import type { PythonContext, ToolCommand } from "./python-installer.ts";
import { packageName } from "./requirements.ts";
import { readLocalPackages, type Sealed } from "./summary.ts";
import { adviceOnFile, type Location, locate } from "./target.ts";
import { obtainTool, obtainUvWrapper } from "./tool.ts";

interface Prepared extends Pick<PythonContext, "interpreter" | "plan"> {
  readonly details: OwnDetails;
  readonly groupDetails: OwnDetails | undefined;
  /** The files that the planner has read, and those that the installers see. */
  readonly inputFiles: readonly string[];
}

interface Base {
  readonly packages: Sealed;
  readonly own: Sealed | undefined;
  /** Set if the tool installed the packages. */
  readonly tool: ToolCommand | undefined;
}

/** The commands that steps get in addition to those of the packages. */
interface Commands {
  readonly tool: ToolCommand | undefined;
  readonly uv: { readonly path: string; readonly wrapper: string } | undefined;
  readonly notes: readonly string[];
}

export async function providePython(request: InstallContext): Promise<Provided | undefined> {
  const { pools, base, source, install, isFunction, variables } = request;
  const key = sha256(stableJson([base.bootId, source.digest, install, isFunction, variables.env]));
  const prepared = await pools.packages.remember(`python plan ${key}`, () => prepare(request));
  if (prepared === undefined) return undefined;

  notePackageFiles(request, prepared.inputFiles);
  const context = { ...request, ...prepared };
  const { packages, own, tool } = await obtainBase(context);
  const commands = await obtainCommands(context, tool);
  const groups = await obtainDefaultGroups({ ...context, tool }, { packages, own });

  const installations = [packages, ...groups.installations, ...(own ? [own] : [])];
  const { hasOtherPackages, copiedBytes } = await ensureEnvironment(context, installations);
  if (hasOtherPackages) await describe(context, installations, [...commands.notes, ...groups.notes]);

  const provided = providedBy(context, { packages, installations, commands, groups });
  return { ...provided, env: { ...(await buildVersionVariables(context)), ...provided.env }, exemptBytes: copiedBytes };
}

async function prepare(context: InstallContext): Promise<Prepared | undefined> {
  const { source, install, isFunction, variables } = context;
  const texts: string[] = [];
  const project = recordingTexts(await source.read(), texts);
  const location = locate(project, install);
  if (location === undefined && isFunction) return undefined;
  if (location === undefined && [...(install.groups ?? []), ...(install.extras ?? [])].length > 0) {
    const problem = "install selects groups or extras, but the source has no pyproject.toml in its top directory";
    throw new InstallFailedError(`${problem}; ${adviceOnFile(project)}`);
  }

  const wanted = wantedPython(
    project,
    location?.directory ?? ".",
    usesPipenv(project, location),
    variables.env.UV_PYTHON,
  );
  const interpreter = await chooseInterpreter(context, wanted);
  const request = { project, install, isFunction, container: interpreter };
  const plan = location === undefined ? planEmpty(request) : planPython(request, location);
  const withGroups = plan.defaultGroups && "plan" in plan.defaultGroups ? plan.defaultGroups.plan : undefined;

  return {
    interpreter,
    plan,
    details: ownDetails(project, plan.directory, plan.own),
    groupDetails: withGroups && ownDetails(project, withGroups.directory, withGroups.own),
    // This comes last, because the details read further files.
    inputFiles: [
      ...texts,
      ...[plan, withGroups]
        .flatMap((each) => [each?.files, each?.fallback?.files, each?.own.indexFiles])
        .flatMap(copiedPaths),
    ],
  };
}

function usesPipenv(project: Project, location: Location | undefined): boolean {
  if (location === undefined || location.requirements !== undefined) return false;

  const { directory } = location;
  return managerOf({ project, directory, pyproject: pyprojectIn(project, directory), groups: [] }).name === "pipenv";
}

async function obtainBase(context: PythonContext & Prepared): Promise<Base> {
  const { deps, plan } = context;

  // Without a lock file, only a build shows what the project's own packages require.
  if (plan.tool === undefined) {
    const own = await obtainOwnPackages({ ...context, tool: undefined });
    const locals = own === undefined ? [] : await readLocalPackages(deps.files, own.directory);
    return { packages: await obtainPackages(context, locals), own, tool: undefined };
  }

  const packages = await obtainPackages(context, []);
  const tool = packages.usesTool ? await obtainTool(context, plan.tool) : undefined;
  return { packages, own: await obtainOwnPackages({ ...context, tool }), tool };
}

/** @param installer the tool that installed the packages */
async function obtainCommands(context: PythonContext, installer: ToolCommand | undefined): Promise<Commands> {
  const { plan, interpreter } = context;
  const { runner } = plan;
  const { value: tool, failure } =
    installer === undefined && runner !== undefined
      ? await optionally(context, runner.name, () => obtainTool(context, runner))
      : { value: installer };

  const isUv = (installer === undefined ? runner : plan.tool)?.name === "uv";
  const path = (isUv ? tool?.path : undefined) ?? interpreter.tools.uv;
  const uv = path === undefined ? undefined : { path, wrapper: await obtainUvWrapper(context) };
  const notes = failure === undefined ? [] : [`Warning: steps cannot use ${runner?.name}. The reason: ${failure}`];
  return { tool, uv, notes };
}

async function describe(
  { note, plan, interpreter }: PythonContext,
  installations: readonly Sealed[],
  furtherNotes: readonly string[],
): Promise<void> {
  const versions = [...new Set(installations.flatMap((one) => one.versions))].sort((a, b) =>
    a.toLowerCase().localeCompare(b.toLowerCase()),
  );
  await note(`Python packages: ${versions.join(", ") || "none"} (Python ${interpreter.version})`);

  const warnings = [...plan.notes, ...installations.flatMap(({ notes }) => notes), ...furtherNotes];
  for (const warning of new Set(warnings)) await note(warning);
}

/** Returns the versions that the build got in place of Git data, as `NAME=VALUE` words. */
function versionAssignments({ details, install }: PythonContext & Prepared): string {
  return details.versionVariables.map((name) => `${name}=${pretendedVersion(install, name)}`).join(" ");
}

/** The variables of these backends affect only projects that use them. They would override a repository, though. */
async function buildVersionVariables({ deps, details, install, directory }: PythonContext & Prepared) {
  const names = details.versionVariables.filter((name) => name !== scmVariable);
  if (names.length === 0 || (await deps.files.stat(`${directory}/.git`)) !== undefined) return {};

  return Object.fromEntries(names.map((name) => [name, pretendedVersion(install, name)]));
}

interface Installed {
  readonly packages: Sealed;
  readonly installations: readonly Sealed[];
  readonly commands: Commands;
  readonly groups: Layers;
}

function providedBy(context: PythonContext & Prepared, installed: Installed): Provided {
  const { plan, directory } = context;
  const {
    packages,
    installations,
    commands: { tool, uv },
    groups,
  } = installed;
  const environment = environmentOf(context);

  // A default group can bring another uv, for example with tox-uv, which would not use the job's environment.
  const groupsHaveUv = groups.installations.some(({ versions }) => versions.map(packageName).includes("uv"));
  const first = [`${environment}/bin`, ...(uv === undefined ? [] : [uv.wrapper])];
  const readOnlyPaths = [...installations.map((one) => one.directory), tool?.installation, uv?.wrapper];

  return {
    path: [
      ...(groupsHaveUv ? first.toReversed() : first),
      ...(tool?.installation === undefined ? [] : [posix.dirname(tool.path)]),
      `${packages.directory}/commands`,
    ],
    readOnlyPaths: readOnlyPaths.filter((path) => path !== undefined),
    env: { VIRTUAL_ENV: environment },
    platformEnv: {
      KRUNTIME_PYTHON: `${environment}/bin/python`,
      ...(uv !== undefined && {
        KRUNTIME_UV: uv.path,
        KRUNTIME_PYTHON_VERSIONS: versionAssignments(context),
        KRUNTIME_PYTHON_PROJECT: posix.join(directory, plan.directory),
      }),
    },
    missingCommandAdvice: groups.isInstalled ? plan.leftOutOfDefaults : plan.leftOut,
  };
}
