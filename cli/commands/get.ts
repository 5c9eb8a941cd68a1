import type { KubeObject } from "#api/meta.ts";
import { runs } from "#api/resources.ts";
import type { ResourceType } from "#kube/resource.ts";
import { resourceCalled } from "../cluster/object-name.ts";
import { type ClusterFlags, withClusterOptions } from "../cluster/options.ts";
import { inCluster, type Session } from "../cluster/session.ts";
import { forEachName } from "../cluster/several.ts";
import { type ExitCode, exitCodes } from "../exit-codes.ts";
import { writeAs } from "../output/for-people.ts";
import { type Format, formatHelp, parseFormat, show } from "../output/format.ts";
import { type AddCommand, withExamples } from "./command.ts";
import { showList } from "./show-list.ts";

interface Flags extends ClusterFlags {
  readonly output?: string;
}

/** `krt get NAME...` */
export const addGet: AddCommand = (parent, env, end) => {
  const command = parent
    .command("get")
    .summary("show Runs by name")
    .description(
      "Shows Runs by name, as a table or in another output format. To show other kinds, name them as you would in kubectl, e.g. workflowrun/NAME or runtimes.",
    )
    .argument("<NAME...>", "names of Runs")
    .option("-o, --output <format>", formatHelp)
    .action(async (names: string[], flags: Flags) => {
      const format = parseFormat(flags.output);
      end(await inCluster(flags, env, (session) => getAny(names, format, session)));
    });
  withExamples(withClusterOptions(command), env, "get", [
    ["Show the full object as YAML", "get hello -o yaml"],
    ["Print one of the Run's outputs", "get hello -o jsonpath='{.status.outputs.version}'"],
  ]);
};

/** Fingers that know kubectl begin with a kind. A Run may be named like one, and comes first. */
async function getAny(words: readonly string[], format: Format, session: Session): Promise<ExitCode> {
  const { client, namespace } = session;
  const [first = "", ...names] = words;
  if (first.includes("/")) return getNamed(resourceCalled(first.split("/")[0] ?? "") ?? runs, words, format, session);
  const resource = resourceCalled(first);
  if (
    resource === undefined ||
    (await client
      .of(runs)
      .get({ name: first, namespace })
      .catch(() => undefined))
  ) {
    return getNamed(runs, words, format, session);
  }
  if (names.length > 0) return getNamed(resource, names, format, session);
  await showList(resource, { format, allNamespaces: false }, session);
  return exitCodes.succeeded;
}

/** Shows the objects of these names; tells of each that is not there. */
export async function getNamed<T extends KubeObject>(
  resource: ResourceType<T>,
  names: readonly string[],
  format: Format,
  session: Session,
): Promise<ExitCode> {
  const { client, namespace, env } = session;
  const found: T[] = [];
  const code = await forEachName(resource, names, session, async (name) => {
    found.push(await client.of(resource).get({ name, namespace }));
    return undefined;
  });
  if (found.length > 0) {
    writeAs(
      format.as,
      env.out,
      await show(found, { resource, format, now: env.clock.now(), list: new Set(names).size > 1 }),
    );
  }
  return code;
}
