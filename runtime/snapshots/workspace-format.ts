/**
 * Version 2 of a saved workspace. Version 1 is a snapshot (`format.ts`), which has no hard links, holes or fractions of
 * seconds.
 *
 *     archive = signature, record(origin), { record(entry), [content] }, 0
 *     record  = length, JSON
 *     content = { length, position, bytes }, 0
 *
 * Numbers have six bytes, big-endian. Only a `File` has content, and whatever its pieces leave out is a hole.
 *
 * It is not a tar archive, because tar identifies the target of a hard link by a path. The agent would have to keep
 * those paths in memory to save them, and to resolve untrusted paths to restore them. Here, the names of one file share
 * a number.
 */
import { tarHeader } from "#files/tar-header.ts";
import type { TreeEntry } from "#files/trees.ts";
import { ArtifactInvalidError } from "#stores/port.ts";
import { propertiesOf } from "#util/json.ts";
import type { SessionFiles } from "./format.ts";

export interface WorkspaceFiles extends SessionFiles {
  /** A path on the same volume that a restore can use and remove. */
  readonly scratch: string;
  /** Restores the content of files unchanged, even if it contains their original paths. Default: false. */
  readonly isRelocatable?: boolean;
}

/** Every stored archive of version 2 starts with exactly these bytes, so the text must not change. */
export const signature = tarHeader({
  path: "format 2, which needs a kruntimes release after 0.3.0",
  type: "File",
  mode: 0,
  size: 0,
  modifiedAt: 0,
});

export const numberBytes = 6;
export const maxNumber = 2 ** 48 - 1;
/** Allows 100 levels of the longest names, even if JSON escapes every character. */
export const maxRecordBytes = 256 * 1024;
export const maxPieceBytes = 1024 * 1024;

export function encodeNumbers(...numbers: readonly number[]): Buffer {
  const bytes = Buffer.allocUnsafe(numbers.length * numberBytes);
  for (const [index, number] of numbers.entries()) bytes.writeUIntBE(number, index * numberBytes, numberBytes);
  return bytes;
}

export function encodeRecord(value: unknown): Buffer {
  const json = Buffer.from(JSON.stringify(value));
  return Buffer.concat([encodeNumbers(json.length), json]);
}

export const encodeEntry = ({ path, kind, mode, modifiedAtNs, sizeBytes, target, linkId }: TreeEntry): Buffer =>
  encodeRecord({ path, kind, mode, time: String(modifiedAtNs), sizeBytes, target, linkId });

const kinds = ["File", "Directory", "Symlink", "HardLink"] as const;

const isCount = (value: unknown): value is number =>
  typeof value === "number" && Number.isInteger(value) && value >= 0 && value <= maxNumber;

/** @throws ArtifactInvalidError */
export function decodeEntry(record: unknown): TreeEntry {
  const fields = propertiesOf(record);
  const { path, mode, time, sizeBytes, target, linkId } = fields;
  const kind = kinds.find((kind) => kind === fields.kind);
  if (typeof path !== "string" || kind === undefined) throw damaged("an entry has no path or no kind");
  if (!isCount(mode) || !isCount(sizeBytes)) throw damaged(`"${path}" has an invalid mode or size`);
  if (typeof time !== "string" || !/^-?\d{1,28}$/.test(time)) throw damaged(`"${path}" has an invalid time`);
  if (target !== undefined && typeof target !== "string") throw damaged(`"${path}" has an invalid target`);
  if (linkId !== undefined && !isCount(linkId)) throw damaged(`"${path}" has an invalid link number`);
  return { path, kind, mode, modifiedAtNs: BigInt(time), sizeBytes, target, linkId };
}

export const damaged = (problem: string): Error => new ArtifactInvalidError(`the archive is damaged: ${problem}`);
