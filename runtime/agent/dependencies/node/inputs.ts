/** Selects the files that the installer of a Node.js project can see. */
import { tryOrUndefined } from "#util/fallback.ts";
import { sha256 } from "#util/hash.ts";
import { isObject, propertiesOf } from "#util/json.ts";
import { at } from "../documents.ts";
import { InstallFailedError } from "../errors.ts";
import { hashesBelow, npmLock, type Project, textOf } from "../project.ts";
import type { InstallerFiles } from "../source.ts";
import {
  commandFilesOf,
  dependencyLists,
  inFolder,
  isOutside,
  type LocalPackage,
  type LocalReference,
  membersOf,
  packageIn,
  parentsOf,
  referencesIn,
  stringsIn,
  workspacePatterns,
  yamlIn,
} from "./packages.ts";
import { needsBuild } from "./scripts.ts";
import type { Tool } from "./tools.ts";

export const registrySettings = [".npmrc", ".yarnrc", ".yarnrc.yml", "bunfig.toml"];
const hookFiles = [".pnpmfile.cjs", ".pnpmfile.mjs"];
const yarnFolders = [".yarn/cache", ".yarn/patches", ".yarn/plugins", ".yarn/releases"];

/** These fields change often, and no tool reads them during an installation. */
const irrelevantFields = new Set(["scripts", "description", "keywords", "author", "contributors", "exports", "files"]);

export interface InputOptions {
  readonly isFunction: boolean;
  /** The values of the variables that configure Node.js or the tool. They can name files of the source. */
  readonly settings?: readonly string[];
}

export interface Inputs {
  /** The local packages whose scripts the tool would run in their own folders, without the root. */
  readonly built: readonly LocalPackage[];
  /** The files that the commands of local packages start. */
  readonly commandFiles: readonly string[];
  readonly files: InstallerFiles;
  /** Identifies {@link files}, apart from the version number of the project. */
  readonly filesKey: string;
  /** The files with the whole source. */
  readonly allFiles: InstallerFiles;
  /** Why the installer needs the whole source, if it does. */
  readonly needsSource: string | undefined;
}

