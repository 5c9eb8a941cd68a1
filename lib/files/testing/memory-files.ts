import { segmentsBelow, splitLeaf } from "#files/below.ts";
import { readAll } from "#files/bytes.ts";
import { decodeName } from "#files/names.ts";
import { noWatch, type OpenWatcher } from "#files/open-watcher.ts";
import {
  type Entry,
  type EntryKind,
  type FileInfo,
  type Files,
  FilesError,
  type FilesErrorCode,
  type FileWriter,
  type OpenedDirectory,
  type OpenedFile,
} from "#files/port.ts";
import { tryOrUndefined } from "#util/fallback.ts";
import { isInside } from "#util/paths.ts";

export interface MemoryFilesOptions {
  readonly root: string;
  /** Milliseconds since the epoch, for modification times. */
  readonly now: () => number;
  /** The capacity in bytes. Exceeding it is a `NoSpace` error. Default: no limit. */
  readonly capacityBytes?: number;
}

interface Node {
  kind: EntryKind;
  mode: number;
  links: number;
  modifiedAt: number;
  /** The content of a file. */
  content: Uint8Array;
  /** The target of a symbolic link. */
  target?: string;
  /** The entries of a directory, keyed by the raw name as latin1. */
  readonly children: Map<string, Node>;
  /** Ends the watch of a file that is opened or removed. */
  endWatch?: () => void;
}

const chunkBytes = 256 * 1024;

/** {@link Files} in memory, for the simulation and for tests. It obeys the same contract, hostile entries included. */
export class MemoryFiles implements Files {
  readonly root: string;
  readonly realRoot: string;
  readonly #options: MemoryFilesOptions;
  readonly #top: Node;
  #used = 0;

  constructor(options: MemoryFilesOptions) {
    this.root = options.root;
    this.realRoot = options.root;
    this.#options = options;
    this.#top = this.#node("Directory", 0o755);
  }

  /** Bytes of content that are stored now. */
  get usedBytes(): number {
    return this.#used;
  }

  /**
   * Creates an entry that no method of {@link Files} can create, such as a device or a name that is not UTF-8. It can
   * also create a link.
   */
  addEntry(path: string, kind: "Symlink" | "Other"): void;
  addEntry(path: string, kind: "File", content: Uint8Array, rawName?: Uint8Array): void;
  addEntry(path: string, kind: EntryKind, content?: Uint8Array, rawName?: Uint8Array): void {
    const { parent, leaf } = splitLeaf(this.root, path);
    const node = this.#node(kind, kind === "Symlink" ? 0o777 : 0o644);
    node.content = content ?? node.content;
    this.#used += node.content.length;
    this.#directory(parent).children.set(rawName ? key(rawName) : key(leaf), node);
  }

  /** Gives a file a second name. */
  addHardLink(from: string, to: string): void {
    const node = this.#require(from);
    node.links += 1;
    const { parent, leaf } = splitLeaf(this.root, to);
    this.#directory(parent).children.set(key(leaf), node);
  }

