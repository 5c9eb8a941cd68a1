import type { Command } from "commander";
import { runs } from "#api/resources.ts";
import { isTerminal, unfinishedRuns } from "#api/runs.ts";
import { createHandle } from "#sdk/cluster/handle.ts";
import { executedRun } from "#sdk/runs/handle.ts";
import { type OpenSessionOptions, openSession } from "#sdk/sessions/open.ts";
import { onNewReason } from "#sdk/sessions/opening.ts";
import { joinSession, type Session, whenReady } from "#sdk/sessions/session.ts";
import { aborted } from "../aborted.ts";
import { bareName } from "../cluster/object-name.ts";
import { type ClusterFlags, withClusterOptions } from "../cluster/options.ts";
import { inCluster, type Session as Talk } from "../cluster/session.ts";
import type { Environment } from "../environment.ts";
import { CliError } from "../errors.ts";
import { exitCodes } from "../exit-codes.ts";
import { tableLines } from "../output/table.ts";
import { copy, parseCopy } from "../sessions/copy.ts";
import { checkExecFlags, commandIn } from "../sessions/exec-words.ts";
import { detach, follow, putThrough, requireTerminal, terminalSize } from "../sessions/interactive.ts";
import { defaultOpenTimeoutMs, type OpenTimeoutFlags, reportWaiting, withOpenTimeout } from "../sessions/opening.ts";
import { type AddCommand, duration, pairs, wholeNumber, withExamples } from "./command.ts";

interface StartFlags extends ClusterFlags, OpenTimeoutFlags {
  readonly runtime: string;
  readonly name?: string;
  readonly env?: Readonly<Record<string, string>>;
  readonly isolated?: true;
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
    .description("sandboxes that stay: commands and files in a warm Pod, one after the other");
  group.showHelpAfterError(`     See ${env.invokedAs} session --help.`);
  const subcommand = (name: string, description: string) => group.command(name).description(description);

  const start = subcommand("start", "Opens a session, and prints its name once it takes commands.")
    .option("-r, --runtime <name>", "Runtime whose Pods it uses", "bash")
    .option("--name <name>", "name of the session (default: the server makes one up)")
    .option("--env <name=value>", "variable of all its commands; may be given several times", pairs)
    .option("--isolated", "on a fresh Pod of its own, which is thrown away after it")
    .option("--parallel <number>", "commands that run at a time (default: 1)", wholeNumber(1, 32))
    .option("--idle-timeout <duration>", "end it when nothing was asked of it for so long", duration)
    .option("--timeout <duration>", "end it after so long in any case", duration)
    .action(async (flags: StartFlags) => {
      await inCluster(flags, env, async (talk) => {
        const session = await openSession(optionsOf(flags, env), talk);
        session.disconnect();
        env.out.write(`${session.run.name}\n`);
      });
      end(exitCodes.succeeded);
    });
  withExamples(withClusterOptions(withOpenTimeout(start)), env, "session start", [
    ["On the Runtime bash", "session start"],
    ["One that goes when nobody needs it any more", "session start -r python --name lab --idle-timeout 30m"],
  ]);

  const exec = subcommand("exec", "Runs a command in a session, shows what it prints, and ends with its exit code.")
    .argument("<NAME>", "name of the session")
    .argument("<COMMAND...>", "command and its arguments, after --; a single argument is run by the shell")
    .option("-i, --stdin", "pass standard input on")
    .option("--directory <path>", "where it runs (default: the directory of the session)")
    .option("--env <name=value>", "variable of this command; may be given several times", pairs)
    .option("--shell <program>", "shell that runs a command string (default: bash if the image has it, otherwise sh)")
    .option("--background", "start the command beside the others, print its id, and do not wait for it")
    .option("--timeout <duration>", "timeout, including the time in the queue (default: the session's)", duration)
    .passThroughOptions()
    .action(async (name: string, given: string[], _: unknown, self: Command) => {
      const command = commandIn(given, self);
      const flags = self.opts<ExecFlags>();
      checkExecFlags(flags, command);
      const options = {
        shell: flags.shell,
        background: flags.background,
        directory: flags.directory,
        env: flags.env,
        timeoutMs: flags.timeout,
        input: flags.stdin === true,
      };
      const run = (session: Session) => {
        const running = session.spawn(command, options);
        return flags.background ? detach(running, env) : follow(running, env, flags.stdin === true);
      };
      end(await inSession(name, flags, run));
    });
  withExamples(withClusterOptions(exec), env, "session exec", [
    ["A command", "session exec lab -- pip install pandas"],
    ["A command string", "session exec lab 'ls | wc -l'"],
    ["A server that keeps running", "session exec lab --background -- python3 -m http.server"],
    ["With standard input", "session exec -i lab -- tar xz < files.tar.gz"],
  ]);

  const shell = subcommand(
    "shell",
    "Opens a terminal in a session; without a name in a new one, which ends with the shell.",
  )
    .argument("[NAME]", "name of the session")
    .option("-r, --runtime <name>", "Runtime of a new session", "bash")
    .option("--command <text>", "shell to run", "if command -v bash > /dev/null; then exec bash; else exec sh; fi")
    .action(async (name: string | undefined, flags: StartFlags & { readonly command: string }) => {
      requireTerminal(env);
      const run = (session: Session) =>
        putThrough(session.spawn(flags.command, { input: true, terminal: terminalSize(env) }), env);
      if (name !== undefined) return end(await inSession(name, flags, run));
      const inNew = async (talk: Talk) => {
        const session = await openSession(optionsOf(flags, env), talk);
        try {
          return await run(session);
        } finally {
          await session.close();
        }
      };
      end(await inCluster(flags, env, inNew));
    });
  withExamples(withClusterOptions(withOpenTimeout(shell)), env, "session shell", [
    ["A prompt on a warm Pod", "session shell --runtime bash"],
    ["In a session that is there", "session shell lab"],
  ]);

