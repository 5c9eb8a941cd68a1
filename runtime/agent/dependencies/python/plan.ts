/** Decides which tool installs a Python project. This module is pure. */
import { posix } from "node:path";
import type { MissingAdvice } from "../../tasks/missing-name.ts";
import { at, stringsOf } from "../documents.ts";
import { InstallFailedError } from "../errors.ts";
import { textOf } from "../project.ts";
import { pipUsesOnly } from "./indexes.ts";
import { localEntries, lockedVersions } from "./lock.ts";
import { type Manager, managerOf } from "./managers.ts";
import { missingAdvice } from "./missing-advice.ts";
import { changedSinceLock, missingFromLock } from "./outdated-lock.ts";
import { checkToolKnowsIndexes, readPipConfig } from "./pip-config.ts";
import {
  needsBuildForDependencies,
  pipRecipe,
  planPyproject,
  planRequirementsFile,
  type RequirementsFile,
} from "./plan-pip.ts";
import { planRunner } from "./plan-runner.ts";
import { planWithTool } from "./plan-tool.ts";
import type { PlanRequest, PythonPlan, RunnerPlan, Target } from "./plan-types.ts";
import {
  ancestorsOf,
  declaredRequirements,
  extrasOf,
  groupsOf,
  installerSettings,
  pyprojectIn,
  readToml,
} from "./pyproject.ts";
import { isPackage, packageName, readRequirements } from "./requirements.ts";
import { checkSelection, emptyEnvironmentNotice, type Location } from "./target.ts";
import { uvPipInstall } from "./tool-commands.ts";
import { visibleFiles, wholeSourceNote } from "./visible-files.ts";

export interface Planned extends PythonPlan, RunnerPlan {
  /** What to tell the user if a command is missing, with and without the default groups. */
  readonly leftOut: MissingAdvice;
  readonly leftOutOfDefaults?: MissingAdvice;
}

/** Plans an environment without packages, for a source that has no dependency file. */
export function planEmpty({ project }: PlanRequest): Planned {
  const files = { copied: [], written: {} };
  const notice = emptyEnvironmentNotice(project);
  const own = { locals: [], root: undefined, indexFiles: files };
  return {
    from: "the source",
    directory: ".",
    files,
    steps: [],
    own,
    pipOptions: [],
    notes: [notice],
    leftOut: (_name, isModule) => (isModule ? notice : undefined),
  };
}

/** @throws InstallFailedError if a file is invalid, or if the project cannot be installed safely */
export function planPython(request: PlanRequest, { directory, requirements }: Location): Planned {
  const { project, install } = request;
  const { groups = [], extras = [] } = install;
  const file = posix.join(directory, "pyproject.toml");

  // Beside a requirements file, an invalid pyproject.toml matters only if it configures one of the tools.
  const mustBeValid = requirements === undefined || /\b(uv|poetry|pdm)\b/.test(project.texts.get(file) ?? "");
  const pyproject = mustBeValid ? readToml(project, file) : pyprojectIn(project, directory);
  const target = { ...request, directory, pyproject, groups, extras };
  checkSelection(target);

  const plan = requirements === undefined ? planProject(target) : planRequirements(target, requirements);

  // A project without these fields runs even if it does not build. Poetry also used to only warn.
  const hasNewFields = groups.length + extras.length > 0 || install.file !== undefined;
  const mustBuild = hasNewFields && at(pyproject, "build-system") !== undefined && plan.tool?.name !== "poetry";

  const { runner, defaultGroups } = planRunner(target, plan, planProject);
  const hasUv = (runner ?? plan.tool) !== undefined;
  const advice = (selected: readonly string[]) => (name: string) =>
    missingAdvice(name, { ...target, groups: selected }, plan, hasUv);

  return {
    ...plan,
    own: { ...plan.own, mustBuild },
    runner,
    defaultGroups,
    leftOut: advice(groups),
    leftOutOfDefaults: advice(defaultGroups?.names ?? groups),
  };
}

function planProject(target: Target): PythonPlan {
  const manager = managerOf(target);
  const { lock, isRequired, indexes } = manager;
  const workspace = lock === undefined ? enclosingWorkspace(target) : undefined;
  if (workspace !== undefined) return planAsLocked(workspace, managerOf(workspace), target.directory);

  const canUsePip = !isRequired && pipUsesOnly(target.container, indexes);
  if (lock === undefined) return canUsePip ? planPyproject(target) : planWithTool(target, manager);

  // An outdated lock file would silently omit a requirement.
  const requirements = declaredRequirements(target);
  const mustBeLocked = lock === "uv.lock" ? requirements : declaredRequirements({ ...target, groups: [], extras: [] });
  const missing = missingFromLock(manager, mustBeLocked);
  const problem = (name: string) => `${lock} does not match pyproject.toml for ${name}`;
  if (!canUsePip || needsBuildForDependencies(target)) {
    if (missing !== undefined)
      throw new InstallFailedError(`${problem(missing)}; lock the project again with ${manager.name}`);
    return planAsLocked(target, manager);
  }

  const outdated = missing ?? changedSinceLock(target, manager);
  const constraints = lockedVersions(manager).filter((line) => packageName(line) !== outdated);
  const fallback = pipRecipe(target, requirements, constraints);
  if (outdated === undefined) return { ...planWithTool(target, manager), fallback };

  const note = `Warning: ${problem(outdated)}, so pip installed the project with the other locked versions as constraints. Lock the project again with ${manager.name}.`;
  return { ...planPyproject(target), ...fallback, notes: [note] };
}

