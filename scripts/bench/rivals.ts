/**
 * `npm run bench -- rivals` compares a local cluster with Prefect, Dagster and Metaflow. Each time lasts from the start
 * of the user's command to its end. In a rival's row, the floor is the time of kruntimes, so kruntimes is faster if the
 * ratio is above 1.
 */
import { deepStrictEqual, rejects } from "node:assert";
import { randomUUID } from "node:crypto";
import type { Command } from "commander";
import { namesOf, wholeNumber } from "../options.ts";
import { regions } from "./revenue.ts";
import type { Engine, Sizes, UserCommand, Work } from "./rivals/engine.ts";
import { kruntimes } from "./rivals/kruntimes.ts";
import { dagster, metaflow, prefect } from "./rivals/peers.ts";
import type { Table } from "./table.ts";
import { timed } from "./timing.ts";

interface Options extends Sizes {
  readonly only?: ReadonlySet<string>;
  readonly rivals?: ReadonlySet<string>;
  readonly repeats: number;
}

const rivals = { prefect, dagster, metaflow };
const works: readonly Work[] = ["one", "chain", "edit", "fix", "parallel"];
/** What examples/revenue prints for its default date. */
const totals = ["north: 573,165", "south: 337,385", "west: 227,193"];

export const addOptions = (command: Command): Command =>
  command
    .option("--only <rows>", `some of ${works.join(",")}`, namesOf(works))
    .option("--rivals <names>", `some of ${Object.keys(rivals).join(",")}`, namesOf(Object.keys(rivals)))
    .option("--chain <number>", "number of tasks in a row", wholeNumber(3), 40)
    .option("--parallel <number>", "number of parallel tasks", wholeNumber(1), 100)
    .option("--repeats <number>", "number of rounds", wholeNumber(1), 3);

export async function measure(table: Table, cleanup: AsyncDisposableStack, options: Options): Promise<void> {
  const chosen = works.filter((work) => options.only?.has(work) ?? true);
  const others: Engine[] = [];
  for (const [name, start] of Object.entries(rivals)) {
    if (options.rivals?.has(name) ?? true) others.push(await start(cleanup, options));
  }

  const ours = await kruntimes(cleanup, options);
  for (const engine of [ours, ...others]) await warmUp(engine, chosen, options);

  for (const work of chosen) {
    for (let round = 0; round < options.repeats; round++) {
      const floors = await timeCommands(ours, work, options);
      for (const [form, seconds] of floors) table.add(`${work}: kruntimes (${form}), s`, seconds);
      for (const engine of others) {
        for (const [name, seconds] of await timeCommands(engine, work, options)) {
          for (const [form, floor] of floors) table.add(`${work}: ${name} against ${form}, s`, seconds, { floor });
        }
      }
    }
  }
}

/** Creates databases and bytecode, installs the project's packages, and leaves the failed run that `fix` continues. */
async function warmUp(engine: Engine, chosen: readonly Work[], sizes: Sizes): Promise<void> {
  await timeCommands(engine, "one", sizes);
  if (chosen.includes("edit") || chosen.includes("fix")) await failPlot(engine);
}

async function failPlot(engine: Engine): Promise<void> {
  await engine.endPlotWith(`raise KeyError("growth")`);
  await rejects(engine.runToFailure, ({ stdout, stderr }: { stdout: string; stderr: string }) =>
    `${stdout}${stderr}`.includes("KeyError: 'growth'"),
  );
}

/** Returns the name and the seconds of each command that the engine has for the work. */
async function timeCommands(engine: Engine, work: Work, sizes: Sizes): Promise<Map<string, number>> {
  const times = new Map<string, number>();
  for (const [name, command] of Object.entries(engine.commands[work])) {
    const seconds =
      work === "edit" || work === "fix"
        ? await timeProject(engine, command, work)
        : await timeTasks(engine, command, work, work === "one" ? 1 : sizes[work]);
    console.error(`${work}, ${name}: ${seconds.toFixed(2)} s`);
    times.set(name, seconds);
  }

  return times;
}

async function timeTasks(engine: Engine, command: UserCommand, work: Work, count: number): Promise<number> {
  const { seconds, output } = await execute(command);
  const indexes = find(output, /task (\d+) done/g).map(Number);
  if (work === "parallel") indexes.sort((a, b) => a - b);

  deepStrictEqual(indexes, [...Array(count).keys()], `each task must run once, but the output is:\n${output}`);

  await engine.waitForHistory?.(count);
  return seconds;
}

async function timeProject(engine: Engine, command: UserCommand, work: "edit" | "fix"): Promise<number> {
  const edit = randomUUID();
  await engine.endPlotWith(`print("edit ${edit}")`);
  const { seconds, output } = await execute(command);
  const actual = {
    extracted: find(output, /Extracted (\d+)/g),
    totals: find(output, /Revenue in the (\w+: [\d,]+)/g).sort(),
    plotted: find(output, /Plotted (\d+)/g),
    edits: find(output, /edit ([\da-f-]{36})/g),
  };
  // After a fix, only the plot may run.
  const earlierTasks = work === "edit" ? { extracted: ["50000"], totals } : { extracted: [], totals: [] };
  const expected = { ...earlierTasks, plotted: [`${regions.length}`], edits: [edit] };
  deepStrictEqual(actual, expected, `expected ${JSON.stringify(expected)}, but the output is:\n${output}`);

  await engine.waitForHistory?.(regions.length + 2);
  if (work === "fix" && engine.continuesOnce) await failPlot(engine);
  return seconds;
}

async function execute(command: UserCommand): Promise<{ seconds: number; output: string }> {
  let output = "";
  const ms = await timed(async () => {
    output = await command();
  });
  return { seconds: ms / 1000, output };
}

const find = (output: string, pattern: RegExp): string[] =>
  [...output.matchAll(pattern)].map(([, value = ""]) => value);
