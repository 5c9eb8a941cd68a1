import type { Command } from "commander";
import { runs } from "#api/resources.ts";
import { isTerminal } from "#api/runs/spec.ts";
import { apiServerSessions } from "#sdk/sessions/api-server-route.ts";
import { openedSession } from "#sdk/sessions/client.ts";
import { type OpenSessionOptions, openSession } from "#sdk/sessions/open.ts";
import type { Session } from "#sdk/sessions/session.ts";
import { untilAborted } from "#util/aborted.ts";
import { type ClusterContext, inCluster } from "../cluster/context.ts";
import { bareName } from "../cluster/object-name.ts";
import { type ClusterFlags, withClusterOptions } from "../cluster/options.ts";
import type { Environment } from "../environment.ts";
import { CliError } from "../errors.ts";
import { exitCodes } from "../exit-codes.ts";
import { addVerbs, verbs } from "../kinds/commands.ts";
import { kinds } from "../kinds/kinds.ts";
import type { VerbFlags } from "../kinds/types.ts";
import { tableLines } from "../output/table.ts";
import { copy, parseCopy } from "../sessions/copy.ts";
import { checkExecFlags, commandIn } from "../sessions/exec-words.ts";
import {
  attachTerminal,
  defaultShell,
  detach,
  follow,
  requireTerminal,
  terminalSize,
} from "../sessions/interactive.ts";
import { defaultOpenTimeoutMs, type OpenTimeoutFlags, reportWaiting, withOpenTimeout } from "../sessions/opening.ts";
import { addPortCommands } from "../sessions/port-commands.ts";
import { addSnapshotCommands } from "../sessions/snapshots.ts";
import { type AddCommand, duration, labelOption, pairs, wholeNumber, withExamples } from "./command.ts";
import { type ProgramFlags, programSettings, withProgramOptions } from "./program-options.ts";
import { addSessionCode } from "./session-code.ts";
import { addSessionInspection } from "./session-inspect.ts";
import { addSessionTimeout } from "./session-timeout.ts";

interface StartFlags extends ClusterFlags, ProgramFlags, OpenTimeoutFlags {
  readonly runtime: string;
  readonly name?: string;
  readonly label?: Readonly<Record<string, string>>;
  readonly isolated?: true;
  readonly snapshot?: string;
  readonly pauseOnDrain?: true;
  readonly parallel?: number;
  readonly idleTimeout?: number;
  readonly timeout?: number;
}

interface ExecFlags extends ClusterFlags {
  readonly stdin?: true;
  readonly background?: true;
  readonly shell?: string;
  readonly directory?: string;
  readonly env?: Readonly<Record<string, string>>;
  readonly timeout?: number;
}

interface CloseFlags extends ClusterFlags {
  readonly now?: true;
}

