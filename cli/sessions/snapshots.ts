import type { Command } from "commander";
import { formatDuration } from "#api/duration.ts";
import { runs, sessionSnapshots } from "#api/resources.ts";
import type { Snapshot } from "#api/sessions/snapshots.ts";
import { waitForSession } from "#sdk/sessions/opening.ts";
import { pauseSession, resumeRun } from "#sdk/sessions/pausing.ts";
import type { Session } from "#sdk/sessions/session.ts";
import { snapshotClient } from "#sdk/sessions/snapshots.ts";
import { aborted } from "../aborted.ts";
import { inCluster } from "../cluster/context.ts";
import { bareName } from "../cluster/object-name.ts";
import { type ClusterFlags, withClusterOptions } from "../cluster/options.ts";
import { duration, pairs, withExamples } from "../commands/command.ts";
import type { Environment } from "../environment.ts";
import { type ExitCode, exitCodes } from "../exit-codes.ts";
import { tableLines } from "../output/table.ts";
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
      const openTimeoutMs = flags.openTimeout ?? defaultOpenTimeoutMs;
      const options = { signal: env.interrupted, openTimeoutMs, onWaiting: reportWaiting(env) };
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
    .option("--label <name=value>", "add a label to the snapshot (repeatable)", pairs)
    .option("--ttl <duration>", "delete the snapshot after this long (default: keep it)", duration)
    .action(async (name: string, flags: LabelFlags & { readonly name?: string; readonly ttl?: number }) => {
      const ttlSeconds = flags.ttl === undefined ? undefined : Math.ceil(flags.ttl / 1000);
      const saved = await inSession(name, flags, (session) => {
        void aborted(env.interrupted).then(() => session.disconnect());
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

  const list = snapshot
    .command("list")
    .alias("ls")
    .description("Lists snapshots, oldest first.")
    .option("--label <name=value>", "only list snapshots that have this label (repeatable)", pairs)
    .action(async (flags: LabelFlags) => {
      const found = await inCluster(flags, env, (cluster) =>
        snapshotClient(cluster).listSnapshots({ labels: flags.label }),
      );
      const lines = tableLines(["NAME", "SESSION", "RUNTIME", "BYTES", "TTL", "CREATED"], found.map(rowOf));
      env.out.write(lines.map((line) => `${line}\n`).join(""));
      end(exitCodes.succeeded);
    });
  withExamples(withClusterOptions(list), env, "session snapshot list", [
    ["List all snapshots", "session snapshot list"],
  ]);

  const remove = snapshot
    .command("delete")
    .description("Deletes snapshots. Sessions that have started from them are not affected.")
    .argument("<SNAPSHOT...>", "names of snapshots")
    .action(async (names: string[], flags: ClusterFlags) => {
      await inCluster(flags, env, async (cluster) => {
        for (const name of names) await snapshotClient(cluster).deleteSnapshot(bareName(sessionSnapshots, name));
      });
      end(exitCodes.succeeded);
    });
  withExamples(withClusterOptions(remove), env, "session snapshot delete", [
    ["Delete the snapshot base", "session snapshot delete base"],
  ]);
}

function rowOf({ name, session, runtime, sizeBytes, ttlSeconds, createdAt }: Snapshot): string[] {
  return [
    name,
    session,
    runtime,
    String(sizeBytes),
    ttlSeconds === undefined ? "" : formatDuration(ttlSeconds * 1000),
    createdAt,
  ];
}
