/** Adapter: the two ways to start a child process. Both make it the leader of a new session and process group. */
import { spawn } from "node:child_process";
import { closeSync } from "node:fs";
import { Socket } from "node:net";
import { constants } from "node:os";
import type { Readable, Writable } from "node:stream";
import { findProgram } from "#runtime/executor/interpreter.ts";
import type { Libc } from "#runtime/executor/libc.ts";
import { closePipe, type Pipe } from "#runtime/executor/pipes.ts";

export interface Command {
  readonly file: string;
  readonly args: readonly string[];
  readonly workingDir: string;
  readonly env: Readonly<Record<string, string | undefined>>;
  /** Standard input is fed by us; otherwise it is /dev/null. */
  readonly input?: boolean;
}

export interface Child {
  readonly pid: number;
  readonly stdin: Writable | null;
  /** Where it got no pipes. */
  readonly sockets?: readonly [stdout: Readable | null, stderr: Readable | null];
}

export type Exited = (code: number | null, signal: string | null) => void;

/** Of two names for a number the first, as Node has it: SIGABRT, not SIGIOT. */
export const signalNames: ReadonlyMap<number, string> = new Map(
  Object.entries(constants.signals)
    .map(([name, number]) => [number, name] as const)
    .reverse(),
);

/**
 * The quick way, for a program that simply starts. What takes the lore of execvp(3) or ends in an error is left to
 * {@link forkChild}: a relative directory in PATH, a script without `#!`, a program that is not there.
 *
 * @returns undefined when nothing was started
 */
export function spawnChild(
  libc: Libc,
  command: Command,
  pipes: readonly [Pipe, Pipe],
  exited: Exited,
): Child | undefined {
  const { file, workingDir, env } = command;
  const path = file.includes("/") ? file : isAbsolute(env.PATH) ? findProgram(file, env.PATH) : undefined;
  const argv = [file, ...command.args];
  const environment: string[] = [];
  for (const name in env) if (env[name] !== undefined) environment.push(`${name}=${env[name]}`);
  if (path === undefined || hasZero(workingDir) || argv.some(hasZero) || environment.some(hasZero)) return undefined;

  const input = command.input ? libc.pipe() : undefined;
  const stdio = { input: input?.readEnd, stdout: pipes[0].writeEnd, stderr: pipes[1].writeEnd };
  let stdin: Socket | null = null;
  const pid = libc.spawn({ path, argv, environment, workingDir, stdio }, (status) => {
    stdin?.destroy();
    // wait(2): the signal in the lowest seven bits, the exit code in the second byte.
    const signal = status & 0x7f;
    if (signal === 0) exited(status >> 8, null);
    else exited(null, signalNames.get(signal) ?? `SIG${signal}`);
  });
  if (pid === undefined) {
    if (input !== undefined) closePipe(input);
    return undefined;
  }
  if (input !== undefined) {
    closeSync(input.readEnd);
    stdin = new Socket({ fd: input.writeEnd, readable: false, writable: true });
  }
  return { pid, stdin };
}

const isAbsolute = (path: string | undefined) => path !== undefined && !/(^|:)(?!\/)/.test(path);
const hasZero = (text: string) => text.includes("\0");

/**
 * Node's own way.
 *
 * @throws the error of the system, with its `code`, when the program cannot be started.
 */
export function forkChild(
  command: Command,
  pipes: readonly [Pipe, Pipe] | undefined,
  exited: Exited,
): Child | Promise<never> {
  const child = spawn(command.file, [...command.args], {
    cwd: command.workingDir,
    env: command.env,
    detached: true,
    stdio: [command.input ? "pipe" : "ignore", pipes?.[0].writeEnd ?? "pipe", pipes?.[1].writeEnd ?? "pipe"],
  });
  const { pid } = child;
  if (pid === undefined) return new Promise((_, reject) => child.once("error", reject));
  child.on("error", () => {}); // of signals sent through the child object, which we never do
  child.on("exit", exited);
  return { pid, stdin: child.stdin, sockets: [child.stdout, child.stderr] };
}
