/** Decides how to install a function's dependencies, from the files at the root of its source. This module is pure. */
import { parse as parseToml } from "smol-toml";
import { errorMessage } from "#api/error-message.ts";

/** The dependencies cannot be installed. The message explains why and what to do. The Run fails with the reason InstallFailed. */
export class InstallFailedError extends Error {
  override readonly name = "InstallFailedError";
}

/** The files that {@link planInstall} considers for each language. */
export const dependencyFiles = {
  python: ["requirements.txt", "pyproject.toml", "pylock.toml", "uv.lock", "poetry.lock"],
  node: ["package.json", "npm-shrinkwrap.json", "package-lock.json", "pnpm-lock.yaml", "yarn.lock"],
} as const;

export type Language = keyof typeof dependencyFiles;
type FileName = (typeof dependencyFiles)[Language][number];
/** The contents of the files that exist. */
export type DependencyFiles = Readonly<Partial<Record<FileName, string>>>;

export interface InstallPlan {
  /** The files that determine the packages, for messages. */
  readonly from: string;
  /** The installer, as the start of a command. */
  readonly tool: readonly string[];
  readonly args: readonly string[];
  /** Files to write into the installation's directory first, by name. */
  readonly write: Readonly<Record<string, string>>;
  /** What to do if the image does not have the installer. */
  readonly withoutTool: string;
}

/**
 * @param directory the directory that receives the installation
 * @returns undefined if there is nothing to install
 * @throws InstallFailedError if a file is invalid, or needs an installer that is not supported
 */
export function planInstall(language: Language, files: DependencyFiles, directory: string): InstallPlan | undefined {
  return language === "python" ? planPip(files, directory) : planNode(files);
}

/** The directory that holds the installed packages. */
export const packagesIn = (language: Language, directory: string): string =>
  language === "python" ? `${directory}/packages` : `${directory}/project/node_modules`;

const exportAdvice = "export the dependencies to requirements.txt, for example with uv export or poetry export";

