/** The files that describe a project's dependencies, and the plan that is derived from them. */
import { errorMessage } from "#util/error-message.ts";

/**
 * The dependencies cannot be installed. The message explains why and what to do. The Run fails with the reason
 * InstallFailed.
 */
export class InstallFailedError extends Error {
  override readonly name = "InstallFailedError";
}

/** The files that determine the installation for each language. */
export const dependencyFiles = {
  python: [
    "requirements.txt",
    "pip.conf",
    "pip.ini",
    "pyproject.toml",
    "pylock.toml",
    "uv.lock",
    "uv.toml",
    "poetry.lock",
    "pdm.lock",
    "pdm.toml",
    "Pipfile",
    "Pipfile.lock",
  ],
  node: [
    "package.json",
    "npm-shrinkwrap.json",
    "package-lock.json",
    ".npmrc",
    "pnpm-lock.yaml",
    "pnpm-workspace.yaml",
    "yarn.lock",
    ".yarnrc",
    ".yarnrc.yml",
    "bun.lock",
    "bun.lockb",
    "bunfig.toml",
  ],
} as const;

export const maxFileBytes = 8 * 1024 * 1024;

export type Language = keyof typeof dependencyFiles;
export type FileName = (typeof dependencyFiles)[Language][number];
/** The contents of the files that exist. */
export type DependencyFiles = Readonly<Partial<Record<FileName, string>>>;

export interface InstallPlan {
  /** The files that determine the packages, for messages. */
  readonly from: string;
  /** The name of the installer, for messages. */
  readonly name: string;
  /** The installer, as the start of a command. */
  readonly tool: readonly string[];
  readonly args: readonly string[];
  /** Files to write into the installation's directory first, by name. */
  readonly write: Readonly<Record<string, string>>;
  /** What to do if the image does not have the installer. */
  readonly withoutTool: string;
  /**
   * The installer writes into the project or links to its files, so it runs in `project`, a copy that outlives the Run.
   */
  readonly needsCopy?: boolean;
  /** A command that checks what only the container knows. If it fails, another plan applies. */
  readonly precondition?: { readonly command: readonly string[]; fallbackPlan(): InstallPlan };
  /** If the installer fails, the note is logged, and the installer runs with each of these lists of arguments. */
  readonly retry?: { readonly note: string; readonly steps: readonly (readonly string[])[] };
}

/** The directory that holds the installed packages. */
export const packagesIn = (language: Language, directory: string): string =>
  language === "python" ? `${directory}/packages` : `${directory}/project/node_modules`;

export function parse(file: string, text: string, parser: (text: string) => unknown): unknown {
  try {
    return parser(text);
  } catch (cause) {
    throw new InstallFailedError(`${file} is not valid: ${errorMessage(cause).slice(0, 500)}`, { cause });
  }
}

/** Returns the value at a path of keys, or undefined if there is none. */
export function at(value: unknown, ...keys: readonly string[]): unknown {
  return keys.reduce(
    (parent, key) =>
      typeof parent === "object" && parent !== null && Object.hasOwn(parent, key)
        ? Reflect.get(parent, key)
        : undefined,
    value,
  );
}

export const listOf = (value: unknown): readonly unknown[] => (Array.isArray(value) ? value : []);
