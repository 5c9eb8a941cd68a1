/** Starts the programs of a step. */
import { type ChildProcess, spawn } from "node:child_process";
import { accessSync, closeSync, constants, statSync } from "node:fs";
import { Socket } from "node:net";
import { constants as os } from "node:os";
import { resolve } from "node:path";
import type { Readable } from "node:stream";
import { StepError } from "../step-error.ts";
import { openPipes, type PipeDirectories } from "./pipes.ts";

export interface ProcessOptions {
  readonly cwd: string;
  readonly env: Readonly<Record<string, string>>;
  readonly input?: string | Uint8Array | undefined;
  /** Terminates the program. */
  readonly signal: AbortSignal;
  /** Starts the program in a new process group, so that `signal` also terminates its children. */
  readonly ownGroup: boolean;
  /**
   * The directories for named pipes. Without them, the program writes to sockets, which it cannot open as
   * `/dev/stderr`.
   */
  readonly pipes?: PipeDirectories;
  onOutput(stream: "stdout" | "stderr", chunk: Buffer): void;
}

/**
 * The time between SIGTERM and SIGKILL. The runner keeps half a second of its own grace period, to report the result.
 */
const killGraceMs = (env: ProcessOptions["env"]): number => (Number(env.KRUNTIME_GRACE_PERIOD_MS) || 2000) - 500;
/** How long to wait for more output after a program has exited, if a background process still holds its pipes. */
const lingerMs = 100;
/** How much later than its program the runner can receive the signal of a cancellation. */
const signalDelayMs = 1000;
/** The output of a program stays in its pipes for up to this long after the program has started. */
const shortProgramMs = 10;

/** Returns the path of a program, as a shell would find it. */
export function findProgram(name: string, path: string | undefined, cwd = "/"): string | undefined {
  const candidates = name.includes("/")
    ? [name]
    : (path ?? "").split(":").map((directory) => `${directory || "."}/${name}`);
  // Each step searches the path several times, and `resolve` is slow in a process that has just started.
  const found = candidates.find((file) => isExecutable(file.startsWith("/") ? file : resolve(cwd, file)));
  return found === undefined ? undefined : resolve(cwd, found);
}

function isExecutable(path: string): boolean {
  try {
    if (!statSync(path, { throwIfNoEntry: false })?.isFile()) return false;

    accessSync(path, constants.X_OK);
    return true;
  } catch {
    return false;
  }
}

/** Resolves to the exit code when the program has exited. Background processes that it started keep running. */
export async function runProcess(program: string, args: readonly string[], options: ProcessOptions): Promise<number> {
  const { cwd, env, input, signal, ownGroup } = options;
  signal.throwIfAborted();
  checkEnvironment(env);
  if (!statSync(cwd, { throwIfNoEntry: false })?.isDirectory())
    throw new StepError(`the working directory ${cwd} does not exist`);

  const path = findProgram(program, env.PATH, cwd);
  if (path === undefined) {
    options.onOutput("stderr", Buffer.from(`${program}: command not found\n`));
    return 127;
  }

  const pipes = options.pipes === undefined ? undefined : openPipes(options.pipes);
  const outputs = pipes?.ends.map(({ writeEnd }) => writeEnd) ?? (["pipe", "pipe"] as const);
  const child = spawn(path, args, {
    cwd,
    env,
    detached: ownGroup,
    stdio: [input === undefined ? "ignore" : "pipe", ...outputs],
  });
  for (const { writeEnd } of pipes?.ends ?? []) closeSync(writeEnd);
  // A program can exit without reading its input.
  child.stdin?.on("error", () => {}).end(input);
  const exit = waitForExit(child, options).then((code) => afterCancellation(code, signal));
  // Setting up streams takes longer than a short script runs, so its output is read directly after it has exited.
  if (pipes !== undefined && (await settlesWithin(exit, shortProgramMs)) && pipes.readToEnd(options.onOutput)) {
    pipes.release();
    return exit;
  }

  const streams = (["stdout", "stderr"] as const).map((name, index) => {
    const pipe = pipes?.ends[index];
    const stream = pipe === undefined ? child[name] : new Socket({ fd: pipe.readEnd, readable: true, writable: false });
    return (stream as Readable).on("data", (chunk: Buffer) => options.onOutput(name, chunk));
  });
  const code = await exit;
  await Promise.all(streams.map((stream, index) => drain(stream, index + 1, env)));
  if (streams.every((stream) => stream.readableEnded)) pipes?.release();
  return code;
}

