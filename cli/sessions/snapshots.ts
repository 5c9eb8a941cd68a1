import type { Command } from "commander";
import { runs } from "#api/resources.ts";
import { waitForSession } from "#sdk/sessions/opening.ts";
import { pauseSession, resumeRun } from "#sdk/sessions/pausing.ts";
import type { Session } from "#sdk/sessions/session.ts";
import { untilAborted } from "#util/aborted.ts";
import { inCluster } from "../cluster/context.ts";
import { bareName } from "../cluster/object-name.ts";
import { type ClusterFlags, withClusterOptions } from "../cluster/options.ts";
import { duration, labelPair, withExamples } from "../commands/command.ts";
import type { Environment } from "../environment.ts";
import { type ExitCode, exitCodes } from "../exit-codes.ts";
import { addVerbs } from "../kinds/commands.ts";
import { kinds } from "../kinds/kinds.ts";
import { defaultOpenTimeoutMs, type OpenTimeoutFlags, reportWaiting, withOpenTimeout } from "./opening.ts";

interface LabelFlags extends ClusterFlags {
  readonly label?: Readonly<Record<string, string>>;
}

type InSession = <T>(name: string, flags: ClusterFlags, work: (session: Session) => Promise<T>) => Promise<T>;

/** `krt session pause`, `krt session resume` and `krt session snapshot` */
export function addSnapshotCommands(
  group: Command,
  env: Environment,
  end: (code: ExitCode) => void,
  inSession: InSession,
): void {
  const pause = group
    .command("pause")
    .description("Stops a session's commands, saves its files to the artifact store, and releases its Pod.")
    .argument("<NAME>", "name of the session")
    .action(async (name: string, flags: ClusterFlags) => {
      await inCluster(flags, env, (cluster) => pauseSession(bareName(runs, name), cluster, env.interrupted));
      end(exitCodes.succeeded);
    });
  withExamples(withClusterOptions(pause), env, "session pause", [["Pause the session lab", "session pause lab"]]);

  const resume = group
    .command("resume")
    .description("Starts a paused session again with its saved files, and waits until it is ready for commands.")
    .argument("<NAME>", "name of the session")
    .action(async (text: string, flags: ClusterFlags & OpenTimeoutFlags) => {
      const name = bareName(runs, text);
      const openTimeoutSeconds = (flags.openTimeout ?? defaultOpenTimeoutMs) / 1000;
      const options = { signal: env.interrupted, openTimeoutSeconds, onWaiting: reportWaiting(env) };
      await inCluster(flags, env, (cluster) =>
        waitForSession(
          { name, connect: (signal, onStatus) => resumeRun(name, cluster, signal, onStatus) },
          options,
          cluster.clock,
        ),
      );
      end(exitCodes.succeeded);
    });
  withExamples(withClusterOptions(withOpenTimeout(resume)), env, "session resume", [
    ["Resume the session lab", "session resume lab"],
  ]);

  const snapshot = group.command("snapshot").description("Saves, lists and deletes copies of the files of sessions.");
  snapshot.showHelpAfterError(`     See ${env.invokedAs} session snapshot --help.`);

  const create = snapshot
    .command("create")
    .description("Saves a copy of a session's files, and prints the name of the snapshot. The session keeps running.")
    .argument("<NAME>", "name of the session")
    .option("--name <name>", "name of the snapshot (default: a generated name)")
    .option("--label <name=value>", "add a label to the snapshot (repeatable)", labelPair)
    .option("--ttl <duration>", "delete the snapshot after this long (default: keep it)", duration)
    .action(async (name: string, flags: LabelFlags & { readonly name?: string; readonly ttl?: number }) => {
      const ttlSeconds = flags.ttl === undefined ? undefined : Math.ceil(flags.ttl / 1000);
      const saved = await inSession(name, flags, (session) => {
        void untilAborted(env.interrupted).then(() => session.disconnect());
        return session.snapshot({ name: flags.name, labels: flags.label, ttlSeconds }).catch((error: unknown) => {
          throw env.interrupted.reason ?? error;
        });
      });
      env.out.write(`${saved.name}\n`);
      end(exitCodes.succeeded);
    });
  withExamples(withClusterOptions(create), env, "session snapshot create", [
    ["Save the files of the session lab for a week", "session snapshot create lab --name base --ttl 168h"],
  ]);

  const { list } = addVerbs(kinds.sessionsnapshots, snapshot, env, end);
  list.option("--label <name=value>", "only list snapshots that have this label (repeatable)", labelPair);
}
