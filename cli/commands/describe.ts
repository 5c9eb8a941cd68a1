import type { Run } from "#api/kinds/run.ts";
import { runs } from "#api/resources.ts";
import { type Event, events } from "#kube/builtin.ts";
import { type ClusterContext, inCluster } from "../cluster/context.ts";
import { forEachName } from "../cluster/for-each-name.ts";
import { type ClusterFlags, withClusterOptions } from "../cluster/options.ts";
import { describeRun } from "../output/describe-run.ts";
import { type AddCommand, withExamples } from "./command.ts";

/** `krt describe NAME...` */
export const addDescribe: AddCommand = (parent, env, end) => {
  const command = parent
    .command("describe")
    .summary("show details of Runs")
    .description(
      "Shows the details of Runs: their settings, their status and its reason, suggested next steps, and events.",
    )
    .argument("<NAME...>", "names of Runs")
    .action(async (names: string[], flags: ClusterFlags) => {
      end(
        await inCluster(flags, env, (cluster) => {
          let first = true;
          return forEachName(runs, names, cluster, async (name) => {
            const run = await cluster.client.of(runs).get({ name, namespace: cluster.namespace });
            const lines = describeRun(run, await eventsOf(run, cluster), env.clock.now());
            env.out.write(`${first ? "" : "\n"}${lines.map((line) => `${line}\n`).join("")}`);
            first = false;
            return undefined;
          });
        }),
      );
    });
  withExamples(withClusterOptions(command), env, "describe", [
    ["Find out why a Run has not started", "describe hello"],
  ]);
};

/** Events are optional, so a user who cannot read them still sees the other details. */
async function eventsOf(run: Run, { client, namespace }: ClusterContext): Promise<readonly Event[]> {
  try {
    const list = await client.of(events).list({ namespace, fieldSelector: `regarding.uid=${run.metadata.uid}` });
    return list.items;
  } catch {
    return [];
  }
}
