import { closeSync, fstatSync, ftruncateSync, openSync, renameSync, rmSync, writeSync } from "node:fs";
import { isInside } from "#util/paths.ts";
import { defaultLogLimits, endOf, type LogLimits, logSegments, rotatedPath } from "./log-segments.ts";
import type { LineFiles } from "./pod-logs.ts";
import { RunSpans } from "./run-spans.ts";

interface OpenFile {
  readonly descriptor: number;
  /** The offset of this file in the log. */
  readonly start: number;
  size: number;
  /** Shared by all files of the log. */
  readonly spans: RunSpans;
}

/** A user who truncates a log to free disk space moves all later lines. */
const validSpans = ({ descriptor, size, spans }: OpenFile): RunSpans | undefined =>
  fstatSync(descriptor).size === size ? spans : undefined;

/**
 * Log files that stay open for appending until {@link close} is called. A full file is rotated and the oldest file is
 * removed, which bounds the disk space of a log.
 */
export class FileLines implements LineFiles {
  readonly #open = new Map<string, OpenFile>();
  readonly #limits: LogLimits;

  constructor(limits = defaultLogLimits) {
    this.#limits = limits;
  }

  append(path: string, lines: Uint8Array): void {
    let file = this.#open.get(path) ?? this.#openFile(path);
    if (file.size > 0 && file.size + lines.length > this.#limits.fileBytes) file = this.#rotate(path, file);
    // Write synchronously, so that output printed before a crash of this process is in the file.
    write(file, lines);
    file.spans.add(lines);
  }

  spansOf(path: string): RunSpans | undefined {
    const file = this.#open.get(path);
    return file && validSpans(file);
  }

  releaseBelow(directory: string): void {
    for (const [path, { descriptor }] of this.#open) {
      if (!isInside({ path, directory })) continue;

      closeSync(descriptor);
      this.#open.delete(path);
    }
  }

  close(): void {
    for (const { descriptor } of this.#open.values()) closeSync(descriptor);
    this.#open.clear();
  }

  #openFile(path: string, spans?: RunSpans): OpenFile {
    const start = endOf(logSegments(path).filter((segment) => segment.path !== path));
    const descriptor = openSync(path, "a", 0o600);
    const { size } = fstatSync(descriptor);
    const file = { descriptor, start, size, spans: spans ?? new RunSpans(start + size) };
    this.#open.set(path, file);
    return file;
  }

  #rotate(path: string, file: OpenFile): OpenFile {
    const spans = validSpans(file);
    closeSync(file.descriptor);
    this.#open.delete(path);
    renameSync(path, rotatedPath(path, file.start));
    const next = this.#openFile(path, spans);
    for (const old of logSegments(path).slice(0, -this.#limits.files)) rmSync(old.path, { force: true });
    next.spans.forgetBefore(logSegments(path)[0]?.start ?? 0);
    return next;
  }
}

/** Writes all bytes or none, so that a failed write can be repeated. */
function write(file: OpenFile, bytes: Uint8Array): void {
  try {
    for (let at = 0; at < bytes.length; ) at += writeSync(file.descriptor, bytes, at);
  } catch (error) {
    ftruncateSync(file.descriptor, file.size);
    throw error;
  }

  file.size += bytes.length;
}