function planPip(files: DependencyFiles, directory: string): InstallPlan | undefined {
  // Unlike a virtual environment, --target works in every image that has pip, including an image that already uses one.
  const install = ["install", "--target", packagesIn("python", directory), "--no-input", "--no-cache-dir"];
  const pip = (from: string, args: readonly string[], write: InstallPlan["write"] = {}): InstallPlan => ({
    from,
    tool: ["python3", "-m", "pip"],
    args: [...install, "--disable-pip-version-check", "--progress-bar=off", ...args],
    write,
    withoutTool: "the Runtime's image does not have pip; use an image that has it, such as python:3-slim",
  });
  const requirements = files["requirements.txt"];
  if (requirements !== undefined) {
    return /^\s*[^\s#]/m.test(requirements) ? pip("requirements.txt", ["-r", "requirements.txt"]) : undefined;
  }
  const dependencies = projectDependencies(files["pyproject.toml"] ?? "");
  if (dependencies.length === 0) return undefined;
  const lock = (["pylock.toml", "uv.lock", "poetry.lock"] as const).find((name) => files[name] !== undefined);
  const constraints = lock === undefined ? [] : lockedVersions(lock, files[lock] ?? "");
  return pip(
    lock === undefined ? "pyproject.toml" : `pyproject.toml and ${lock}`,
    ["-r", `${directory}/requirements.txt`, "-c", `${directory}/constraints.txt`],
    { "requirements.txt": dependencies.join("\n"), "constraints.txt": constraints.join("\n") },
  );
}

/** The project itself is not built, because a folder with a handler is rarely a valid package. */
function projectDependencies(text: string): string[] {
  const document = parse("pyproject.toml", text, parseToml);
  const unsupported = (what: string) =>
    new InstallFailedError(`pyproject.toml ${what}, which pip does not read; ${exportAdvice}`);
  const dependencies = at(document, "project", "dependencies");
  if (listOf(at(document, "project", "dynamic")).includes("dependencies"))
    throw unsupported("has dynamic dependencies");
  // Ignoring these settings could install a public package in place of a private package with the same name.
  for (const [tool, setting] of [
    ["uv", "sources"],
    ["uv", "index"],
    ["poetry", "source"],
  ] as const) {
    if (at(document, "tool", tool, setting) !== undefined) throw unsupported(`sets tool.${tool}.${setting}`);
  }
  if (Object.keys(at(document, "tool", "poetry", "dependencies") ?? {}).some((name) => name !== "python")) {
    throw unsupported("has dependencies in tool.poetry.dependencies");
  }
  if (dependencies === undefined) return [];
  if (Array.isArray(dependencies) && dependencies.every(isRequirement)) return dependencies;
  throw new InstallFailedError('project.dependencies in pyproject.toml must be a list such as ["requests>=2"]');
}

/** Whether a value is one line of a requirements file, and not an option of pip. */
const isRequirement = (value: unknown): value is string =>
  typeof value === "string" && /^ *[A-Za-z0-9][^\p{Cc}\p{Zl}\p{Zp}]*$/u.test(value);

/** Converts a lock file to constraints, which make pip choose the locked version of each package that it installs. */
function lockedVersions(file: string, text: string): string[] {
  const document = parse(file, text, parseToml);
  const packages = listOf(at(document, "packages") ?? at(document, "package"));
  return packages.flatMap((entry) => {
    const [name, version] = [at(entry, "name"), at(entry, "version")];
    if (typeof name !== "string" || typeof version !== "string") return [];
    // A package has several entries if its version depends on the platform. Poetry may have a marker for each dependency group.
    const marker = at(entry, "marker") ?? at(entry, "markers", "main") ?? at(entry, "markers");
    const markers = [marker, ...listOf(at(entry, "resolution-markers"))].filter((one) => typeof one === "string");
    const line = `${name}==${version}${markers.length === 0 ? "" : ` ; (${markers.join(") or (")})`}`;
    if (isRequirement(line)) return [line];
    throw new InstallFailedError(
      `${file} has an invalid entry for ${JSON.stringify(name.slice(0, 100))}; create it again`,
    );
  });
}

function planNode(files: DependencyFiles): InstallPlan | undefined {
  const manifest = parse("package.json", files["package.json"] ?? "{}", JSON.parse);
  const lists = ["dependencies", "optionalDependencies", "peerDependencies", "workspaces"];
  if (lists.every((list) => Object.keys(at(manifest, list) ?? {}).length === 0)) return undefined;
  const lock = dependencyFiles.node.slice(1).find((name) => files[name] !== undefined);
  const from = lock === undefined ? "package.json" : `package.json and ${lock}`;
  if (lock === "pnpm-lock.yaml") {
    const withoutTool = "the Runtime's image does not have pnpm; add it to the image, or create a package-lock.json";
    return { from, tool: ["pnpm"], args: ["install", "--prod", "--frozen-lockfile"], write: {}, withoutTool };
  }
  // `npm install` takes its versions from a yarn.lock of Yarn 1, but not from the format of later versions.
  if (lock === "yarn.lock" && /^__metadata:/m.test(files[lock] ?? "")) {
    throw new InstallFailedError(
      "yarn.lock is from Yarn 2 or later, which is not supported; create a package-lock.json",
    );
  }
  return {
    from,
    tool: ["npm"],
    args: [lock?.endsWith(".json") ? "ci" : "install", "--omit=dev", "--no-audit", "--no-fund", "--no-update-notifier"],
    write: {},
    withoutTool: "the Runtime's image does not have npm; use an image that has it, such as node:24-slim",
  };
}

function parse(file: string, text: string, parser: (text: string) => unknown): unknown {
  try {
    return parser(text);
  } catch (cause) {
    throw new InstallFailedError(`${file} is not valid: ${errorMessage(cause).slice(0, 500)}`, { cause });
  }
}

/** Returns the value at a path of keys, or undefined if there is none. */
function at(value: unknown, ...keys: readonly string[]): unknown {
  return keys.reduce(
    (parent, key) =>
      typeof parent === "object" && parent !== null && Object.hasOwn(parent, key)
        ? Reflect.get(parent, key)
        : undefined,
    value,
  );
}

const listOf = (value: unknown): readonly unknown[] => (Array.isArray(value) ? value : []);