/**
 * A cancellation signals both the runner and the program, and on a busy machine the program can exit first. The runner
 * must wait for its own signal, or it would take the exit for a failure and start the next step.
 */
async function afterCancellation(code: number, signal: AbortSignal): Promise<number> {
  if (code !== 128 + os.signals.SIGTERM || signal.aborted) return code;

  const cancellation = Promise.withResolvers<void>();
  const onAbort = () => cancellation.resolve();
  signal.addEventListener("abort", onAbort);
  await settlesWithin(cancellation.promise, signalDelayMs);
  signal.removeEventListener("abort", onAbort);

  return code;
}

function settlesWithin(promise: Promise<unknown>, ms: number): Promise<boolean> {
  return new Promise((resolveResult) => {
    const timer = setTimeout(resolveResult, ms, false);
    const settle = () => {
      clearTimeout(timer);
      resolveResult(true);
    };

    promise.then(settle, settle);
  });
}

function waitForExit(child: ChildProcess, { signal, ownGroup, env }: ProcessOptions): Promise<number> {
  let timer: NodeJS.Timeout | undefined;
  const kill = (name: NodeJS.Signals) => {
    try {
      if (child.pid !== undefined) process.kill(ownGroup ? -child.pid : child.pid, name);
    } catch {
      // The processes have already exited.
    }
  };

  const terminate = () => {
    kill("SIGTERM");
    timer = setTimeout(kill, killGraceMs(env), "SIGKILL");
  };

  signal.addEventListener("abort", terminate);
  return new Promise<number>((resolveCode, reject) => {
    child.once("error", (error) => reject(new StepError(`cannot start ${child.spawnfile}: ${error.message}`)));
    // Node.js may report the exit before a signal that the runner has already received.
    child.once("exit", (code, name) => setImmediate(resolveCode, code ?? 128 + (name === null ? 0 : os.signals[name])));
  }).finally(() => {
    clearTimeout(timer);
    signal.removeEventListener("abort", terminate);
    if (signal.aborted && ownGroup) kill("SIGKILL");
  });
}

/**
 * Reads the rest of a stream. If a background process keeps it open, `cat` takes over, so that the process never gets
 * SIGPIPE.
 */
async function drain(stream: Readable, target: number, env: ProcessOptions["env"]): Promise<void> {
  const hasEnded = () => stream.readableEnded || stream.destroyed;
  if (hasEnded()) return;

  await new Promise<void>((done) => {
    // setImmediate lets the event loop read first, in case writing to the log has delayed it beyond the timeout.
    const timer = setTimeout(() => setImmediate(done), lingerMs);
    stream.once("close", () => {
      clearTimeout(timer);
      done();
    });
  });
  // On a busy machine, the timer can fire between the end of the stream and its close event.
  if (hasEnded()) return;

  spawn(findProgram("cat", process.env.PATH) ?? "/bin/cat", { env, stdio: [stream, target, "ignore"] })
    .on("error", () => {})
    .unref();
  stream.destroy();
}

/** Linux limits each variable, including its name (execve(2)). */
const maxVariableBytes = 128 * 1024 - 2;

function checkEnvironment(env: ProcessOptions["env"]): void {
  for (const [name, value] of Object.entries(env)) {
    const what = name.startsWith("KRT_EXPR_") ? "a value in the script" : `the variable ${name}`;
    if (`${name}${value}`.includes("\0"))
      throw new StepError(`${what} contains a NUL character, which a program cannot receive`);
    if (Buffer.byteLength(name + value) > maxVariableBytes) {
      throw new StepError(`${what} is larger than 128 KiB, which is the limit on Linux. Pass it in a file instead.`);
    }
  }
}
