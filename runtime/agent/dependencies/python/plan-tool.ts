/** Plans an installation with uv, Poetry, PDM or Pipenv. This module is pure. */
import { posix } from "node:path";
import { stringify } from "smol-toml";
import { propertiesOf } from "#util/json.ts";
import { at, listOf, stringsOf } from "../documents.ts";
import { InstallFailedError } from "../errors.ts";
import type { InstallerFiles } from "../source.ts";
import { buildSystemOf } from "./build-system.ts";
import { hasMirror, isRelative, pipUsesOnly } from "./indexes.ts";
import { type LocalEntry, localEntries, lockedHashes, nameOf } from "./lock.ts";
import type { Manager } from "./managers.ts";
import { checkToolKnowsIndexes, readPipConfig } from "./pip-config.ts";
import { indexFiles } from "./plan-pip.ts";
import { generatedFiles, type LocalProject, type OwnPackages, type PythonPlan, type Target } from "./plan-types.ts";
import { installerSettings, isDynamic, isInstallable, readToml } from "./pyproject.ts";
import { insideSource, packageName } from "./requirements.ts";
import { exportSteps, installStep, mirrorSteps, poetryGroups, uvSync } from "./tool-commands.ts";
import { needsWholeSource, visibleFiles, wholeSourceNote } from "./visible-files.ts";

const settingsFiles = { uv: ["uv.toml"], poetry: ["poetry.toml"], pdm: ["pdm.toml"], pipenv: ["Pipfile"] } as const;
/** How the settings of all tools refer to other files. */
const localReference =
  /\bfile:(?!\/\/\/(?!\$))|\b(path|file)"? *[=:] *["'](?![a-z+]+:\/\/|\/)|\bworkspace"? *[=:] *true/;
const publicBackend =
  /^(setuptools(-scm)?|wheel|cython|hatchling|hatch-vcs|flit-core|poetry-core|pdm-backend|uv-build)$/;

/** @param member the directory of a member of a uv workspace, if the target is that workspace */
export function planWithTool(target: Target, manager: Manager, member?: string): PythonPlan {
  const { directory, container } = target;
  const { name, lock, mirrorVariable, indexes } = manager;
  if (name === "pdm" && lock === undefined) {
    throw new InstallFailedError(
      "without pdm.lock, PDM may prefer a public package to a private package of the same name; include pdm.lock",
    );
  }

  const config = readPipConfig(target);
  const entries = localEntries(target, manager);
  const directories = entries.filter(({ kind }) => kind !== "file");
  const paths = [
    ...[...settingsFiles[name], ...(lock === undefined ? [] : [lock])].map((file) => posix.join(directory, file)),
    ...entries.filter(({ kind }) => kind === "file").map(({ path }) => path),
    ...indexes.filter(isRelative).map((path) => posix.join(directory, path, ".")),
  ];
  const cause = wholeSourceCause(target, manager, directories);
  const isWhole = cause !== undefined || needsWholeSource(target, paths);

  // uv can always install the directories in its lock file separately.
  const isSplit = !isWhole || lock === "uv.lock";
  const omitted = directories.filter(({ path }) => isSplit || path === directory);
  const selection = { ...target, member: directories.find(({ path }) => path === member)?.name };
  const usesPip = pipUsesOnly(container, indexes) && (hasMirror(container) || config.sources.length > 0);
  const exported = usesPip && isSplit ? exportSteps(manager, selection, omitted, config.options) : undefined;
  if (exported === undefined || indexes.length > 0) checkToolKnowsIndexes(config, manager);

  const mirrored = hasMirror(container) ? mirrorSteps(manager, selection) : [];
  const hashes = exported !== undefined && lock === "pylock.toml" ? lockedHashes(manager) : undefined;
  const written = {
    ...(!isWhole && settingsOf(target)),
    ...lockWithout(target, manager, omitted),
    ...(hashes && { [posix.join(directory, generatedFiles.hashes)]: JSON.stringify(hashes) }),
  };
  const isEmpty = name === "poetry" && poetryGroups(target).length === 0;
  const needsPlugin = exported !== undefined && name === "poetry";
  const requirements = [...manager.requirements, ...(needsPlugin ? ["poetry-plugin-export"] : [])];

  return {
    from: posix.join(directory, lock ?? (name === "pipenv" ? "Pipfile" : "pyproject.toml")),
    directory,
    tool: { name, requirements, mirrorVariable, indexes },
    files: visibleFiles(target, isWhole ? ["."] : [...paths, ...config.paths], written),
    steps: isEmpty ? [] : (exported ?? [...mirrored, installStep(manager, selection, omitted)]),
    own:
      lock === "uv.lock" && !lacksProject(target, directories)
        ? ownWithUv(target, manager, omitted, member)
        : ownWithPip(target, manager, omitted),
    pipOptions: config.options,
    notes: isWhole
      ? [wholeSourceNote(cause ?? `the settings of ${name} refer to files that kruntimes cannot determine`)]
      : [],
  };
}

/** Whether the project became a package after it was locked. */
const lacksProject = ({ directory, pyproject }: Target, directories: readonly LocalEntry[]): boolean =>
  ["project", "build-system"].every((table) => at(pyproject, table) !== undefined) &&
  at(pyproject, "tool", "uv", "package") !== false &&
  !directories.some(({ path, kind }) => path === directory && kind === "directory");

