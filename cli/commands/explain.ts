import { type Reason, reasonGroups, reasons } from "#api/reasons.ts";
import { printable } from "#sdk/text.ts";
import { suggestion } from "../closest.ts";
import { type ClusterFlags, withClusterOptions } from "../cluster/options.ts";
import { inCluster } from "../cluster/session.ts";
import { CliError } from "../errors.ts";
import { exitCodes } from "../exit-codes.ts";
import { type AddCommand, withExamples } from "./command.ts";

/** `krt explain KIND NAME`, `krt explain REASON` */
export const addExplain: AddCommand = (parent, env, end) => {
  const command = parent
    .command("explain")
    .summary("tell what an object waits for, or what a reason means")
    .description(
      "Tells what an object waits for, since when, and who can change that; or what a reason in a status means, and what to do about it. Without arguments it lists all reasons.",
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
        return inCluster(flags, env, (session) => objectLines(kind, name, session));
      }
      env.out.write((await lines()).map((line) => `${printable(line)}\n`).join(""));
      end(exitCodes.succeeded);
    });
  withExamples(withClusterOptions(command), env, "explain", [
    ["Why does it wait?", "explain run hello"],
    ["What does that mean?", "explain InsufficientCapacity"],
  ]);
};

/** Title, meaning, advice. Case does not count. @throws CliError for a reason that does not exist */
export function explainLines(name: string): string[] {
  const names = Object.keys(reasons) as Reason[];
  const found = names.find((one) => one.toLowerCase() === name.toLowerCase());
  if (found === undefined) {
    throw new CliError(`there is no reason ${name}`, {
      advice: suggestion(name, names) ?? "Without a name all reasons are listed.",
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
