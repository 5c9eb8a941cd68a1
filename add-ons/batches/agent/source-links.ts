/**
 * Makes a Workflow's source appear in the separate directory of each item. A copy for each item would cost more than
 * most items do, so each top-level entry is a symbolic link to the chunk's copy.
 */

import { type FileInfo, type Files, isFilesError } from "#files/port.ts";
import type { TreeLimits } from "#stores/artifact-limits.ts";
import { mapArtifactErrors } from "#stores/errors.ts";
import { ArtifactInvalidError } from "#stores/port.ts";
import type { ItemList } from "./item-list.ts";

/** All links of a chunk are created before its first item starts. */
const maxLinks = 8192;
/** Python writes this directory next to every module that it imports. */
const bytecodeDirectory = "__pycache__";

const versionOf = ({ kind, sizeBytes, modifiedAt }: FileInfo): string =>
  kind === "Directory" ? kind : `${kind} ${sizeBytes} ${modifiedAt}`;

export class SourceLinks {
  readonly #files: Files;
  readonly #source: string;
  readonly #limits: TreeLimits;
  /** The top-level entries. */
  readonly #names: string[] = [];
  /** The version of every entry before the first item, by its relative path. */
  readonly #versions = new Map<string, string>();

  private constructor(files: Files, source: string, limits: TreeLimits) {
    this.#files = files;
    this.#source = source;
    this.#limits = limits;
  }

  /** Call this before any item has run. */
  static async read(files: Files, source: string, limits: TreeLimits): Promise<SourceLinks> {
    const links = new SourceLinks(files, source, limits);
    for (const { name } of await files.list(source, limits.entries)) links.#names.push(name);
    for await (const [path, version] of links.#walk()) links.#versions.set(path, version);
    return links;
  }

  /** Returns the items that one chunk can take. The other items run in later chunks. */
  fitting(items: ItemList): ItemList {
    let left = Math.ceil(maxLinks / this.#names.length);
    return items.filter(() => left-- > 0);
  }

  /** The item's input file, or the directory that contains it, hides an entry with the same name. */
  async addTo(directory: string): Promise<void> {
    for (const name of this.#names) {
      try {
        await this.#files.createLink(`${directory}/${name}`, `${this.#source}/${name}`);
      } catch (error) {
        if (!isFilesError(error, "Exists")) throw error;
      }
    }
  }

  /** Leaves only the item's own files, including any with which it has replaced a link. */
  async removeFrom(directory: string): Promise<void> {
    for (const name of this.#names) {
      const path = `${directory}/${name}`;
      if ((await this.#files.readLink(path)) === `${this.#source}/${name}`) await this.#files.remove(path);
    }

    await this.#files.remove(`${directory}/${bytecodeDirectory}`);
  }

  /**
   * A file that an item has written through a link would be missing from the results.
   * @throws ArtifactInvalidError
   */
  checkUnchanged(): Promise<void> {
    return mapArtifactErrors("the source", async () => {
      for await (const [path, version] of this.#walk()) {
        if (this.#versions.get(path) === version) continue;
        throw new ArtifactInvalidError(
          `an item wrote "${path}" in the source, which the items share; write to another path, or leave "${path.split("/")[0]}" out of the source`,
        );
      }
    });
  }

  async *#walk(): AsyncGenerator<[path: string, version: string]> {
    for (const name of this.#names) {
      const info = await this.#files.stat(`${this.#source}/${name}`);
      if (info !== undefined && name !== bytecodeDirectory) yield* this.#walkFrom(name, info);
    }
  }

  async *#walkFrom(path: string, info: FileInfo): AsyncGenerator<[path: string, version: string]> {
    yield [path, versionOf(info)];
    if (info.kind !== "Directory") return;

    for (const entry of await this.#files.list(`${this.#source}/${path}`, this.#limits.entries)) {
      if (entry.name !== bytecodeDirectory) yield* this.#walkFrom(`${path}/${entry.name}`, entry);
    }
  }
}
