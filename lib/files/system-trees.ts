/** {@link Trees} on the real file system. Adapter: touches the system. */
import { constants, type Dir, opendirSync, readSync, type Stats, writeSync } from "node:fs";
import { opendir, readlink, symlink } from "node:fs/promises";
import { anchor, handlePath, openDirectory } from "./anchor.ts";
import { splitLeaf } from "./below.ts";
import type { Disk, Handle } from "./disk.ts";
import { errnoOf, mapErrors, toFilesError } from "./errno.ts";
import { type Files, FilesError } from "./port.ts";
import type { FoundEntry, TreeEntry, Trees, TreeWriter } from "./trees.ts";

type Root = Pick<Files, "root" | "realRoot">;

const { O_CREAT, O_EXCL, O_NOFOLLOW, O_NONBLOCK, O_RDONLY, O_WRONLY } = constants;

/** The encoding latin1 preserves every byte of a name. */
const rawNames = { encoding: "latin1", bufferSize: 128 } as const;

export const systemTrees = (root: Root, disk: Disk): Trees => ({
  read: (directory) => readTree(root, disk, directory),
  write: async (directory) => new SystemTreeWriter(disk, directory, await openTop(root, disk, directory)),
});

/** An open directory. Names are looked up through its descriptor, so replacing its path with a link has no effect. */
interface Level {
  readonly handle: Handle;
  readonly at: string;
  /** The path in the tree with a trailing slash, or nothing for the top. */
  readonly prefix: string;
}

async function openLevel(disk: Disk, at: string | Buffer, prefix: string): Promise<Level> {
  const handle = await openDirectory(disk, at);
  return { handle, at: `${handlePath(handle, at)}/`, prefix };
}

async function openTop({ root, realRoot }: Root, disk: Disk, directory: string): Promise<Level> {
  const { parent, leaf } = splitLeaf(root, directory);
  const held = await anchor(disk, parent, realRoot + parent.slice(root.length));
  return mapErrors(directory, () => openLevel(disk, `${held.prefix}/${leaf}`, "")).finally(() => held.close());
}

/** Decoding yields this character for invalid bytes. A name that contains it is written as the character and its bytes in hex. */
const escapeMark = "\uFFFD";

function escaped(bytes: Buffer): string {
  const text = bytes.toString();
  return text.includes(escapeMark) ? escapeMark + bytes.toString("hex") : text;
}

const unescaped = (text: string): string | Buffer =>
  text.startsWith(escapeMark) ? Buffer.from(text.slice(1), "hex") : text;

/** Returns the path through which a name is looked up. The name may come from an archive, so it is checked. */
function lookUp({ at }: Level, name: string): string | Buffer {
  const raw = unescaped(name);
  if (/^\.{0,2}$|[/\0]/.test(raw.toString())) throw new FilesError("Unsafe", name, `"${name}" is not a file name`);
  return typeof raw === "string" ? at + raw : Buffer.concat([Buffer.from(at), raw]);
}

/** The setgid and sticky bits of a directory grant no privileges, and a volume's `fsGroup` depends on the setgid bit. */
const keptMode = (kind: TreeEntry["kind"], mode: number): number => mode & (kind === "Directory" ? 0o3777 : 0o777);

function entryOf(path: string, kind: TreeEntry["kind"], { mode, mtimeMs, size }: Stats): TreeEntry {
  return { path, kind, mode: keptMode(kind, mode), modifiedAt: mtimeMs, sizeBytes: kind === "File" ? size : 0 };
}

