/** The subcommands of `krt session` that show and signal processes, and that inspect files. */
import type { Command } from "commander";
import type { SignalName } from "#api/sessions/processes.ts";
import type { Session } from "#sdk/sessions/session.ts";
import { printable } from "#sdk/text.ts";
import { type ClusterFlags, withClusterOptions } from "../cluster/options.ts";
import type { Environment } from "../environment.ts";
import { type ExitCode, exitCodes } from "../exit-codes.ts";
import { tableLines } from "../output/table.ts";
import { withExamples } from "./command.ts";

type InSession = <T>(name: string, flags: ClusterFlags, work: (session: Session) => Promise<T>) => Promise<T>;

interface WatchFlags extends ClusterFlags {
  readonly recursive?: true;
  readonly exclude?: readonly string[];
}

export function addSessionInspection(
  group: Command,
  env: Environment,
  end: (code: ExitCode) => void,
  inSession: InSession,
): void {
  const subcommand = (name: string, description: string) =>
    group.command(name).description(description).argument("<NAME>", "name of the session");
  const printTable = (headers: readonly string[], rows: readonly (readonly unknown[])[]) => {
    const cells = rows.map((row) => row.map((cell) => printable(String(cell ?? ""))));
    for (const line of tableLines(headers, cells)) env.out.write(`${line}\n`);
  };

  const ps = subcommand("ps", "Lists the running commands of a session with their process IDs.").action(
    async (name: string, flags: ClusterFlags) => {
      const processes = await inSession(name, flags, (session) => session.listProcesses());
      const rows = processes.map(({ id, pid, background, terminal, startTime, command }) => {
        const mode = terminal ? "terminal" : background ? "background" : "foreground";
        return [id, pid, mode, startTime, command];
      });
      printTable(["ID", "PID", "MODE", "STARTED", "COMMAND"], rows);
      end(exitCodes.succeeded);
    },
  );
  withExamples(withClusterOptions(ps), env, "session ps", [["List what runs in the session lab", "session ps lab"]]);

  const signal = subcommand("signal", "Sends a signal to a running command and the rest of its process group.")
    .argument("<ID>", "ID of the command, as shown by `session ps`")
    .argument("[SIGNAL]", "name of the signal, such as SIGINT or INT", "SIGTERM")
    .action(async (name: string, id: string, signalArgument: string, flags: ClusterFlags) => {
      // The session checks the name, and its error lists the valid names.
      const full = signalArgument.toUpperCase().replace(/^(SIG)?/, "SIG") as SignalName;
      await inSession(name, flags, (session) => session.signal(id, full));
      end(exitCodes.succeeded);
    });
  withExamples(withClusterOptions(signal), env, "session signal", [
    ["Interrupt the command with the ID web", "session signal lab web SIGINT"],
  ]);

  const stat = subcommand("stat", "Shows the kind, size, mode and owner of a file in a session.")
    .argument("<PATH>", "path in the session")
    .option("-L, --dereference", "describe the target of a symbolic link instead of the link")
    .action(async (name: string, path: string, flags: ClusterFlags & { readonly dereference?: true }) => {
      const file = await inSession(name, flags, (session) => session.stat(path, { followLinks: flags.dereference }));
      const mode = file.mode.toString(8).padStart(4, "0");
      const displayName = file.target === undefined ? file.name : `${file.name} -> ${file.target}`;
      const row = [file.kind, file.sizeBytes, mode, `${file.uid}:${file.gid}`, file.modifiedAt, displayName];
      printTable(["KIND", "BYTES", "MODE", "OWNER", "MODIFIED", "NAME"], [row]);
      end(exitCodes.succeeded);
    });
  withExamples(withClusterOptions(stat), env, "session stat", [["Describe a file", "session stat lab out/result.csv"]]);

  const watch = subcommand(
    "watch",
    "Prints a line for each change in a directory of a session, until you press Ctrl-C.",
  )
    .argument("[PATH]", "directory in the session", ".")
    .option("-R, --recursive", "watch subdirectories too")
    .option(
      "--exclude <name>",
      "ignore files and directories with this name (repeatable)",
      (one: string, others: readonly string[] = []) => [...others, one],
    )
    .action(async (name: string, path: string, flags: WatchFlags) => {
      await inSession(name, flags, async (session) => {
        const { recursive, exclude } = flags;
        await using changes = await session.watch(path, { recursive, exclude, signal: env.interrupted });
        env.err.write(`krt: watching ${printable(path)}\n`);
        for await (const change of changes) env.out.write(`${change.type} ${printable(change.path)}\n`);
      });
      end(exitCodes.succeeded);
    });
  withExamples(withClusterOptions(watch), env, "session watch", [
    ["Watch a project", "session watch lab project --recursive --exclude node_modules"],
  ]);
}