  /** Returns a watcher for the files of this volume. It replaces any earlier watcher. */
  createWatcher(capacity = Number.POSITIVE_INFINITY): OpenWatcher {
    const ids = new WeakMap<Node, number>();
    const unopened = new Set<number>();
    let lastId = 0;
    const watch = (path: string): number => {
      const node = tryOrUndefined(() => this.#find(path));
      if (node === undefined) return noWatch;

      const known = ids.get(node) ?? noWatch;
      const id = unopened.has(known) ? known : ++lastId;
      ids.set(node, id);
      unopened.add(id);
      node.endWatch = () => unopened.delete(id);
      return id;
    };

    return {
      capacity,
      watch: async (paths) => paths.map(watch),
      unopened: () => unopened,
      async unwatch(ended) {
        for (const id of ended) unopened.delete(id);
      },
    };
  }

  async stat(path: string): Promise<FileInfo | undefined> {
    const node = this.#find(path);
    return node && infoOf(node);
  }

  async list(path: string, maxEntries: number): Promise<readonly Entry[]> {
    const { children } = this.#directory(path);
    if (children.size > maxEntries) throw fail("TooMany", path, `has more than ${maxEntries} entries`);
    return [...children]
      .map(([name, node]) => ({ raw: Buffer.from(name, "latin1"), node }))
      .sort((a, b) => Buffer.compare(a.raw, b.raw))
      .map(({ raw, node }) => ({ ...infoOf(node), ...decodeName(raw) }));
  }

  async names(path: string): Promise<AsyncIterable<string>> {
    const entries = await this.list(path, Number.POSITIVE_INFINITY);
    return (async function* () {
      for (const { name, validName } of entries) if (validName) yield name;
    })();
  }

  async rawNames(path: string, maxEntries: number): Promise<string[]> {
    const { children } = this.#directory(path);
    if (children.size > maxEntries) throw fail("TooMany", path, `has more than ${maxEntries} entries`);
    return [...children.keys()];
  }

  async entries(path: string, rawNames: readonly string[]): Promise<readonly (Entry | undefined)[]> {
    const { children } = this.#directory(path);
    return rawNames.map((name) => {
      const node = children.get(name);
      return node && { ...infoOf(node), ...decodeName(Buffer.from(name, "latin1")) };
    });
  }

  async readLink(path: string): Promise<string | undefined> {
    return this.#find(path)?.target;
  }

  async createLink(path: string, target: string): Promise<void> {
    const { parent, leaf } = splitLeaf(this.root, path);
    const { children } = this.#directory(parent);
    if (children.has(key(leaf))) throw fail("Exists", path, "already exists");

    children.set(key(leaf), { ...this.#node("Symlink", 0o777), target });
  }

  async openDirectory(path: string, maxEntries: number): Promise<OpenedDirectory> {
    const entries = await this.list(path, maxEntries);
    return {
      count: entries.length,
      async *read() {
        yield* entries;
      },
      close: async () => {},
    };
  }

  async makeDirectory(path: string, mode = 0o755): Promise<void> {
    let node = this.#top;
    const segments = segmentsBelow(this.root, path);
    for (const [index, segment] of segments.entries()) {
      const next = node.children.get(key(segment));
      if (next === undefined) {
        const newDirectory = this.#node("Directory", index === segments.length - 1 ? mode : 0o755);
        node.children.set(key(segment), newDirectory);
        node.modifiedAt = newDirectory.modifiedAt;
        node = newDirectory;
      } else {
        node = requireKind(next, "Directory", path);
      }
    }
  }

  async readFile(path: string, maxBytes: number): Promise<Uint8Array> {
    return this.#open(path).content.slice(0, maxBytes);
  }

  async writeFile(path: string, content: Uint8Array, mode = 0o644): Promise<void> {
    const { parent, leaf } = splitLeaf(this.root, path);
    const { children } = this.#directory(parent);
    const old = children.get(key(leaf));
    if (old?.kind === "Directory") throw fail("WrongKind", path, "is a directory, not a file");

    this.#take(path, content.length);
    if (old !== undefined) this.#release(old);

    const node = this.#node("File", mode);
    node.content = content.slice();
    children.set(key(leaf), node);
  }

  async appendFile(path: string, content: AsyncIterable<Uint8Array>): Promise<number> {
    const node = this.#open(path);
    if (node.links > 1) throw fail("Denied", path, "has hard links");

    const added = await readAll(content);
    this.#take(path, added.length);
    node.content = Buffer.concat([node.content, added]);
    node.modifiedAt = this.#options.now();
    return node.content.length;
  }

  async openFile(path: string): Promise<OpenedFile> {
    const node = this.#open(path);
    return {
      info: infoOf(node),
      async *read(start = 0, end = Number.POSITIVE_INFINITY) {
        for (let at = start; at < Math.min(end, node.content.length); at += chunkBytes) {
          yield node.content.subarray(at, Math.min(at + chunkBytes, end));
        }
      },
      close: async () => {},
    };
  }

  async createFile(path: string, mode: number): Promise<FileWriter> {
    const { parent, leaf } = splitLeaf(this.root, path);
    const { children } = this.#directory(parent);
    if (children.has(key(leaf))) throw fail("Exists", path, "already exists");

    const node = this.#node("File", mode);
    children.set(key(leaf), node);
    return {
      write: async (chunk) => {
        this.#take(path, chunk.length);
        node.content = Buffer.concat([node.content, chunk]);
        node.modifiedAt = this.#options.now();
      },
      setModifiedAt: async (time) => {
        node.modifiedAt = time;
      },
      sync: async () => {},
      close: async () => {},
    };
  }

  async setMode(path: string, mode: number): Promise<void> {
    const node = this.#require(path);
    if (node.kind !== "File" && node.kind !== "Directory") throw unsupportedKindError(path, node.kind);

    node.mode = mode;
  }

  async rename(from: string, to: string): Promise<void> {
    const source = splitLeaf(this.root, from);
    const target = splitLeaf(this.root, to);
    const node = this.#require(from);
    const into = this.#directory(target.parent);
    const old = into.children.get(key(target.leaf));
    if (old === node) return;
    if (node.kind === "Directory" && isInside({ path: to, directory: from })) {
      throw fail("Failed", to, "a directory cannot be moved into itself");
    }

    const outOf = this.#directory(source.parent);
    // A directory that gets another parent must be writable too, because its entry ".." changes (rename(2)).
    const changed = node.kind === "Directory" && outOf !== into ? [outOf, into, node] : [outOf, into];
    if (changed.some(({ mode }) => (mode & 0o200) === 0)) throw fail("Denied", from, "permission denied");
    if (old !== undefined) {
      if ((old.kind === "Directory") !== (node.kind === "Directory")) throw fail("WrongKind", to, "is of another kind");
      if (old.children.size > 0) throw fail("NotEmpty", to, "the directory is not empty");

      this.#release(old);
    }

    outOf.children.delete(key(source.leaf));
    into.children.set(key(target.leaf), node);
    into.modifiedAt = this.#options.now();
  }

  async remove(path: string): Promise<void> {
    const { parent, leaf } = splitLeaf(this.root, path);
    const above = this.#find(parent);
    if (above === undefined) return;

    const { children } = requireKind(above, "Directory", parent);
    const node = children.get(key(leaf));
    if (node === undefined) return;

    this.#release(node);
    children.delete(key(leaf));
  }

  async removeDirectory(path: string): Promise<void> {
    const node = this.#find(path);
    if (node === undefined) return;
    if (requireKind(node, "Directory", path).children.size > 0)
      throw fail("NotEmpty", path, "the directory is not empty");

    await this.remove(path);
  }

  async syncDirectory(path: string): Promise<void> {
    this.#directory(path);
  }

  #node(kind: EntryKind, mode: number): Node {
    return { kind, mode, links: 1, modifiedAt: this.#options.now(), content: new Uint8Array(), children: new Map() };
  }

  #find(path: string): Node | undefined {
    let node = this.#top;
    for (const segment of segmentsBelow(this.root, path)) {
      const next = requireKind(node, "Directory", path).children.get(key(segment));
      if (next === undefined) return undefined;

      node = next;
    }

    return node;
  }

  #require(path: string): Node {
    const node = this.#find(path);
    if (node === undefined) throw fail("Missing", path, "no such file or directory");
    return node;
  }

  #open(path: string): Node {
    const node = requireKind(this.#require(path), "File", path);
    node.endWatch?.();
    return node;
  }

  #directory(path: string): Node {
    return requireKind(this.#require(path), "Directory", path);
  }

  #take(path: string, bytes: number): void {
    const { capacityBytes } = this.#options;
    if (capacityBytes !== undefined && this.#used + bytes > capacityBytes) {
      throw fail("NoSpace", path, "no space left on the volume");
    }

    this.#used += bytes;
  }