async function* readTree(root: Root, disk: Disk, directory: string): AsyncGenerator<FoundEntry> {
  // A stack instead of recursion, because each nested generator would slow down every entry below it.
  const levels: (Level & { listing?: Dir })[] = [await openTop(root, disk, directory)];
  const leave = async () => {
    const level = levels.pop();
    level?.listing?.closeSync();
    await level?.handle.close();
  };
  try {
    for (let level = levels.at(-1); level !== undefined; level = levels.at(-1)) {
      let path = level.prefix;
      let file: Handle | undefined;
      try {
        level.listing ??= disk.isLocal ? opendirSync(level.at, rawNames) : await opendir(level.at, rawNames);
        const found = disk.isLocal ? level.listing.readSync() : await level.listing.read();
        if (found === null) {
          await leave();
          continue;
        }
        const name = escaped(Buffer.from(found.name, "latin1"));
        path += name;
        const at = lookUp(level, name);
        if (found.isDirectory()) {
          const below = await openLevel(disk, at, `${path}/`);
          levels.push(below);
          yield entryOf(path, "Directory", await below.handle.stat());
        } else if (found.isSymbolicLink()) {
          yield { ...entryOf(path, "Symlink", await disk.lstat(at)), target: escaped(await readlink(at, "buffer")) };
        } else if (found.isFile()) {
          // The kind is checked again, because a program can replace the file.
          file = await disk.open(at, O_RDONLY | O_NOFOLLOW | O_NONBLOCK);
          const opened = await file.stat();
          if (opened.isFile())
            yield { ...entryOf(path, "File", opened), read: reader(disk, file, `${directory}/${path}`) };
        }
      } catch (error) {
        if (errnoOf(error) !== "ENOENT") throw toFilesError(`${directory}/${path}`, error);
        if (path === level.prefix) await leave();
      } finally {
        await file?.close();
      }
    }
  } finally {
    while (levels.length > 0) await leave();
  }
}

/** On a node's disk, the thread pool would cost more than the transfer of a typical file. */
const reader = (disk: Disk, file: Handle, path: string) => (buffer: Buffer, position: number) =>
  mapErrors(path, async () =>
    disk.isLocal
      ? readSync(file.fd, buffer, 0, buffer.length, position)
      : (await file.read(buffer, 0, buffer.length, position)).bytesRead,
  );

class SystemTreeWriter implements TreeWriter {
  readonly #disk: Disk;
  readonly #directory: string;
  /** The open directories, from the top down. An entry can only be created in one of them, so never through a link. */
  readonly #levels: (Level & { readonly entry?: TreeEntry })[];

  constructor(disk: Disk, directory: string, top: Level) {
    this.#disk = disk;
    this.#directory = directory;
    this.#levels = [top];
  }

  async add(entry: TreeEntry, content: AsyncIterable<Uint8Array>): Promise<void> {
    const { path, kind, target = "" } = entry;
    const prefix = path.slice(0, path.lastIndexOf("/") + 1);
    const blame = `${this.#directory}/${path}`;
    const level = this.#levels.findLast((each) => each.prefix === prefix);
    if (level === undefined) throw new FilesError("Unsafe", blame, `"${path}" does not follow its directory`);
    while (this.#levels.at(-1) !== level) await this.#leave();
    const at = lookUp(level, path.slice(prefix.length));
    if (kind === "File") return this.#writeFile(at, entry, content, blame);
    await mapErrors(blame, async () => {
      if (kind === "Symlink") return symlink(unescaped(target), at);
      // A read-only directory gets its mode after its entries exist.
      await this.#disk.mkdir(at, 0o700);
      this.#levels.push({ ...(await openLevel(this.#disk, at, `${path}/`)), entry });
    });
  }

  /** Errors of the content pass through unchanged. */
  async #writeFile(at: string | Buffer, entry: TreeEntry, content: AsyncIterable<Uint8Array>, blame: string) {
    const disk = this.#disk;
    const file = await mapErrors(blame, () => disk.open(at, O_WRONLY | O_CREAT | O_EXCL | O_NOFOLLOW, 0o600));
    try {
      for await (const chunk of content) {
        for (let done = 0; done < chunk.length; ) {
          done += await mapErrors(blame, async () =>
            disk.isLocal
              ? writeSync(file.fd, chunk, done)
              : (await file.write(chunk, done, chunk.length - done)).bytesWritten,
          );
        }
      }
    } finally {
      await mapErrors(blame, () => finish(file, entry));
    }
  }

  async #leave(): Promise<void> {
    const level = this.#levels.pop();
    if (level !== undefined)
      await mapErrors(`${this.#directory}/${level.prefix}`, () => finish(level.handle, level.entry));
  }

  async close(): Promise<void> {
    try {
      while (this.#levels.length > 0) await this.#leave();
    } finally {
      await Promise.allSettled(this.#levels.splice(0).map(({ handle }) => handle.close()));
    }
  }
}

/** Sets the mode and the modification time, and closes the file or directory. */
async function finish(handle: Handle, entry: TreeEntry | undefined): Promise<void> {
  try {
    if (entry === undefined) return;
    await handle.chmod(keptMode(entry.kind, entry.mode));
    await handle.utimes(entry.modifiedAt / 1000, entry.modifiedAt / 1000);
  } finally {
    await handle.close();
  }
}
