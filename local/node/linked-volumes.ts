/**
 * Adapter: keeps the confined volumes of a Pod out of /tmp. Landlock can hide a directory only by also forbidding new
 * entries in all of its ancestors, so a workspace below /tmp would make /tmp read-only for every program.
 */
import {
  existsSync,
  lstatSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readlinkSync,
  realpathSync,
  rmSync,
  symlinkSync,
} from "node:fs";
import { basename, dirname, join } from "node:path";
import { openSystemFiles } from "#files/system-files.ts";
import { tryOrUndefined, unlessErrno } from "#util/fallback.ts";

const parent = "/var/tmp";
const prefix = "krt-volume-";
/** The link from a volume's holder back to the path in the state directory. */
const backLink = "state";

/**
 * Creates a volume, unless it exists. Below /tmp, the path becomes a link to a directory in /var/tmp.
 *
 * @returns the path that programs should use
 */
export function makeVolume(path: string): string {
  mkdirSync(dirname(path), { recursive: true, mode: 0o700 });
  if (existsSync(path)) return lstatSync(path).isSymbolicLink() ? readlinkSync(path) : path;

  // The system may have cleaned /var/tmp, and left the link dangling.
  rmSync(path, { force: true });
  const realPath = join(realpathSync(dirname(path)), basename(path));
  const holder = realPath.startsWith("/tmp/") ? tryOrUndefined(() => mkdtempSync(join(parent, prefix))) : undefined;
  const volume = holder === undefined ? path : join(holder, basename(path));
  mkdirSync(volume, { mode: 0o700 });
  if (holder === undefined) return path;

  symlinkSync(volume, path);
  symlinkSync(realPath, join(holder, backLink));
  return volume;
}

/** Deletes this user's volumes in /var/tmp whose Pod or state directory has been deleted. */
export async function removeAbandonedVolumes(): Promise<void> {
  const names = tryOrUndefined(() => readdirSync(parent)) ?? [];
  const holders = names.filter((name) => name.startsWith(prefix)).map((name) => join(parent, name));
  // Another cluster may be deleting the same volumes, and the next call deletes what remains.
  await Promise.allSettled(holders.filter((holder) => tryOrUndefined(() => isAbandoned(holder))).map(removeHolder));
}

/** The back link is deleted last, because it marks the holder as abandoned. */
async function removeHolder(holder: string): Promise<void> {
  const files = await openSystemFiles(holder);
  await files.remove(join(holder, basename(readlinkSync(join(holder, backLink)))));
  rmSync(holder, { recursive: true });
}

function isAbandoned(holder: string): boolean {
  if (lstatSync(holder).uid !== process.geteuid?.()) return false;

  const link = readlinkSync(join(holder, backLink));
  return unlessErrno(["ENOENT"], () => lstatSync(link)) === undefined;
}
