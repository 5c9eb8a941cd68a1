/**
 * A directory of the job with a short path. The path of a Unix socket is limited to 107 bytes, which a temporary
 * directory inside the workspace volume can exceed alone. Python's multiprocessing, tsx and browsers all create sockets
 * in `TMPDIR`.
 */
import { spawn } from "node:child_process";
import { existsSync, lstatSync, mkdirSync, mkdtempSync, readlinkSync, rmSync, symlinkSync } from "node:fs";
import { helperVariable } from "#api/runs/environment.ts";
import { tryOrUndefined } from "#util/fallback.ts";
import type { JobDirectories } from "../built-in.ts";
import type { Environment } from "../secrets.ts";

/**
 * Deletes the directory when the executor stops the job's background processes, or when the job's files have been
 * deleted.
 */
const cleaner = `trap 'trap "" TERM; rm -rf "$0"' EXIT; trap exit TERM; while [ -d "$1" ]; do sleep 2 & wait; done`;

interface CleanerOptions {
  /** Starts the cleaner outside the caller's terminal, where Ctrl-C would end it. */
  readonly detached?: boolean;
}

/**
 * The directory contains the links `tmp` and `home`, so its files move with the job. If `/tmp` is read-only, the job
 * continues without it.
 */
export function createShortDirectory(
  { job, home }: Pick<JobDirectories, "job" | "home">,
  env: Environment,
  options: CleanerOptions = {},
): void {
  if (lstatSync(`${job}/short`, { throwIfNoEntry: false }) !== undefined) return;

  let directory: string;
  try {
    directory = mkdtempSync(env.KRUNTIMES_TMP_PREFIX ?? "/tmp/krt-");
  } catch {
    return;
  }

  fill(directory, { job, home }, env, options);
  symlinkSync(directory, `${job}/short`);
}

/** Creates the directory again after the job has moved to another Pod. Earlier steps may have recorded its path. */
export function restoreShortDirectory(
  { job, home }: JobDirectories,
  env: Environment,
  options: CleanerOptions = {},
): void {
  const directory = tryOrUndefined(() => readlinkSync(`${job}/short`));
  if (directory === undefined || tryOrUndefined(() => readlinkSync(`${directory}/home`)) === home) return;

  try {
    mkdirSync(directory, { mode: 0o700 });
  } catch {
    // The Pods of a local cluster share `/tmp`, so the previous Pod may still have the directory.
    rmSync(`${job}/short`);
    createShortDirectory({ job, home }, env, options);
    return;
  }

  fill(directory, { job, home }, env, options);
}

function fill(
  directory: string,
  { job, home }: Pick<JobDirectories, "job" | "home">,
  env: Environment,
  options: CleanerOptions,
): void {
  spawn("/bin/sh", ["-c", cleaner, directory, job], {
    cwd: "/",
    env: { ...env, [helperVariable]: "1" },
    stdio: "ignore",
    ...options,
  }).unref();
  mkdirSync(`${job}/tmp`, { recursive: true });
  symlinkSync(`${job}/tmp`, `${directory}/tmp`);
  symlinkSync(home, `${directory}/home`);
}

export function shortDirectory({ job }: JobDirectories): string | undefined {
  return existsSync(`${job}/short/tmp`) ? readlinkSync(`${job}/short`) : undefined;
}

/** Replaces the link to the home directory in a string with its target. The link has another name in every job. */
export function withRealHome(directories: JobDirectories, text: string): string {
  const short = shortDirectory(directories);
  return short === undefined ? text : text.replaceAll(`${short}/home`, () => directories.home);
}
