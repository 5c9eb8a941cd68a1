import { patterns } from "../schema/patterns.ts";

/**
 * A saved workspace is identified by `OBJECT@DIGEST`. The object's name starts with the ID of the save that stored it.
 */
export const archivePattern = new RegExp(patterns.archive);

interface ArchiveId {
  readonly name: string;
  readonly digest: string;
  /** The version of the stored format. */
  readonly version: 1 | 2;
  /** The disk space that the files occupied. Version 1 does not record it. */
  readonly diskBytes?: number;
}

/** The name ends with the version and the size, so that the ID alone determines which Pods can restore the archive. */
export const archiveName = (id: string, diskBytes: number): string => `${id}.v2-${Math.ceil(diskBytes / 1024)}k`;

export function parseArchive(archive: string): ArchiveId {
  const [name = "", digest = ""] = archive.split("@");
  const kibibytes = /\.v2-(\d{1,12})k$/.exec(name)?.[1];
  if (kibibytes === undefined) return { name, digest, version: 1 };
  return { name, digest, version: 2, diskBytes: Number(kibibytes) * 1024 };
}
