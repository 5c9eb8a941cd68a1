import type { FunctionResource } from "#api/kinds/function.ts";
import type { KubeObject } from "#api/meta.ts";
import { functions, runs } from "#api/resources.ts";
import { type Event, events } from "#kube/builtin.ts";
import { ifVisible } from "#sdk/functions/manage.ts";
import { listReplicas } from "#sdk/functions/replicas.ts";
import { functionInsteadOfRun } from "#sdk/functions/run-handle.ts";
import { type ClusterContext, inCluster } from "../cluster/context.ts";
import { forEachName } from "../cluster/for-each-name.ts";
import { bareName } from "../cluster/object-name.ts";
import { type ClusterFlags, withClusterOptions } from "../cluster/options.ts";
import { describeFunction } from "../output/describe-function.ts";
import { describeRun } from "../output/describe-run.ts";
import { type AddCommand, withExamples } from "./command.ts";

/** `krt describe NAME...` */
export const addDescribe: AddCommand = (parent, env, end) => {
  const command = parent
    .command("describe")
    .summary("show details of Runs or Functions")
    .description(
      "Shows the details of Runs or Functions: their settings, their status and its reason, suggested next steps, and events.",
    )
    .argument("<NAME...>", "names of Runs, or function/NAME")
    .action(async (names: string[], flags: ClusterFlags) => {
      end(
        await inCluster(flags, env, (cluster) => {
          let first = true;
          return forEachName(runs, names, cluster, async (name) => {
            const lines = await describe(name, cluster);
            env.out.write(`${first ? "" : "\n"}${lines.map((line) => `${line}\n`).join("")}`);
            first = false;
            return undefined;
          });
        }),
      );
    });
  withExamples(withClusterOptions(command), env, "describe", [
    ["Find out why a Run has not started", "describe hello"],
    ["Show the replicas and revisions of a Function", "describe function/greet"],
  ]);
};

async function describe(name: string, cluster: ClusterContext): Promise<string[]> {
  const { client, namespace, clock } = cluster;
  const ofFunction = async (found: FunctionResource) => {
    const replicas = await ifVisible(listReplicas(found.metadata.name, cluster));
    return describeFunction(found, replicas ?? [], await eventsOf(found, cluster), clock.now());
  };
  const functionName = bareName(functions, name);
  if (functionName !== name) return ofFunction(await client.of(functions).get({ name: functionName, namespace }));
  return client
    .of(runs)
    .get({ name, namespace })
    .then(
      async (run) => describeRun(run, await eventsOf(run, cluster), clock.now()),
      async (error: unknown) => ofFunction(await functionInsteadOfRun(name, error, cluster)),
    );
}

/** Events are optional, so a user who cannot read them still sees the other details. */
async function eventsOf({ metadata }: KubeObject, { client, namespace }: ClusterContext): Promise<readonly Event[]> {
  try {
    const list = await client.of(events).list({ namespace, fieldSelector: `regarding.uid=${metadata.uid}` });
    return list.items;
  } catch {
    return [];
  }
}