/** `krt session` */
export const addSession: AddCommand = (parent, env, end) => {
  const group = parent
    .command("session")
    .description("run commands and work with files in a long-lived sandbox on a warm Pod");
  group.showHelpAfterError(`     See ${env.invokedAs} session --help.`);
  const subcommand = (name: string, description: string) => group.command(name).description(description);

  const start = subcommand("start", "Opens a session, and prints its name when it is ready for commands.")
    .option("-r, --runtime <name>", "Runtime to use", "bash")
    .option("--name <name>", "name of the session (default: a generated name)")
    .addOption(labelOption("session"))
    .option("--isolated", "use a fresh Pod, and delete it when the session ends")
    .option("--snapshot <name>", "start with the files of this snapshot")
    .option("--pause-on-drain", "pause the session when its Pod drains, instead of losing its files")
    .option("--parallel <number>", "maximum number of concurrent commands (default: 1)", wholeNumber(1, 32))
    .option("--idle-timeout <duration>", "close the session after it has been idle for this long", duration)
    .option("--timeout <duration>", "close the session after this long, even if it is in use", duration)
    .action(async (flags: StartFlags) => {
      await inCluster(flags, env, async (cluster) => {
        const session = await openSession(optionsOf(flags, env), cluster);
        session.disconnect();
        env.out.write(`${session.run.name}\n`);
      });
      end(exitCodes.succeeded);
    });
  withProgramOptions(start, "all commands in the session");
  withExamples(withClusterOptions(withOpenTimeout(start)), env, "session start", [
    ["Open a session on the default Runtime, bash", "session start"],
    ["Open a named session that closes after 30 idle minutes", "session start -r python --name lab --idle-timeout 30m"],
  ]);

  const exec = subcommand("exec", "Runs a command in a session, streams its output, and exits with its exit code.")
    .argument("<NAME>", "name of the session")
    .argument("<COMMAND...>", "command and its arguments, after --; a single argument is run by the shell")
    .option("-i, --stdin", "pass standard input to the command")
    .option("--directory <path>", "working directory (default: the session's directory)")
    .option("--env <name=value>", "set an environment variable for this command (repeatable)", pairs)
    .option(
      "--shell <program>",
      "shell that runs a command string (default: bash, in which echo handles backslashes as sh does; or sh if the image has no bash)",
    )
    .option("--background", "start the command in the background, print its ID, and exit without waiting")
    .option(
      "--timeout <duration>",
      "time limit, including time spent in the queue (default: the session's command timeout)",
      duration,
    )
    .passThroughOptions()
    .action(async (name: string, commandArgs: string[], _: unknown, self: Command) => {
      const command = commandIn(commandArgs, self);
      const flags = self.opts<ExecFlags>();
      checkExecFlags(flags, command);
      const options = {
        shell: flags.shell,
        background: flags.background,
        directory: flags.directory,
        env: flags.env,
        timeoutSeconds: flags.timeout && flags.timeout / 1000,
        input: flags.stdin === true,
      };
      const run = (session: Session) => {
        const running = session.spawn(command, options);
        return flags.background ? detach(running, env) : follow(running, env, flags.stdin === true);
      };

      end(await inSession(name, flags, run));
    });
  withExamples(withClusterOptions(exec), env, "session exec", [
    ["Run a command", "session exec lab -- pip install pandas"],
    ["Run a shell pipeline", "session exec lab 'ls | wc -l'"],
    ["Start a server in the background", "session exec lab --background -- python3 -m http.server"],
    ["Pass standard input to a command", "session exec -i lab -- tar xz < files.tar.gz"],
  ]);

  const shell = subcommand(
    "shell",
    "Opens an interactive shell in a session. If you omit the name, opens a new session that closes when the shell exits.",
  )
    .argument("[NAME]", "name of the session")
    .option("-r, --runtime <name>", "Runtime to use for a new session", "bash")
    .option("--command <text>", "shell to run", defaultShell)
    .action(async (name: string | undefined, flags: StartFlags & { readonly command: string }) => {
      requireTerminal(env);
      const run = (session: Session) =>
        attachTerminal(session.spawn(flags.command, { input: true, terminal: terminalSize(env) }), env);
      if (name !== undefined) return end(await inSession(name, flags, run));

      const inNew = async (cluster: ClusterContext) => {
        const session = await openSession(optionsOf(flags, env), cluster);
        try {
          return await run(session);
        } finally {
          await session.close();
        }
      };

      end(await inCluster(flags, env, inNew));
    });
  withExamples(withClusterOptions(withOpenTimeout(shell)), env, "session shell", [
    ["Open a shell in a new session", "session shell --runtime bash"],
    ["Open a shell in an existing session", "session shell lab"],
  ]);

  const cp = subcommand(
    "cp",
    "Copies files and directories to or from a session. If TO is an existing directory or ends with a slash, FROM is copied " +
      "into it. DIRECTORY/. copies only the contents. An upload skips .git, and the untracked files that Git ignores or that may " +
      "contain secrets, such as .env. To copy such a file, name it. If an entry cannot be copied, the copy continues, and the exit code is 1.",
  )
    .summary("Copies files and directories to or from a session.")
    .argument("<FROM>", "source: a local path, or NAME:PATH in a session")
    .argument("<TO>", "destination: a local path, or NAME:PATH in a session")
    .action(async (from: string, to: string, flags: ClusterFlags) => {
      const endpoints = parseCopy(from, to);
      await inSession(endpoints.name, flags, async (session) => {
        // Disconnecting fails the transfer, which then removes its partial file.
        void untilAborted(env.interrupted).then(() => session.disconnect());
        await copy(env.copies, session, endpoints, (line) => env.err.write(line)).catch((error: unknown) => {
          throw env.interrupted.reason ?? error;
        });
      });
      end(exitCodes.succeeded);
    });
  withExamples(withClusterOptions(cp), env, "session cp", [
    ["Copy a directory to the session lab", "session cp ./data lab:data"],
    ["Copy a file from the session", "session cp lab:out/result.csv ."],
  ]);

  const attach = subcommand(
    "attach",
    "Attaches to a command that is running in a session, for example to reconnect to a shell after losing the connection.",
  )
    .argument("<NAME>", "name of the session")
    .argument("[ID]", "ID of the command, as shown by `session list NAME` (default: the only running command)")
    .action(async (name: string, id: string | undefined, flags: ClusterFlags) => {
      const run = async (session: Session) => {
        const running = (await session.operations()).filter(({ state }) => state !== "Done");
        const found = running.filter((one) => id === undefined || one.id === id);
        const [only] = found;
        if (only === undefined || found.length > 1) {
          const ids = running.map((one) => `${one.id}: ${one.text}`);
          throw new CliError(
            id === undefined
              ? `${running.length} commands are running in session ${name}`
              : `command ${id} is not running in session ${name}`,
            {
              details: ids,
              ...(ids.length > 0 && { advice: "Specify one of these IDs." }),
            },
          );
        }

        const command = session.attach(only.id);
        if (!only.terminal) return follow(command, env, false);

        requireTerminal(env);
        command.resize(terminalSize(env));
        return attachTerminal(command, env);
      };

      end(await inSession(name, flags, run));
    });
  withExamples(withClusterOptions(attach), env, "session attach", [
    ["Attach to the only running command", "session attach lab"],
  ]);

  const { list } = addVerbs(kinds.sessions, group, env, end);
  list
    .description("Lists open sessions. If you give a name, lists the commands in that session.")
    .argument("[NAME]", "name of a session")
    .option("--show-labels", "show the labels of each session")
    .action(async (name: string | undefined, flags: VerbFlags) => {
      if (name === undefined) {
        return end(await (await verbs.list.load())({ words: [], flags, parent: kinds.sessions }, env));
      }

      const { namespace: _, context: __, kubeconfig: ___, ...others } = flags;
      if (Object.keys(others).length > 0) {
        const advice = "Omit the name to list sessions.";
        throw new CliError("flags such as --selector and --output do not apply to the commands in a session", {
          advice,
        });
      }

      env.out.write((await inSession(name, flags, listOperations)).map((line) => `${line}\n`).join(""));
      end(exitCodes.succeeded);
    });

  addSessionCode(group, env, end, inSession);

  addSessionInspection(group, env, end, inSession);

  addSessionTimeout(group, env, end);

  addPortCommands(group, env, end, inSession);

  addSnapshotCommands(group, env, end, inSession);

  const close = subcommand("close", "Closes sessions. Running commands finish first, and then artifacts are stored.")
    .argument("<NAME...>", "names of sessions")
    .option("--now", "cancel running commands instead of letting them finish")
    .action(async (names: string[], flags: CloseFlags) => {
      const mode = flags.now ? "Immediate" : "Drain";
      await inCluster(flags, env, async ({ client, namespace }) => {
        for (const name of names) {
          const ref = { name: bareName(runs, name), namespace };
          const { spec, status } = await client.of(runs).get(ref);
          if (spec.mode?.session === undefined) {
            const advice = `To stop it, run \`${env.invokedAs} cancel ${ref.name}\`.`;
            throw new CliError(`Run "${ref.name}" is not a session`, { advice, exitCode: exitCodes.rejected });
          }

          if (!isTerminal(status?.phase)) await client.of(runs).patch(ref, { spec: { termination: { mode } } });
        }
      });
      end(exitCodes.succeeded);
    });
  withExamples(withClusterOptions(close), env, "session close", [
    ["Close a session immediately", "session close --now lab"],
  ]);

  async function inSession<T>(text: string, flags: ClusterFlags, work: (session: Session) => Promise<T>): Promise<T> {
    return inCluster(flags, env, async (cluster) => {
      const options = { signal: env.interrupted, onWaiting: reportWaiting(env) };
      const session = await openedSession(bareName(runs, text), apiServerSessions(cluster), options);
      try {
        return await work(session);
      } finally {
        session.disconnect();
      }
    });
  }
};

function optionsOf(flags: StartFlags, environment: Environment): OpenSessionOptions {
  const { runtime, name, parallel, idleTimeout, timeout, isolated, openTimeout } = flags;
  const idleTimeoutSeconds = idleTimeout === undefined ? undefined : Math.max(1, Math.round(idleTimeout / 1000));
  return {
    runtime,
    name,
    labels: flags.label,
    ...programSettings(flags),
    snapshot: flags.snapshot,
    pauseOnDrain: flags.pauseOnDrain,
    parallelism: parallel,
    idleTimeoutSeconds,
    timeoutSeconds: timeout && timeout / 1000,
    isolation: isolated && "Pod",
    signal: environment.interrupted,
    openTimeoutSeconds: (openTimeout ?? defaultOpenTimeoutMs) / 1000,
    onWaiting: reportWaiting(environment),
  };
}

async function listOperations(session: Session): Promise<readonly string[]> {
  const rows = (await session.operations()).map(({ id, state, terminal, text }) => [
    id,
    state,
    terminal ? "yes" : "",
    text,
  ]);
  return tableLines(["ID", "STATE", "TERMINAL", "COMMAND"], rows);
}
