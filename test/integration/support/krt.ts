import { type ChildProcess, spawn } from "node:child_process";
import { mkdir, mkdtemp, readdir, readFile, rm, symlink } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { programOf } from "./entry.ts";

export const root = resolve(import.meta.dirname, "../../..");

/** A command's exit status and complete output. */
export interface KrtResult {
  readonly code: number | null;
  readonly out: string;
  readonly err: string;
  readonly ms: number;
}

interface Options {
  readonly cwd?: string;
  readonly input?: string;
  /** Variables to add to this process's environment. */
  readonly env?: Readonly<Record<string, string>>;
}

/** A separate `krt` process with a dedicated temporary directory. */
export class Krt {
  readonly child: ChildProcess;
  readonly ended: Promise<KrtResult>;
  /** The directory that holds its state directories. */
  readonly temporary: string;
  #out = "";
  #err = "";
  readonly #listeners = new Set<() => void>();

  private constructor(temporary: string, args: readonly string[], { cwd, input, env: own }: Required<Options>) {
    const startedAt = performance.now();
    this.temporary = temporary;
    const env = { ...process.env, ...own, TMPDIR: temporary, NO_COLOR: "1", LC_ALL: "C" };
    this.child = spawn(process.execPath, [programOf("krt"), ...args], { cwd, env });
    this.child.stdin?.end(input);
    this.child.stdout?.setEncoding("utf8").on("data", (text: string) => {
      this.#out += text;
      for (const listener of this.#listeners) listener();
    });
    this.child.stderr?.setEncoding("utf8").on("data", (text: string) => {
      this.#err += text;
    });
    this.ended = new Promise((done) => {
      this.child.once("close", (code) =>
        done({ code, out: this.#out, err: this.#err, ms: performance.now() - startedAt }),
      );
    });
  }

  static async start(args: readonly string[], { cwd = root, input = "", env = {} }: Options = {}): Promise<Krt> {
    const temporary = await mkdtemp(join(tmpdir(), "k-"));
    // Share the compile cache with all other processes, which saves half a second per start.
    const cache = `kruntimes-cache-${process.geteuid?.()}`;
    await mkdir(join(tmpdir(), cache, "node"), { recursive: true, mode: 0o700 });
    await mkdir(join(temporary, cache), { mode: 0o700 });
    await symlink(join(tmpdir(), cache, "node"), join(temporary, cache, "node"));
    return new Krt(temporary, args, { cwd, input, env });
  }

  /** The standard output so far. */
  get out(): string {
    return this.#out;
  }

  /** The standard error so far. */
  get err(): string {
    return this.#err;
  }

  /**
   * Waits until the output contains a string.
   * @throws Error with all output if the process exits or 30 s pass first
   */
  async until(text: string): Promise<void> {
    const found = Promise.withResolvers<void>();
    const checkOutput = () => this.#out.includes(text) && found.resolve();
    this.#listeners.add(checkOutput);
    checkOutput();
    const timer = setTimeout(() => found.reject(new Error(`no ${text} in ${this.#out}${this.#err}`)), 60_000);
    void this.ended.then(() => found.reject(new Error(`no ${text} in ${this.#out}${this.#err}`)));
    try {
      await found.promise;
    } finally {
      clearTimeout(timer);
      this.#listeners.delete(checkOutput);
    }
  }

  /** Returns the leftover state directories, and the processes that refer to them. */
  async leftovers(): Promise<{ directories: string[]; processes: string[] }> {
    const names = await readdir(this.temporary);
    const directories = names.filter((name) => name.startsWith("krt-"));
    return { directories, processes: await processesBelow(this.temporary) };
  }

  async cleanUp(): Promise<void> {
    await this.ended;
    await rm(this.temporary, { recursive: true, force: true });
  }
}

/** Runs `krt` to completion. */
export async function krt(args: readonly string[], options: Options = {}) {
  const process = await Krt.start(args, options);
  const ended = await process.ended;
  const left = await process.leftovers();
  await process.cleanUp();
  return { ...ended, left };
}

/**
 * Returns the command lines of processes that refer to a directory in their arguments, working directory or
 * environment. Every process of a Pod inherits the environment. Zombies have none of these.
 */
export async function processesBelow(directory: string): Promise<string[]> {
  const pids = (await readdir("/proc")).filter((name) => /^\d+$/.test(name) && Number(name) !== process.pid);
  const found = await Promise.all(
    pids.map(async (pid) => {
      const parts = ["cmdline", "environ"].map((name) => readFile(`/proc/${pid}/${name}`, "utf8").catch(() => ""));
      const [commandLine = "", environment = ""] = await Promise.all(parts);
      const isRelated = `${commandLine}\0${environment}`.includes(directory);
      return isRelated ? commandLine.replaceAll("\0", " ").trim() : undefined;
    }),
  );
  return found.filter((line): line is string => line !== undefined && line !== "");
}

/** A directory for the files of a test. */
export async function workDirectory(): Promise<string> {
  const directory = await mkdtemp(join(tmpdir(), "w-"));
  await mkdir(directory, { recursive: true });
  return directory;
}

/**
 * Removes the parts of the output that vary between runs: generated names, durations, archive sizes, and
 * whether the Pods were ready immediately.
 */
export function steady(text: string): string {
  return text
    .replace(/^\S+ is waiting: .*\n/gm, "")
    .replace(/-[bcdfghjklmnpqrstvwxz2456789]{5}\b/g, "-xxxxx")
    .replace(/\b\d+(\.\d+)?(ms|s)\b/g, "1s")
    .replace(/ {2}\d+ B$/gm, "  1 B")
    .replace(/[ \t]+$/gm, "");
}
