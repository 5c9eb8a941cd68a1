/** The part of the session protocol that runs commands. */
import { Type } from "@sinclair/typebox";
import { Closed, exactlyOneOf, Flag, type Infer, Model, Text } from "../schema/contract.ts";
import { Enum, MapOf } from "../schema/kind.ts";
import { type SessionFeature, SessionPath, TimeoutMs } from "./feature.ts";

export const TerminalSize = Type.Object({
  columns: Type.Integer({ description: "The width of the terminal in characters.", minimum: 1, maximum: 10_000 }),
  rows: Type.Integer({ description: "The height of the terminal in lines.", minimum: 1, maximum: 10_000 }),
});
export type TerminalSize = Infer<typeof TerminalSize>;

export const CommandOperation = Closed(
  {
    argv: Type.Optional(Type.Array(Type.String(), { description: "The program and its arguments.", minItems: 1 })),
    shell: Type.Optional(Text("A command string. It runs in bash if the image has bash, and in `sh` otherwise.")),
    directory: Type.Optional(SessionPath("Where the command runs. Defaults to the working directory of the session.")),
    env: Type.Optional(MapOf(Type.String(), { description: "Environment variables in addition to the Run's." })),
    input: Type.Optional(Flag("Whether standard input arrives in `input` messages.")),
    terminal: Type.Optional(
      Type.Object(TerminalSize.properties, {
        description: "Runs the command on a terminal of this size. It then does not wait for other commands.",
      }),
    ),
    background: Type.Optional(
      Flag(
        "Runs the command outside the queue and without a default timeout. While no client is attached, only its latest output is kept.",
      ),
    ),
    timeoutMs: Type.Optional(
      TimeoutMs("Milliseconds, including the time in the queue. Defaults to the session's `operationTimeout`."),
    ),
  },
  { description: "Runs a program.", ...exactlyOneOf("argv", "shell") },
);
export type CommandOperation = Infer<typeof CommandOperation>;

export const OperationInfo = Model("OperationInfo", "An operation that the session knows.", {
  id: Text("The ID of the operation."),
  state: Enum(["Waiting", "Running", "Done"], { description: "`Waiting`, `Running` or `Done`." }),
  terminal: Flag("Whether the command runs on a terminal."),
  background: Type.Optional(Flag("Whether the command runs in the background.")),
  text: Text("The command, for display."),
});
export type OperationInfo = Infer<typeof OperationInfo>;

export const CommandExit = Model("CommandExit", "How a command that you started with `spawn` ended.", {
  exitCode: Type.Integer({
    description: "The exit code. If a signal ended the command, this is 128 plus the signal number.",
  }),
  signal: Type.Optional(Text("The signal that ended the command, such as `SIGKILL`.")),
  message: Type.Optional(
    Text("Explains why the command could not start, ran out of memory, or was denied a file in `/tmp`."),
  ),
});

export const commands = {
  operations: { command: CommandOperation },
  results: {
    exitCode: Type.Integer({
      description: "The exit code of a command, or 128 plus the signal number if a signal killed it.",
    }),
    signal: Text("The signal that killed a command, such as `SIGKILL`."),
    message: Text("Human-readable details, for example that memory ran out."),
  },
  messages: { resize: Type.Object(TerminalSize.properties, { description: "Resizes the terminal of a command." }) },
} satisfies SessionFeature;
