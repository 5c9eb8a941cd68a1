/** Adapter: selects the files of a folder that belong in a source. */
import { existsSync, lstatSync, type Stats } from "node:fs";
import { readdir, realpath, stat } from "node:fs/promises";
import { basename, join, sep } from "node:path";
import { sourceLimits } from "#api/sources/folder.ts";
import { checkRelativePath } from "#api/validation/paths.ts";
import { isInside } from "#util/paths.ts";
import { FileSelection, pathIn } from "./file-selection.ts";
import { SourceFolderError } from "./folder-error.ts";
import type { LeftOut } from "./left-out.ts";

export interface SourceFile {
  /** The path in the source, with `/` as the separator. */
  readonly path: string;
  /** The absolute path on this machine. */
  readonly file: string;
  readonly sizeBytes: number;
  readonly isExecutable: boolean;
}

const generatedNames: readonly (readonly [RegExp, string])[] = [
  [/^node_modules$/, "installed packages"],
  [/^(__pycache__|\.(mypy|pytest|ruff)_cache|\.tox|\.nox|\.ipynb_checkpoints)$/, "Python cache"],
];

export const trimAdvice = "list the files that the program does not need in .gitignore and untrack them";

/**
 * Lists the files in a fixed order, and follows symbolic links that stay inside the folder.
 * @throws SourceFolderError
 */
export async function listFolder(
  directory: string,
  gitignore: boolean,
): Promise<{ files: SourceFile[]; leftOut: LeftOut[] }> {
  const root = await realpath(directory);
  if (!(await stat(root)).isDirectory()) throw new SourceFolderError(`${directory} is not a folder`);

  const selection = new FileSelection(root, { gitignore, untrackedReason: generatedReason });
  const files: SourceFile[] = [];
  const leftOut: LeftOut[] = [];
  let entries = 0;
  let bytes = 0;

  function countEntry(): void {
    if (++entries > sourceLimits.entries) {
      throw new SourceFolderError(
        `${directory} has more than ${sourceLimits.entries} files and directories; ${trimAdvice}`,
      );
    }
  }

  function addFile(path: string, real: string, info: Stats): void {
    if (!info.isFile()) throw invalid(path, "is a socket, a pipe or a device");

    bytes += info.size;
    if (bytes > sourceLimits.bytes) {
      const limit = `${sourceLimits.bytes / 2 ** 20} MiB`;
      throw new SourceFolderError(`${directory} exceeds the limit of ${limit} at ${path}; ${trimAdvice}`);
    }

    files.push({ path, file: real, sizeBytes: info.size, isExecutable: (info.mode & 0o100) !== 0 });
  }

  /** @param parents the real paths of the directories that lead here, ending with the directory to list */
  async function walk(parents: readonly string[], prefix: string): Promise<void> {
    const currentDirectory = parents.at(-1) ?? root;
    const realPrefix = currentDirectory === root ? "" : `${pathIn(root, currentDirectory)}/`;
    for (const name of sortByBytes(await readdir(currentDirectory))) {
      const path = prefix + name;
      const file = join(currentDirectory, name);
      // The thread pool would cost several times more than the system call.
      const linkInfo = lstatSync(file);
      const reason = await selection.reason(realPrefix + name, linkInfo);
      if (reason !== undefined) {
        leftOut.push({ path, reason });
        continue;
      }

      const violation = checkRelativePath(path);
      if (violation !== undefined) throw invalid(path, `cannot be included, because ${violation.message}`);

      const real = linkInfo.isSymbolicLink() ? await follow(root, file, path) : file;
      const info = linkInfo.isSymbolicLink() ? await stat(real) : linkInfo;
      countEntry();
      if (info.isDirectory()) {
        checkNesting(parents, real, path);
        await walk([...parents, real], `${path}/`);
        continue;
      }

      addFile(path, real, info);
    }
  }

  await walk([root], "");
  return { files, leftOut: [...leftOut, ...selection.notCheckedOut()] };
}

const sortByBytes = (names: readonly string[]): string[] =>
  names
    .map((name) => ({ name, bytes: Buffer.from(name) }))
    .sort((a, b) => Buffer.compare(a.bytes, b.bytes))
    .map(({ name }) => name);

function checkNesting(parents: readonly string[], real: string, path: string): void {
  if (parents.includes(real)) throw invalid(path, "is a symbolic link to a directory that contains it");
  if (parents.length >= sourceLimits.depth) throw invalid(path, `is more than ${parents.length - 1} levels deep`);
}

const invalid = (path: string, problem: string) =>
  new SourceFolderError(`${JSON.stringify(path)} ${problem}; remove it, or list it in .gitignore and untrack it`);

/** Returns the real path of a link's target. */
async function follow(root: string, link: string, path: string): Promise<string> {
  const real = await realpath(link).catch(() => undefined);
  if (real === undefined) throw invalid(path, "is a symbolic link whose target does not exist");
  if (!isInside({ path: real, directory: root, separator: sep })) {
    throw invalid(path, `is a symbolic link to ${real}, which is outside the folder`);
  }

  return real;
}

function generatedReason(file: string): string | undefined {
  if (isVirtualEnvironment(file)) return "virtual environment";

  const name = basename(file);
  return generatedNames.find(([pattern]) => pattern.test(name))?.[1];
}

const isVirtualEnvironment = (directory: string): boolean =>
  existsSync(join(directory, "pyvenv.cfg")) || existsSync(join(directory, "conda-meta", "history"));
