import { readdirSync, statSync } from "node:fs";
import { basename, dirname } from "node:path";
import { unlessErrno } from "#util/fallback.ts";

/** How much of a container's output is retained. The defaults match the kubelet. */
export interface LogLimits {
  /** The size in bytes at which a new file is started. */
  readonly fileBytes: number;
  /** The number of files to keep, including the current file. */
  readonly files: number;
}

/** The kubelet's defaults for containerLogMaxSize and containerLogMaxFiles. */
export const defaultLogLimits: LogLimits = { fileBytes: 10 * 1024 * 1024, files: 5 };

/** One file of a log. */
export interface LogSegment {
  readonly path: string;
  /** The offset of this file in the log, including bytes that are no longer retained. */
  readonly start: number;
}

/** The path of a rotated file. Its name contains the log offset at which the file starts. */
export const rotatedPath = (path: string, start: number): string => `${path}.${String(start).padStart(15, "0")}`;

/** Returns the files of a log in order. The last is the current file, if it exists. */
export function logSegments(path: string): readonly LogSegment[] {
  const prefix = `${basename(path)}.`;
  const starts = namesBeside(path)
    .filter((name) => name.startsWith(prefix) && /^\d{15}$/.test(name.slice(prefix.length)))
    .map((name) => Number(name.slice(prefix.length)))
    .sort((a, b) => a - b);
  const rotated = starts.map((start) => ({ path: rotatedPath(path, start), start }));
  return exists(path) ? [...rotated, { path, start: endOf(rotated) }] : rotated;
}

/** Returns the end offset of the log that consists of these files. */
export function endOf(segments: readonly LogSegment[]): number {
  const last = segments.at(-1);
  return last === undefined ? 0 : last.start + statSync(last.path).size;
}

function namesBeside(path: string): readonly string[] {
  return unlessErrno(["ENOENT"], () => readdirSync(dirname(path))) ?? [];
}

/** Whether there is something at a path. */
export const exists = (path: string): boolean => statSync(path, { throwIfNoEntry: false }) !== undefined;