  #release(node: Node): void {
    node.endWatch?.();
    node.links -= 1;
    if (node.links === 0) this.#used -= node.content.length;

    for (const child of node.children.values()) this.#release(child);
  }
}

function infoOf({ kind, content, mode, links, modifiedAt }: Node): FileInfo {
  return { kind, sizeBytes: content.length, mode, links, modifiedAt, changedAt: modifiedAt, uid: 1000, gid: 1000 };
}

function requireKind(node: Node, kind: "File" | "Directory", path: string): Node {
  if (node.kind === kind) return node;
  if (node.kind === "Symlink" || node.kind === "Other") throw unsupportedKindError(path, node.kind);
  throw fail("WrongKind", path, `is not a ${kind.toLowerCase()}`);
}

function unsupportedKindError(path: string, kind: EntryKind): FilesError {
  return fail(
    "Unsafe",
    path,
    kind === "Symlink" ? "a symbolic link; links are not followed" : "a device, pipe or socket",
  );
}

function fail(code: FilesErrorCode, path: string, message: string): FilesError {
  return new FilesError(code, path, `${path}: ${message}`);
}

/** Names are kept byte by byte, as file systems do. */
function key(name: string | Uint8Array): string {
  return (typeof name === "string" ? Buffer.from(name) : Buffer.from(name)).toString("latin1");
}
