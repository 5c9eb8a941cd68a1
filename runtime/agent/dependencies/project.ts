/** What the agent knows about the files of a project. */
import { createHash } from "node:crypto";
import { legacyHookDecode } from "@exodus/bytes/encoding-lite.js";
import { showBytes, type TreeLimits } from "#stores/artifact-limits.ts";
import { sha256 } from "#util/hash.ts";
import { InstallFailedError } from "./errors.ts";

export interface Project {
  /** The hash of each file and link, by its path. */
  readonly hashes: ReadonlyMap<string, string>;
  readonly links: ReadonlySet<string>;
  /** The files that can describe dependencies, unless they are too large. Read them with {@link textOf}. */
  readonly texts: ReadonlyMap<string, string>;
}

export interface ProjectEntry {
  readonly path: string;
  readonly sizeBytes: number;
  /** The target of a link. */
  readonly target?: string | undefined;
}

const settingsFile =
  /\.(toml|lock)$|(^|\/)(Pipfile|setup\.(py|cfg)|pip\.(conf|ini)|package\.json|pnpm-(workspace|lock)\.yaml|\.pnpmfile\.[cm]js|yarn\.lock|\.(npmrc|yarnrc|yarnrc\.yml|nvmrc|node-version|python-version))$/;
const maxSettingsBytes = 8 * 2 ** 20;
/** A requirements file can have any name, and so can a large data file. */
const possibleRequirements = /\.(txt|in|pip)$|(^|\/)(requirements|constraints)[^/]*(\/|$)/;
const maxRequirementsBytes = 2 ** 20;
/** These files are often large, and must not displace the settings. */
export const npmLock = /(^|\/)(package-lock|npm-shrinkwrap)\.json$/;
/** For each kind of file. */
const maxTotalBytes = 16 * 2 ** 20;
const maxPathsBytes = 16 * 2 ** 20;

export class ProjectReader {
  readonly project = { hashes: new Map<string, string>(), links: new Set<string>(), texts: new Map<string, string>() };
  readonly #limits: TreeLimits;
  readonly #total = { bytes: 0, paths: 0, settings: 0, requirements: 0, locks: 0 };

  constructor(limits: TreeLimits) {
    this.#limits = limits;
  }

  /** @throws InstallFailedError */
  async add(entry: ProjectEntry, content: AsyncIterable<Uint8Array>): Promise<void> {
    const { hashes, links, texts } = this.project;
    const { path, sizeBytes, target } = entry;
    const total = this.#total;
    total.bytes += sizeBytes;
    total.paths += path.length;
    if (hashes.size >= this.#limits.entries || total.bytes > this.#limits.bytes || total.paths > maxPathsBytes)
      throw new InstallFailedError("the source has too many files or bytes; leave out the files that you do not need");

    if (target !== undefined) {
      hashes.set(path, `link:${sha256(target)}`);
      links.add(path);
      return;
    }

    const chunks: Uint8Array[] | undefined = this.#keepsText(entry) ? [] : undefined;
    const hash = createHash("sha256");
    for await (const chunk of content) {
      hash.update(chunk);
      chunks?.push(chunk);
    }

    hashes.set(path, hash.digest("base64"));
    // In PowerShell, `pip freeze > requirements.txt` writes UTF-16, which pip accepts.
    if (chunks !== undefined) texts.set(path, legacyHookDecode(Buffer.concat(chunks)));
  }

  #keepsText({ path, sizeBytes }: ProjectEntry): boolean {
    const isSettings = settingsFile.test(path) || npmLock.test(path);
    if (!isSettings && !possibleRequirements.test(path)) return false;

    const isMain = isSettings || /(^|\/)requirements\.txt$/.test(path);
    const kind = npmLock.test(path) ? "locks" : isMain ? "settings" : "requirements";
    if (sizeBytes > (isMain ? maxSettingsBytes : maxRequirementsBytes)) return false;
    // Thousands of files in folders must not displace the few files at the top.
    if (this.#total[kind] + sizeBytes > maxTotalBytes && (path.includes("/") || !isMain)) return false;

    this.#total[kind] += sizeBytes;
    return this.#total[kind] <= 2 * maxTotalBytes;
  }
}

/**
 * Returns the text of a file that describes dependencies, or undefined if the file does not exist.
 *
 * @throws InstallFailedError
 */
export function textOf({ hashes, links, texts }: Project, path: string): string | undefined {
  if (texts.has(path) || !hashes.has(path)) return texts.get(path);
  if (links.has(path)) throw new InstallFailedError(`${path} must be a regular file, not a link`);

  throw new InstallFailedError(`${path} is larger than the limit of ${showBytes(maxSettingsBytes)}`);
}

/** Returns the hashes of the files that are at or below the paths, in a stable order. `.` stands for all files. */
export function hashesBelow({ hashes }: Project, paths: readonly string[]): [path: string, hash: string][] {
  const wanted = new Set(paths);
  const isWanted = (path: string): boolean =>
    wanted.has(path) || (path.includes("/") && isWanted(path.slice(0, path.lastIndexOf("/"))));

  return [...hashes].filter(([path]) => wanted.has(".") || isWanted(path)).sort(([a], [b]) => (a < b ? -1 : 1));
}
