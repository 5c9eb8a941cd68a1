import { createHash } from "node:crypto";
import { type Files, isFilesError } from "#files/port.ts";
import type { TreeLimits } from "#runtime/artifacts/limits.ts";
import { type TreeEntry, walkTree } from "#runtime/artifacts/walk.ts";
import { ArtifactInvalidError } from "#stores/port.ts";

/** `sha256:...` of a regular file. */
export async function fileDigest(files: Files, path: string): Promise<string> {
  const file = await files.openFile(path);
  try {
    const hash = createHash("sha256");
    for await (const chunk of file.read()) hash.update(chunk);
    return `sha256:${hash.digest("hex")}`;
  } finally {
    await file.close();
  }
}

/** Returns whether two paths are equal files or equal directories. A path that cannot be read counts as different. */
export async function sameContent(files: Files, one: string, other: string, limits: TreeLimits): Promise<boolean> {
  try {
    const target = limits.allowsLinks && (await files.readLink(one));
    if (target) return target === (await files.readLink(other));
    if ((await files.stat(one))?.kind === "Directory") return await sameTree(files, one, other, limits);
    return (await fileDigest(files, one)) === (await fileDigest(files, other));
  } catch (error) {
    if (isFilesError(error)) return false;
    throw error;
  }
}

/** Returns whether two directories have the same names and contents. A directory that cannot be compared counts as different. */
export async function sameTree(files: Files, one: string, other: string, limits: TreeLimits): Promise<boolean> {
  const alike = async (compared: Compared): Promise<boolean> => {
    const others = walkTree(files, other, limits, other);
    try {
      for await (const entry of walkTree(files, one, limits, one)) {
        const next = await others.next();
        if (next.done || (await compared(files, one, entry)) !== (await compared(files, other, next.value)))
          return false;
      }
      return (await others.next()).done === true;
    } finally {
      await others.return(undefined);
    }
  };
  try {
    return (await alike(shapeOf)) && (await alike(contentOf));
  } catch (error) {
    if (error instanceof ArtifactInvalidError || isFilesError(error)) return false;
    throw error;
  }
}

/** Returns the properties of a directory entry that must match, as one string. */
type Compared = (files: Files, top: string, entry: TreeEntry) => Promise<string>;

/** This is cheap, so it is compared first. */
const shapeOf: Compared = async (_files, _top, { path, type, info }) =>
  JSON.stringify([path, type, type === "File" && info.sizeBytes]);

const contentOf: Compared = async (files, top, { path, type, target = type }) =>
  type === "File" ? fileDigest(files, `${top}/${path}`) : target;
