/** Adapter: starts one process on a terminal of its own. */
import { type Command, signalNames } from "#runtime/executor/children.ts";
import type { ProcessListener, RunningProcess } from "#runtime/executor/process.ts";
import { ProcessInput } from "#runtime/executor/process-input.ts";
import type { TerminalSize } from "#runtime/executor-client.ts";

/**
 * Starts a process that leads a session and group of its own, whose controlling terminal it gets. What it prints is all stdout.
 *
 * @throws when there is no terminal to be had. A program that cannot be started says so on its terminal, with exit code 1.
 */
export async function startOnTerminal(
  command: Command,
  size: TerminalSize,
  listener: ProcessListener,
): Promise<RunningProcess> {
  // Loaded by the first who needs it: an executor without terminals stays small.
  const { spawn } = await import("@lydell/node-pty");
  const env = Object.fromEntries(Object.entries(command.env).filter(([, value]) => value !== undefined));
  const terminal = spawn(command.file, [...command.args], {
    cwd: command.workingDir,
    env,
    name: env.TERM ?? "xterm-256color",
    cols: size.columns,
    rows: size.rows,
    encoding: null,
  });
  // Without an encoding the pieces are bytes, whatever the types of the package say.
  terminal.onData((data: string | Uint8Array) => listener.output("stdout", Buffer.from(data)));
  // Comes when the terminal is closed: after all output.
  terminal.onExit(({ exitCode, signal }) => {
    listener.closed();
    listener.exited(exitCode, signal ? (signalNames.get(signal) ?? String(signal)) : null);
  });
  return {
    pid: terminal.pid,
    pause: () => terminal.pause(),
    resume: () => terminal.resume(),
    abandonOutput() {},
    input: new ProcessInput(keyboard(terminal), ({ columns, rows }) => terminal.resize(columns, rows)),
  };
}

/** Ctrl-D: how a terminal says that nothing follows. */
const endOfInput = Buffer.of(4);

/** Bytes are taken as they are, whatever the types of the package say. */
interface Keyboard {
  write(data: string | Uint8Array): void;
}

function keyboard(terminal: Keyboard) {
  return {
    write(data: Uint8Array, done: () => void) {
      terminal.write(data);
      done();
    },
    end: () => terminal.write(endOfInput),
    on() {},
  };
}
