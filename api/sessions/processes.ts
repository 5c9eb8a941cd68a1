/** The part of the session protocol that lists running commands and sends signals and input to them. */
import { Type } from "@sinclair/typebox";
import { Closed, Count, Flag, type Infer, Model, Text } from "../schema/contract.ts";
import { Enum, Time } from "../schema/kind.ts";
import { TerminalSize } from "./commands.ts";
import { OperationId, type SessionFeature } from "./feature.ts";

export const ProcessInfo = Model("ProcessInfo", "A command that is running in a session.", {
  id: Text("The ID of the command, which you pass to `attach` and `signal`."),
  pid: Type.Optional(Count("The process ID, as `ps` shows it in the session.")),
  command: Text("The command string or the arguments, cut to 500 characters."),
  background: Flag("Whether the command runs in the background."),
  terminal: Flag("Whether the command runs on a terminal."),
  startTime: Time("When the command started, in RFC 3339 format."),
});
export type ProcessInfo = Infer<typeof ProcessInfo>;

export const signalNames = [
  ...(["SIGHUP", "SIGINT", "SIGQUIT", "SIGABRT", "SIGKILL", "SIGUSR1", "SIGUSR2", "SIGPIPE", "SIGALRM"] as const),
  ...(["SIGTERM", "SIGCONT", "SIGSTOP", "SIGTSTP", "SIGTTIN", "SIGTTOU", "SIGWINCH"] as const),
] as const;
/** A signal that you can send to a command. */
export type SignalName = (typeof signalNames)[number];

export const processes = {
  operations: {
    listProcesses: Closed({}, { description: "Lists the running commands, oldest first." }),
    signal: Closed(
      {
        id: OperationId("The ID of the command."),
        name: Enum([...signalNames], { description: "The name of the signal." }),
      },
      { description: "Sends a signal to the process group of a running command." },
    ),
    sendInput: Closed(
      {
        id: OperationId("The ID of a command that was started with `input`."),
        data: Type.Optional(
          Type.String({
            description: "The bytes, in Base64.",
            pattern: "^[A-Za-z0-9+/]*={0,2}$",
            "x-expected": "Base64",
          }),
        ),
        end: Type.Optional(Flag("Whether to close the input afterwards.")),
        terminal: Type.Optional(Type.Object(TerminalSize.properties, { description: "The new size of the terminal." })),
      },
      {
        description:
          "Appends to the input of a running command. Unlike `input` messages, this needs no offset, so several clients can take turns.",
      },
    ),
  },
  results: { processes: Type.Array(ProcessInfo, { description: "The running commands." }) },
} satisfies SessionFeature;
