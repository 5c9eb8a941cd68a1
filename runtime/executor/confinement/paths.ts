/** Adapter: opens the paths to which Landlock rules refer. */
import { closeSync, constants, fstatSync, openSync, readdirSync, readFileSync, realpathSync, statSync } from "node:fs";
import { dirname, join } from "node:path";
import { tryOrUndefined } from "#util/fallback.ts";

export interface OpenPath {
  readonly path: string;
  readonly fd: number;
  readonly isDirectory: boolean;
  /** Defaults to full access. `NoFiles` allows only directories, links and sockets. */
  readonly access?: "ReadOnly" | "NoFiles";
}

const O_PATH = 0o10000000;

/** Links are not followed, because a link could extend a rule to any directory. */
const open = (path: string, flags = 0) => openSync(path, O_PATH | constants.O_NOFOLLOW | flags);

/** @throws if a path is not a directory */
export function withDirectories<T>(paths: readonly string[], use: (opened: readonly OpenPath[]) => T): T {
  const opened: OpenPath[] = [];
  try {
    for (const path of paths) {
      const fd = tryOrUndefined(() => open(path, constants.O_DIRECTORY));
      if (fd === undefined) throw new Error(`could not open the Run's directory ${path}`);

      opened.push({ path, fd, isDirectory: true });
    }

    return use(opened);
  } finally {
    for (const { fd } of opened) closeSync(fd);
  }
}

/** Returns nothing if the path was just removed. */
function openIfPresent(path: string): OpenPath[] {
  const fd = tryOrUndefined(() => open(path));
  return fd === undefined ? [] : [{ path, fd, isDirectory: fstatSync(fd).isDirectory() }];
}

/** Opens the mounts below /tmp, such as the volumes of the Pod template. */
export function openMountsInTmp(): OpenPath[] {
  const mounts = readFileSync("/proc/self/mountinfo", "utf8").split("\n");
  const mountPoints = mounts.map((line) => line.split(" ")[4] ?? "");
  return mountPoints.filter((path) => path.startsWith("/tmp/")).flatMap(openIfPresent);
}

const ancestorsOf = (path: string): string[] => (path === "/" ? [] : [dirname(path), ...ancestorsOf(dirname(path))]);

/**
 * All files except some directories. A rule cannot exclude a directory, so these are the other entries of its
 * ancestors.
 */
export class SharedPaths {
  readonly #excluded: readonly string[];
  readonly #ancestors: readonly string[];
  #opened: OpenPath[] = [];
  #version = "";

  constructor(excluded: readonly string[]) {
    this.#excluded = excluded.map((path) => realpathSync(path));
    this.#ancestors = [...new Set(this.#excluded.flatMap(ancestorsOf))];
  }

  /** The result is valid until the next call. */
  current(): readonly OpenPath[] {
    // For example, a postStart hook can create a directory after the executor has started.
    const version = this.#ancestors.map((path) => statSync(path).mtimeMs).join();
    if (version === this.#version) return this.#opened;

    this.close();
    for (const entry of this.#ancestors.flatMap((parent) => readdirSync(parent, { withFileTypes: true }))) {
      const path = join(entry.parentPath, entry.name);
      if (entry.isSymbolicLink() || this.#excluded.includes(path) || this.#ancestors.includes(path)) continue;

      this.#opened.push(...openIfPresent(path));
    }

    this.#version = version;
    return this.#opened;
  }

  close(): void {
    this.#version = "";
    for (const { fd } of this.#opened.splice(0)) closeSync(fd);
  }
}