  const cp = subcommand("cp", "Copies files and directories to a session, or from one.")
    .argument("<FROM>", "file or directory here, or NAME:PATH in a session")
    .argument("<TO>", "the other side")
    .action(async (from: string, to: string, flags: ClusterFlags) => {
      const ends = parseCopy(from, to);
      await inSession(ends.name, flags, async (session) => {
        // Disconnecting fails the transfer, which then removes its partial file.
        void aborted(env.interrupted).then(() => session.disconnect());
        await copy(env.copies, session, ends, (line) => env.err.write(line)).catch((error: unknown) => {
          throw env.interrupted.reason ?? error;
        });
      });
      end(exitCodes.succeeded);
    });
  withExamples(withClusterOptions(cp), env, "session cp", [
    ["A directory to the session lab", "session cp ./data lab:data"],
    ["A file from it", "session cp lab:out/result.csv ."],
  ]);

  const attach = subcommand(
    "attach",
    "Goes on with a command that runs in a session: a shell whose connection was lost, for example.",
  )
    .argument("<NAME>", "name of the session")
    .argument("[ID]", "id of the command, as `list NAME` shows it (default: the only one that runs)")
    .action(async (name: string, id: string | undefined, flags: ClusterFlags) => {
      const run = async (session: Session) => {
        const running = (await session.operations()).filter(({ state }) => state !== "Done");
        const found = running.filter((one) => id === undefined || one.id === id);
        const [only] = found;
        if (only === undefined || found.length > 1) {
          const ids = running.map((one) => `${one.id}: ${one.text}`);
          throw new CliError(
            id === undefined ? `${running.length} commands run in ${name}` : `no command ${id} runs in ${name}`,
            {
              details: ids,
              ...(ids.length > 0 && { advice: "Name one of them." }),
            },
          );
        }
        const command = session.attach(only.id);
        if (!only.terminal) return follow(command, env, false);
        requireTerminal(env);
        command.resize(terminalSize(env));
        return putThrough(command, env);
      };
      end(await inSession(name, flags, run));
    });
  withExamples(withClusterOptions(attach), env, "session attach", [
    ["The only command that runs", "session attach lab"],
  ]);

  const list = subcommand("list", "Lists open sessions; with a name, what runs in that one.")
    .alias("ls")
    .argument("[NAME]", "name of a session")
    .action(async (name: string | undefined, flags: ClusterFlags) => {
      const lines =
        name === undefined ? await inCluster(flags, env, listSessions) : await inSession(name, flags, listOperations);
      env.out.write(lines.map((line) => `${line}\n`).join(""));
      end(exitCodes.succeeded);
    });
  withExamples(withClusterOptions(list), env, "session list", [["What runs in the session lab", "session list lab"]]);

  const close = subcommand("close", "Ends sessions: what runs is finished, artifacts are stored.")
    .argument("<NAME...>", "names of sessions")
    .option("--now", "cancel what runs")
    .action(async (names: string[], flags: CloseFlags) => {
      const mode = flags.now ? "Immediate" : "Drain";
      await inCluster(flags, env, async ({ client, namespace }) => {
        for (const name of names) {
          const ref = { name: bareName(runs, name), namespace };
          const { spec, status } = await client.of(runs).get(ref);
          if (spec.mode?.session === undefined) {
            const advice = `\`${env.invokedAs} cancel ${ref.name}\` ends it.`;
            throw new CliError(`Run "${ref.name}" is not a session`, { advice, exitCode: exitCodes.refused });
          }
          if (!isTerminal(status?.phase)) await client.of(runs).patch(ref, { spec: { termination: { mode } } });
        }
      });
      end(exitCodes.succeeded);
    });
  withExamples(withClusterOptions(close), env, "session close", [["At once", "session close --now lab"]]);

  async function inSession<T>(text: string, flags: ClusterFlags, work: (session: Session) => Promise<T>): Promise<T> {
    return inCluster(flags, env, async (talk) => {
      const name = bareName(runs, text);
      await whenReady(name, talk, env.interrupted, onNewReason(name, reportWaiting(env)));
      const session = await joinSession(createHandle(executedRun, name, talk), talk, env.interrupted);
      try {
        return await work(session);
      } finally {
        session.disconnect();
      }
    });
  }
};

function optionsOf(flags: StartFlags, environment: Environment): OpenSessionOptions {
  const { runtime, name, env, parallel, idleTimeout, timeout, isolated, openTimeout } = flags;
  const idleTimeoutSeconds = idleTimeout === undefined ? undefined : Math.max(1, Math.round(idleTimeout / 1000));
  return {
    runtime,
    name,
    env,
    parallelism: parallel,
    idleTimeoutSeconds,
    timeoutMs: timeout,
    isolation: isolated && "Pod",
    signal: environment.interrupted,
    openTimeoutMs: openTimeout ?? defaultOpenTimeoutMs,
    onWaiting: reportWaiting(environment),
  };
}

async function listSessions({ client, namespace }: Talk): Promise<readonly string[]> {
  const { items } = await client.of(runs).list({ namespace, fieldSelector: unfinishedRuns });
  const open = items.filter(({ spec }) => spec.mode?.session !== undefined);
  const rows = open.map(({ metadata, spec, status }) => [
    metadata.name,
    status?.phase ?? "Pending",
    spec.runtime,
    status?.assignedPod ?? "",
    metadata.creationTimestamp ?? "",
  ]);
  return tableLines(["NAME", "PHASE", "RUNTIME", "POD", "CREATED"], rows);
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