function wholeSourceCause(target: Target, manager: Manager, directories: readonly LocalEntry[]): string | undefined {
  const { project, directory, pyproject, container } = target;
  const { name, lock } = manager;
  const tool = at(pyproject, "tool", name);

  if (name === "pipenv") {
    const text =
      project.texts.get(posix.join(directory, "Pipfile")) ?? project.texts.get(posix.join(directory, "Pipfile.lock"));
    return localReference.test(text ?? "") ? "Pipenv cannot install local packages separately" : undefined;
  }

  if (lock === undefined) {
    const sources = Object.values({ ...propertiesOf(at(tool, "sources")), ...propertiesOf(at(tool, "dependencies")) });
    for (const path of stringsOf(sources.map((source) => at(source, "path"))).filter(isRelative))
      insideSource(posix.join(directory, path), "pyproject.toml");

    const tables = JSON.stringify([
      tool,
      at(pyproject, "project", "dependencies"),
      at(pyproject, "project", "optional-dependencies"),
      at(pyproject, "dependency-groups"),
    ]);
    const needsFiles = localReference.test(tables) || at(tool, "workspace") !== undefined;
    const needsBuild =
      name === "uv" && ["dependencies", "optional-dependencies"].some((field) => isDynamic(pyproject, field));
    return needsFiles || needsBuild
      ? `${name} needs other files to resolve the dependencies. Add a lock file`
      : undefined;
  }

  if (["pre_sync", "post_sync"].some((hook) => at(tool, "scripts", hook))) return "the project has a hook for pdm sync";
  if (lock === "uv.lock" || pipUsesOnly(container, manager.indexes)) return undefined;

  const requires = directories.flatMap(({ path }) => buildSystemOf(project, path).requires);
  const isPublic = requires.every((line) => publicBackend.test(packageName(line)));
  return isPublic ? undefined : `only ${name} knows the index of the local packages' build requirements`;
}

const settingsOf = ({ directory, pyproject }: Target): InstallerFiles["written"] =>
  pyproject === undefined ? {} : { [posix.join(directory, "pyproject.toml")]: installerSettings(pyproject) };

/** PDM and `uv pip` have no option that leaves out a locked package. */
function lockWithout({ project, directory }: Target, { lock, entries }: Manager, omitted: readonly LocalEntry[]) {
  if (omitted.length === 0 || (lock !== "pdm.lock" && lock !== "pylock.toml")) return {};

  const path = posix.join(directory, lock);
  const names = new Set(omitted.map(({ name }) => name));
  const kept = entries.filter((entry) => !names.has(nameOf(entry)));
  return {
    [path]: stringify({
      ...propertiesOf(readToml(project, path)),
      [lock === "pdm.lock" ? "package" : "packages"]: kept,
    }),
  };
}

function ownWithUv(target: Target, manager: Manager, directories: readonly LocalEntry[], member?: string): OwnPackages {
  const { directory, container, isFunction } = target;
  const built = directories.filter(({ kind }) => kind === "directory");
  const root = member === undefined ? built.find(({ path }) => path === directory) : undefined;
  const selection = { ...target, member: directories.find(({ path }) => path === member)?.name };

  const own = new Set(built.map(({ name }) => name));
  const others = manager.entries.map(nameOf).filter((name) => !own.has(name));
  const withoutRoot = uvSync(selection, [...others, ...(root ? [root.name] : [])]);
  const needsUvCache = !pipUsesOnly(container, manager.indexes);
  const uvPaths = ["uv.toml", ...manager.indexes.filter(isRelative)].map((path) => posix.join(directory, path, "."));

  return {
    locals: built.filter((local) => local !== root).map(plain),
    root: root && !isFunction ? plain(root) : undefined,
    byTool: { step: isFunction ? withoutRoot : uvSync(selection, others), withoutRoot },
    indexFiles: needsUvCache
      ? visibleFiles(target, uvPaths, settingsOf(target))
      : indexFiles(target, readPipConfig(target)),
    needsUvCache,
  };
}

function ownWithPip(target: Target, manager: Manager, directories: readonly LocalEntry[]): OwnPackages {
  const { directory, isFunction } = target;
  const isSelected = ({ path, kind, entry }: LocalEntry) =>
    path !== directory && kind === "directory" && isEntrySelected(target, manager, entry);
  const locals = new Map(directories.filter(isSelected).map((local) => [local.path, plain(local)]));
  const hasRoot = !isFunction && manager.name !== "pipenv" && isInstallable(target);
  const poetry = { tool: "poetry", args: ["install", "--only-root", "--no-plugins", "--no-interaction"] } as const;

  return {
    locals: [...locals.values()],
    root: hasRoot ? { path: directory, isEditable: true, extras: [] } : undefined,
    ...(manager.name === "poetry" && { byTool: { step: poetry } }),
    indexFiles: indexFiles(target, readPipConfig(target)),
  };
}

/** Old lock files do not record the groups of a package. */
function isEntrySelected({ project, directory, groups, extras }: Target, { lock }: Manager, entry: unknown): boolean {
  const selected = new Set(["main", "default", ...groups, ...extras].map(packageName));
  const ofEntry = stringsOf(at(entry, "groups"));
  if (ofEntry.length > 0 && !ofEntry.some((group) => selected.has(packageName(group)))) return false;
  if (lock !== "poetry.lock" || at(entry, "optional") !== true) return true;

  const allExtras = Object.entries(propertiesOf(at(readToml(project, posix.join(directory, lock)), "extras")));
  const listing = allExtras.filter(([, names]) => stringsOf(listOf(names)).map(packageName).includes(nameOf(entry)));
  return listing.length === 0 ? extras.length > 0 : listing.some(([extra]) => selected.has(packageName(extra)));
}

const plain = ({ path, isEditable, extras }: LocalProject): LocalProject => ({ path, isEditable, extras });
