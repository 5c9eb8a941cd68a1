/**
 * The stored format of a snapshot: an uncompressed tar archive with the directories `work`, `home` and `artifacts`, and
 * the file `outputs`. Compression would take several times as long as the transfer. An optional comment in a global
 * header lists the original paths of the directories (see `relocate.ts`), and then the IDs in `command-ids.ts`.
 */
import type { RunLayout } from "#files/layout.ts";
import type { Files } from "#files/port.ts";
import type { TreeEntry, Trees } from "#files/trees.ts";
import { showBytes, type TreeLimits } from "#stores/artifact-limits.ts";
import { ArtifactInvalidError } from "#stores/port.ts";

/** The limits apply when a snapshot is saved and when it is restored. */
export const snapshotLimits: TreeLimits = { bytes: 10 * 1024 ** 3, entries: 1_000_000, depth: 100 };

/** The total size of the tar headers. An entry needs 512 bytes, or usually 1,536 if it is a link or has a long name. */
export const maxHeaderBytes = ({ entries }: TreeLimits): number => 1536 * entries;

/** A workspace has no artifacts and no outputs, and an installation has only one directory. */
export type SavedLayout = Pick<RunLayout, "workingDirectory" | "userWorkspace"> &
  Partial<Pick<RunLayout, "home" | "artifacts" | "outputs" | "attemptDirectory">>;

/** The files of one session or workspace. */
export interface SessionFiles {
  readonly files: Files;
  readonly trees: Trees;
  readonly layout: SavedLayout;
  /** The commands that must not run again after these files are restored. */
  readonly commandIds?: readonly string[] | undefined;
}

/**
 * Returns the saved directories by their names in the archive. If the working directory is also the home directory, the
 * name `home` is free for `/workspace`. These names are part of the stored format.
 */
export const savedDirectories = ({
  workingDirectory,
  home,
  userWorkspace = home,
  artifacts,
}: SavedLayout): ReadonlyMap<string, string> =>
  new Map(
    Object.entries({
      work: workingDirectory,
      ...(userWorkspace && { home: userWorkspace }),
      ...(artifacts && { artifacts }),
    }),
  );

export const outputsName = "outputs";

/**
 * The directories of each session have different paths. In an archive, an absolute link into a saved directory
 * therefore starts with this prefix and the directory's name.
 */
export const linkPrefix = "/.kruntimes-snapshot/";

/**
 * Anyone can supply a snapshot, so its programs get no setuid or setgid bit. The setgid and sticky bits of a directory
 * grant no privileges, and a volume's `fsGroup` depends on the setgid bit.
 */
export const snapshotMode = (kind: TreeEntry["kind"], mode: number): number =>
  mode & (kind === "Directory" ? 0o3777 : 0o777);

/** Its methods throw ArtifactInvalidError when the files exceed a limit. */
export class LimitCounter {
  readonly #limits: TreeLimits;
  #entries = 0;
  #bytes = 0;

  constructor(limits: TreeLimits) {
    this.#limits = limits;
  }

  addBytes(bytes: number): void {
    this.#bytes += bytes;
    if (this.#bytes > this.#limits.bytes) throw limitExceeded(`${showBytes(this.#limits.bytes)} of files`);
  }

  addEntry(path: string): void {
    const { entries, depth } = this.#limits;
    if (++this.#entries > entries) throw limitExceeded(`${entries} files and directories`);
    // The first segment is the name of the saved directory.
    if (path.length > depth && path.split("/").length > depth + 1)
      throw limitExceeded(`${depth} levels of directories`);
  }
}

export const limitExceeded = (limit: string): Error =>
  new ArtifactInvalidError(`a snapshot can contain at most ${limit}; remove the files that you do not need`);
