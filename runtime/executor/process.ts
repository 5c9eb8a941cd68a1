/** Adapter: starts one process and reads its output. */
import { type ChildProcess, spawn } from "node:child_process";
import { Socket } from "node:net";
import type { Readable } from "node:stream";
import { BlockingEnds } from "#runtime/executor/blocking.ts";
import { closePipe, type Pipe } from "#runtime/executor/pipes.ts";
import { ProcessInput } from "#runtime/executor/process-input.ts";
import type { OutputStream } from "#runtime/executor-client.ts";

export interface Command {
  readonly file: string;
  readonly args: readonly string[];
  readonly workingDir: string;
  readonly env: Readonly<Record<string, string | undefined>>;
  /** Standard input comes by {@link RunningProcess.input}; otherwise it is /dev/null. */
  readonly input?: boolean;
}

export interface ProcessListener {
  output(stream: OutputStream, bytes: Uint8Array): void;
  /** The process has ended; its output may still be coming. */
  exited(code: number | null, signal: string | null): void;
  /** Both streams are at their end: nobody holds their writing ends any more. */
  closed(): void;
}

export interface RunningProcess {
  readonly pid: number;
  /** Reads no output for now; a process that writes more than a pipe holds stands still. */
  pause(): void;
  resume(): void;
  /** Tells no more output. What lives on may go on printing, and is not ended by SIGPIPE. */
  abandonOutput(): void;
  /** Absent where standard input is /dev/null. */
  readonly input?: ProcessInput;
}

/**
 * Starts a process that leads a session and group of its own.
 *
 * @param pipes for stdout and stderr; they belong to this function from the call on. Without them sockets are used.
 * @throws the error of the system, with its `code`, when the program cannot be started.
 */
export async function startProcess(
  command: Command,
  pipes: readonly [Pipe, Pipe] | undefined,
  listener: ProcessListener,
): Promise<RunningProcess> {
  let child: ChildProcess;
  try {
    child = spawn(command.file, [...command.args], {
      cwd: command.workingDir,
      env: command.env,
      detached: true,
      stdio: [command.input ? "pipe" : "ignore", pipes?.[0].writeEnd ?? "pipe", pipes?.[1].writeEnd ?? "pipe"],
    });
  } catch (error) {
    for (const pipe of pipes ?? []) closePipe(pipe);
    throw error;
  }
  const { pid } = child;
  if (pid === undefined) {
    for (const pipe of pipes ?? []) closePipe(pipe);
    throw await new Promise<Error>((resolve) => child.once("error", resolve));
  }
  child.on("error", () => {}); // of signals sent through the child object, which we never do
  const ends = new BlockingEnds(pipes?.map(({ writeEnd }) => writeEnd) ?? []);
  child.on("exit", (code, signal) => {
    ends.close();
    listener.exited(code, signal);
  });
  const streams = [streamOf(child.stdout, pipes?.[0]), streamOf(child.stderr, pipes?.[1])];
  let open = streams.length;
  for (const [index, stream] of streams.entries()) {
    const name = index === 0 ? "stdout" : "stderr";
    stream.on("data", (bytes: Buffer) => {
      ends.look();
      listener.output(name, bytes);
    });
    stream.on("error", () => {}); // a reset of the other side is its end, and `close` follows
    stream.on("close", () => {
      if (--open === 0) listener.closed();
    });
  }
  return {
    pid,
    pause() {
      for (const stream of streams) stream.pause();
    },
    resume() {
      for (const stream of streams) stream.resume();
    },
    abandonOutput() {
      for (const stream of streams) stream.removeAllListeners("data").resume();
    },
    ...(child.stdin !== null && { input: new ProcessInput(child.stdin) }),
  };
}

function streamOf(socket: Readable | null, pipe: Pipe | undefined): Readable {
  if (pipe !== undefined) return new Socket({ fd: pipe.readEnd, readable: true, writable: false });
  if (socket === null) throw new Error("the child has no output stream");
  return socket;
}