/** Plans a project that only its own tool can install. */
function planAsLocked(target: Target, manager: Manager, member?: string): PythonPlan {
  const changed = changedSinceLock(target, manager);
  if (changed === undefined) return planWithTool(target, manager, member);

  throw new InstallFailedError(
    `the requirement for ${changed} has changed since uv.lock was written; lock the project again with uv`,
  );
}

/** Returns the uv workspace whose lock file has the target as a member. */
function enclosingWorkspace(target: Target): Target | undefined {
  const { project } = target;
  const directory = ancestorsOf(target.directory).find((one) => project.hashes.has(posix.join(one, "uv.lock")));
  if (directory === undefined) return undefined;

  const workspace = { ...target, directory, pyproject: readToml(project, posix.join(directory, "pyproject.toml")) };
  const members = stringsOf(at(readToml(project, posix.join(directory, "uv.lock")), "manifest", "members"));
  const entry = localEntries(workspace, managerOf(workspace)).find(({ path }) => path === target.directory);
  return entry !== undefined && members.includes(entry.name) ? workspace : undefined;
}

/** `uv export` omits the indexes, and other tools export them as extra indexes, which pip does not prefer to PyPI. */
function planRequirements(target: Target, file: string): PythonPlan {
  const { project, directory, container } = target;
  const text = textOf(project, file) ?? "";
  const listed = { ...readRequirements(project, file, directory), file };
  if (listed.options.includes("--no-index")) return planRequirementsFile(target, listed);

  const manager = managerOf(target);
  const { name, lock, indexes, hasPins } = manager;
  const values = (option: RegExp) => listed.options.flatMap((line) => option.exec(line)?.[1] ?? []);
  const own = { index: values(/^(?:-i|--index-url)[ =]*(\S+)/).at(-1), extra: values(/^--extra-index-url[ =]+(\S+)/) };
  if (indexes.length > 0) checkToolKnowsIndexes(readPipConfig(target), manager);
  if (pipUsesOnly(container, indexes, own)) return planRequirementsFile(target, listed);

  // With hashes, pip accepts only the exported files, whichever index has them.
  if (text.includes("--hash=") && indexes.length > 0)
    return planRequirementsFile(
      target,
      listed,
      indexes.map((url) => `--extra-index-url=${url}`),
    );
  if (lock !== undefined) return planExported(target, manager, listed);
  if (name === "uv" && !hasPins) return planWithUvPip(target, manager, listed);

  throw new InstallFailedError(
    `the project sets a package index for ${name}, which pip would ignore for ${file}; include the lock file, export ${file} with hashes, or delete it`,
  );
}

/** Installs the lock file, with the groups and extras from which the requirements file was exported. */
function planExported(target: Target, manager: Manager, { file, named }: RequirementsFile): PythonPlan {
  const missing = missingFromLock(manager, named);
  if (missing)
    throw new InstallFailedError(
      `${manager.lock} does not match ${file} for ${missing}; update the file that is outdated`,
    );

  const { pyproject } = target;
  const unconditional = (lines: readonly string[]) => lines.filter((line) => !line.includes(";")).map(packageName);
  const exported = new Set(named.map(packageName));
  const base = new Set(declaredRequirements(target).map(packageName));
  function isExported(selection: Pick<Target, "groups" | "extras">): boolean {
    const added = declaredRequirements({ pyproject, ...selection }).filter((line) => !base.has(packageName(line)));
    return (
      added.some((line) => exported.has(packageName(line))) && unconditional(added).every((name) => exported.has(name))
    );
  }

  const groups = [...groupsOf(pyproject).keys()].filter((name) => isExported({ groups: [name], extras: [] }));
  const extras = [...extrasOf(pyproject).keys()].filter((name) => isExported({ groups: [], extras: [name] }));
  const selected = { ...target, groups: [...target.groups, ...groups], extras: [...target.extras, ...extras] };
  return { ...planWithTool(selected, manager), expected: unconditional(named) };
}

function planWithUvPip(target: Target, manager: Manager, listed: RequirementsFile): PythonPlan {
  const { project, directory, pyproject } = target;
  const { name, requirements, mirrorVariable, indexes } = manager;
  checkToolKnowsIndexes(readPipConfig(target), manager);

  const isWhole = listed.locals.length > 0 || listed.paths.has(".") || indexes.some((url) => !url.includes("://"));
  const paths = isWhole ? ["."] : [...listed.paths, posix.join(directory, "uv.toml")];
  const keepsSettings = !isWhole && pyproject !== undefined && isPackage(project, directory);
  const written = keepsSettings ? { [posix.join(directory, "pyproject.toml")]: installerSettings(pyproject) } : {};

  return {
    from: listed.file,
    directory,
    tool: { name, requirements, mirrorVariable, indexes },
    files: visibleFiles(target, paths, written),
    steps: [
      uvPipInstall({ groups: [], extras: [] }, posix.relative(directory, listed.file)),
      ...(target.groups.length + target.extras.length > 0 ? [uvPipInstall(target, "pyproject.toml")] : []),
    ],
    own: { locals: [], root: undefined, indexFiles: { copied: [], written: {} } },
    pipOptions: [],
    notes: isWhole
      ? [wholeSourceNote(`${listed.file} has local paths, and only uv knows the index. Add a lock file`)]
      : [],
  };
}
