import { type Reason, reasonGroups, reasons } from "#api/reasons.ts";
import { printable } from "#sdk/text.ts";
import { suggestion } from "../closest.ts";
import { inCluster } from "../cluster/context.ts";
import { type ClusterFlags, withClusterOptions } from "../cluster/options.ts";
import { CliError } from "../errors.ts";
import { exitCodes } from "../exit-codes.ts";
import { type AddCommand, withExamples } from "./command.ts";

/** `krt explain KIND NAME`, `krt explain REASON` */
export const addExplain: AddCommand = (parent, env, end) => {
  const command = parent
    .command("explain")
    .summary("explain what an object is waiting for, or what a reason means")
    .description(
      "If you specify a kind and a name, shows what the object is waiting for, how long it has waited, who can unblock it, and the history of its phases. If you specify a status reason, explains what the reason means and what to do. Without arguments, lists all reasons.",
    )
    .argument("[KIND|REASON]", "a kind, e.g. run or wfr; or a reason, e.g. NoReadyPods")
    .argument("[NAME]", "name of the object")
    .action(async (first: string | undefined, second: string | undefined, flags: ClusterFlags) => {
      const [word, name = second] = first?.split("/") ?? [];
      async function lines() {
        if (word === undefined) return listLines();
        if (name === undefined) return explainLines(word);
        const { explainedKind, objectLines } = await import("../explain/object.ts");
        const kind = explainedKind(word);
        return inCluster(flags, env, (cluster) => objectLines(kind, name, cluster));
      }
      env.out.write((await lines()).map((line) => `${printable(line)}\n`).join(""));
      end(exitCodes.succeeded);
    });
  withExamples(withClusterOptions(command), env, "explain", [
    ["Find out why a Run is waiting", "explain run hello"],
    ["Look up a reason", "explain InsufficientCapacity"],
  ]);
};

/** Returns the title, meaning and advice of a reason, ignoring case. @throws CliError for an unknown reason */
export function explainLines(name: string): string[] {
  const names = Object.keys(reasons) as Reason[];
  const found = names.find((one) => one.toLowerCase() === name.toLowerCase());
  if (found === undefined) {
    throw new CliError(`unknown reason "${name}"`, {
      advice:
        suggestion(name, names) ??
        "To explain an object, specify its kind, as in `krt explain function NAME` or `krt explain run NAME`. To list all reasons, run `krt explain` without arguments.",
    });
  }
  const { meaning, advice } = reasons[found];
  const groups = reasonGroups.filter((group) => group.reasons.includes(found)).map(({ title }) => title);
  return [`${found} (${groups.join("; ")})`, `  ${meaning}`, `  ${advice}`];
}

const listLines = (): string[] =>
  reasonGroups.flatMap(({ title, reasons: names }, index) => [
    ...(index === 0 ? [] : [""]),
    `${title}:`,
    ...names.map((name) => `  ${name}`),
  ]);
