import { Type } from "@sinclair/typebox";
import { Model, Text } from "../schema/contract.ts";

/** A client assembles this result from the output and the `completed` event of a command. */
export const CommandResult = Model(
  "CommandResult",
  "The result of a command in a session, whether it succeeded or failed.",
  {
    exitCode: Type.Integer({
      description: "The exit code. If a signal ended the command, this is 128 plus the signal number.",
    }),
    stdout: Text("The standard output of the command."),
    stderr: Text("The standard error of the command."),
    message: Type.Optional(
      Type.String({
        description:
          "Explains why the command could not start (exit codes 126 and 127), or reports a limit that was exceeded.",
        "x-python-compare": false,
      }),
    ),
    signal: Type.Optional(
      Type.String({ description: "The signal that ended the command, such as `SIGKILL`.", "x-python-compare": false }),
    ),
  },
);