/** @throws InstallFailedError */
export function inputsOf(
  project: Project,
  root: LocalPackage,
  tool: Tool,
  { isFunction, settings = [] }: InputOptions,
): Inputs {
  const members = membersOf(project, root, workspacePatterns(project, root, tool.command));
  // In Yarn 2, a member can have members.
  const nested =
    tool.kind === "berry" ? members.flatMap((one) => membersOf(project, one, workspacePatterns(project, one))) : [];
  const local = new Map([root, ...members, ...nested].map((one) => [one.folder, one]));
  const built = new Map(local);
  const paths = new Set([
    ...settingsPaths(project, root, tool),
    ...settings.flatMap((text) => pathsIn(text, root.folder)),
  ]);
  const reasons = hookReasons(project, root, tool);
  if (settings.some((text) => /(^|\s)(-r|--require|--import|--(experimental-)?loader)[\s=]+["']?\./.test(text)))
    reasons.push("NODE_OPTIONS loads a file of the source");

  const visited = new Map(local);

  function add({ protocol, path }: LocalReference): void {
    const link = [path, ...parentsOf(path)].find((part) => project.links.has(part));
    if (link !== undefined) reasons.push(`${link} is a symbolic link`);
    if (protocol === "patch" || project.hashes.has(path)) paths.add(path);

    const found = protocol === "patch" || local.has(path) ? undefined : packageIn(project, path);
    if (found !== undefined) visited.set(path, found);

    const isCopied = protocol === "file" && tool.kind !== "npm";
    // Yarn 2 locks the hash of a folder, and the other tools build their copy of it.
    if (isCopied && (tool.kind === "berry" || (found ? needsBuild(project, found) : !local.has(path)))) {
      paths.add(path);
    } else if (found !== undefined) {
      local.set(path, found);
      if (tool.kind === "npm") built.set(path, found);
    }
  }

  // The loop also visits the packages that it adds.
  for (const one of visited.values()) {
    for (const reference of referencesOf(project, one, root, isFunction)) add(reference);
    if (stringsIn(dependencyLists.map((list) => one.manifest[list])).some((version) => version.startsWith("exec:")))
      reasons.push("a dependency uses the exec: protocol");

    paths.add(inFolder(one.folder, ".npmrc"));
    // The members of a workspace can have their own lock files.
    if (tool.kind === "pnpm") paths.add(inFolder(one.folder, "pnpm-lock.yaml"));
  }

  built.delete(root.folder);
  const commandFiles = [...local.values()].flatMap((one) => commandFilesOf(project, one));
  const manifests = [...local.values()]
    .map((one) => [inFolder(one.folder, "package.json"), installerManifest(one)] as const)
    .filter(([path]) => project.hashes.has(path));
  const files = (wanted: readonly string[]) => installerFiles(project, wanted, manifests, commandFiles);
  const visible = files([...paths]);
  return {
    built: [...built.values()],
    commandFiles,
    files: visible,
    filesKey: keyWithoutVersion(project, root, visible),
    allFiles: files(["."]),
    needsSource: reasons[0],
  };
}

/** `npm version` changes package.json and npm's lock file, but no package. */
function keyWithoutVersion({ texts }: Project, { folder }: LocalPackage, { copied, written }: InstallerFiles): string {
  function withoutVersion(text: string | undefined): unknown {
    const document = tryOrUndefined(() => JSON.parse(text ?? ""));
    for (const one of [document, at(document, "packages", "")])
      if (isObject(one)) Reflect.deleteProperty(one, "version");
    return document;
  }

  const manifest = inFolder(folder, "package.json");
  const files = copied.map(([path, hash]) => [path, (npmLock.test(path) && withoutVersion(texts.get(path))) || hash]);
  return sha256(JSON.stringify([files, { ...written, [manifest]: withoutVersion(written[manifest]) }]));
}

function installerFiles(
  project: Project,
  paths: readonly string[],
  manifests: readonly (readonly [string, string])[],
  commandFiles: readonly string[],
): InstallerFiles {
  const written = new Map(manifests);
  const copied = hashesBelow(project, paths).filter(
    ([path]) => !written.has(path) && !/(^|\/)node_modules\//.test(path),
  );

  // A tool links a command only if its file exists. The link later leads to the job's own file.
  const taken = new Set([...copied.map(([path]) => path), ...written.keys()]);
  const folders = new Set([...taken, ...commandFiles].flatMap(parentsOf));
  for (const path of commandFiles) {
    if (!folders.has(path) && ![path, ...parentsOf(path)].some((part) => taken.has(part))) written.set(path, "");
  }

  return { copied, written: Object.fromEntries(written) };
}

/** `kruntimesFolder` identifies the copies that a tool makes of a local package. Each job fills them with its code. */
function installerManifest({ folder, manifest }: LocalPackage): string {
  const fields = Object.entries(manifest).filter(([name]) => !irrelevantFields.has(name));
  return `${JSON.stringify({ ...Object.fromEntries(fields), kruntimesFolder: folder }, undefined, 2)}\n`;
}

function referencesOf(project: Project, one: LocalPackage, root: LocalPackage, isFunction: boolean): LocalReference[] {
  const { folder, manifest } = one;
  const within = (value: unknown) => stringsIn(value).flatMap((version) => referencesIn(version, folder, root.folder));
  const outside = within([manifest.dependencies, manifest.devDependencies]).find(({ path }) => isOutside(path));
  // A handler may never import the package, for example if it has only types. A handler that does fails to load.
  if (outside !== undefined && !isFunction) {
    throw new InstallFailedError(
      `${inFolder(folder, "package.json")} depends on ${outside.path.slice(0, 200)}, which is outside the source; move the package into the source, or use a source that contains both`,
    );
  }

  const settings = one === root ? [manifest, manifest.pnpm, yamlIn(project, folder, "pnpm-workspace.yaml")] : [];
  const versions = ["overrides", "resolutions", "catalog", "catalogs", "packageExtensions"];
  const files = settings.flatMap((each) => stringsIn([at(each, "patchedDependencies"), at(each, "pnpmfile")]));
  return [
    ...within(dependencyLists.map((list) => manifest[list])),
    // npm also accepts the path of a folder without `./`.
    ...stringsIn(dependencyLists.map((list) => manifest[list]))
      .map((version) => ({ protocol: "file" as const, path: inFolder(folder, version) }))
      .filter(({ path }) => path.includes("/") && path !== folder && project.hashes.has(`${path}/package.json`)),
    ...within(settings.flatMap((each) => versions.map((key) => propertiesOf(each)[key]))),
    ...files.map((file) => ({ protocol: "patch" as const, path: inFolder(folder, file) })),
  ].filter(({ path }) => !isOutside(path));
}

/** Returns the paths for which the words of a setting could stand. */
const pathsIn = (text: string, folder: string): string[] =>
  text
    .split(/[\s"'=,]+/)
    .filter(Boolean)
    .map((word) => inFolder(folder, word))
    .filter((path) => path !== folder);

function settingsPaths(project: Project, { folder }: LocalPackage, { kind, lock }: Tool): string[] {
  // Yarn also reads the settings in the folders above the project.
  const settings = [folder, ...parentsOf(folder)].flatMap((each) =>
    registrySettings.map((name) => ({ each, path: inFolder(each, name) })),
  );
  // A setting can name a certificate, a release of the tool, a plugin or a folder with archives.
  const named = settings.flatMap(({ each, path }) =>
    (textOf(project, path) ?? "")
      .split("\n")
      .filter((line) => /file|path|mirror|folder|config|cache|store|^\s*- /i.test(line) && !/^\s*[#;]/.test(line))
      .flatMap((line) => pathsIn(line, each)),
  );
  const own = [
    ...(lock === undefined ? [] : [lock]),
    ...(kind === "pnpm" ? ["pnpm-workspace.yaml", ...hookFiles] : []),
    ...(kind === "berry" ? yarnFolders : []),
  ];
  // The install script of Prisma's client generates code from the project's schema.
  const schemas = [...project.hashes.keys()].filter((path) => path.endsWith(".prisma"));
  return [...settings.map(({ path }) => path), ...named, ...own.map((name) => inFolder(folder, name)), ...schemas];
}

function hookReasons(project: Project, { folder }: LocalPackage, { kind, lock }: Tool): string[] {
  const hooks = kind === "pnpm" ? hookFiles.map((name) => inFolder(folder, name)) : [];
  const lockPath = inFolder(folder, lock ?? "package.json");
  return [
    ...hooks
      .filter((path) => /["'`]\.\.?\/|["'](node:)?fs["'/]/.test(textOf(project, path) ?? ""))
      .map((path) => `${path} reads other files`),
    ...(project.links.has(lockPath) ? [`${lockPath} is a symbolic link`] : []),
  ];
}
