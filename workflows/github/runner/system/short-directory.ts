/**
 * A directory of the job with a short path. The path of a Unix socket is limited to 107 bytes, which a temporary directory inside the
 * workspace volume can exceed alone. Python's multiprocessing, tsx and browsers all create sockets in `TMPDIR`.
 */
import { spawn } from "node:child_process";
import { existsSync, lstatSync, mkdirSync, mkdtempSync, readlinkSync, symlinkSync } from "node:fs";
import type { JobDirectories } from "../built-in.ts";
import type { Environment } from "../secrets.ts";

/** Deletes the directory when the executor stops the job's background processes, or when the job's files have been deleted. */
const cleaner = `trap 'trap "" TERM; rm -rf "$0"' EXIT; trap exit TERM; while [ -d "$1" ]; do sleep 2 & wait; done`;

/** The directory contains `tmp`, and a link named `home`. If `/tmp` is read-only, the job continues without it. */
export function createShortDirectory({ job, home }: JobDirectories, env: Environment): void {
  if (lstatSync(`${job}/short`, { throwIfNoEntry: false }) !== undefined) return;
  let directory: string;
  try {
    directory = mkdtempSync(env.KRUNTIMES_TMP_PREFIX ?? "/tmp/krt-");
  } catch {
    return;
  }
  spawn("/bin/sh", ["-c", cleaner, directory, job], { cwd: "/", env, stdio: "ignore" }).unref();
  mkdirSync(`${directory}/tmp`);
  symlinkSync(home, `${directory}/home`);
  symlinkSync(directory, `${job}/short`);
}

export function shortDirectory({ job }: JobDirectories): string | undefined {
  return existsSync(`${job}/short/tmp`) ? readlinkSync(`${job}/short`) : undefined;
}

/** Replaces the link to the home directory in a string with its target. The link has another name in every job. */
export function withRealHome(directories: JobDirectories, text: string): string {
  const short = shortDirectory(directories);
  return short === undefined ? text : text.replaceAll(`${short}/home`, () => directories.home);
}
