/** Decides which files of an installation a job's environment copies. */
import type { Files } from "#files/port.ts";
import { allocatedBytes } from "#files/space.ts";

export interface InstalledFile {
  /** Relative to the installation. */
  readonly path: string;
  readonly sizeBytes: number;
}

export interface Footprint {
  /** About how much disk space a copy takes. */
  readonly copiedBytes: number;
  /** The same without links. */
  readonly totalBytes: number;
  /** The files that the environment links to instead. */
  readonly shared: readonly InstalledFile[];
}

const mebibyte = 2 ** 20;
/** PyTorch with CUDA has 5 GiB, which a Pod could not copy for each of its slots. */
const maxCopiedBytes = 512 * mebibyte;
const nativeLibrary = /\.(so(\.[\d.]+)?|dylib|a)$/;
/** The paths must fit in one argument of a command. */
const maxShared = 500;
const maxEntries = 100_000;
export const environmentFolder = "venv/";
/** The environment also gets pip and setuptools from the image, which the agent cannot read. */
const bundledBytes = 32 * mebibyte;

const sizeOf = (files: readonly InstalledFile[]): number =>
  files.reduce((sum, { sizeBytes }) => sum + allocatedBytes(sizeBytes), 0);

const mayShare = ({ path, sizeBytes }: InstalledFile): boolean =>
  path.startsWith(environmentFolder) && sizeBytes >= (nativeLibrary.test(path) ? 1 : 16) * mebibyte;

export function footprintOf(files: readonly InstalledFile[]): Footprint {
  const candidates = sizeOf(files) > maxCopiedBytes ? files.filter(mayShare) : [];
  const shared = candidates.sort((a, b) => b.sizeBytes - a.sizeBytes).slice(0, maxShared);

  const hasBundled = files.some(({ path }) => path === "bundled");
  const totalBytes = sizeOf(files) + (hasBundled ? bundledBytes : 0);
  return { copiedBytes: totalBytes - sizeOf(shared), totalBytes, shared };
}

export async function readFootprint(files: Files, installation: string): Promise<Footprint> {
  const found: InstalledFile[] = [];

  const folders = [installation];
  for (const folder of folders) {
    for (const { name, validName, kind, sizeBytes } of await files.list(folder, maxEntries)) {
      const path = `${folder}/${name}`;
      if (kind === "Directory" && validName) folders.push(path);

      found.push({ path: path.slice(installation.length + 1), sizeBytes });
    }
  }

  return footprintOf(found);
}
