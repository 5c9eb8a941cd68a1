/**
 * `npm run test:mutation` runs the tests against all mutants of the statecharts and a sample of mutants of the code. It fails if
 * any statechart mutant survives, or if more than 5% of the code mutants survive. See `--help` for options.
 */
import { Argument, Command } from "commander";
import { markdownTable } from "#machines/lib/table.ts";
import { chartNames, huntCharts } from "./mutation/charts.ts";
import { type Area, areaNames, type Hunt, type HuntOptions, huntCode } from "./mutation/code.ts";
import { checkDiff } from "./mutation/diff.ts";
import { namesOf, wholeNumber } from "./options.ts";

interface MutationOptions extends HuntOptions {
  readonly in?: ReadonlySet<Area>;
  readonly diff?: true;
}

const command = new Command("npm run test:mutation --")
  .description("Puts faults into the program, and looks for each with the tests.")
  .addArgument(new Argument("[chart]", "only the faults of this statechart").choices(chartNames))
  .option("--in <areas>", `only faults of the code, in ${areaNames.join(", ")}`, namesOf(areaNames))
  .option("--faults <n>", "how many are drawn from all code; those in constants are not tried", wholeNumber(), 350)
  .option("--seed <n>", "others of them", wholeNumber(), 1)
  .option("--resume <directory>", "keeps the results there, and tries again only where code or tests have changed")
  .option(
    "--diff",
    "instead of running tests, check that statecharts:diff reports each mutant; --faults limits those of the source",
  )
  .parse();
const options = command.opts<MutationOptions>();
const [chart] = command.processedArgs as [string | undefined];

// Components that run a mutated statechart may cause unhandled rejections.
process.on("unhandledRejection", () => {});

/** The minimum fraction of code mutants that the tests must kill. */
const leastFound = 0.95;

async function huntSample(): Promise<boolean> {
  const hunts: Hunt[] = [];
  for await (const hunt of huntCode(options.in ?? new Set(areaNames), options)) {
    hunts.push(hunt);
    for (const survivor of hunt.survivors) console.log(`survived: ${survivor}`);
  }
  const rows = hunts.map(({ area, faults, survivors, equivalent }) =>
    [area, faults, survivors.length, equivalent].map(String),
  );
  console.log(markdownTable(["code", "faults", "survivors", "of no effect"], rows));
  const sum = (of: (hunt: Hunt) => number) => hunts.reduce((total, hunt) => total + of(hunt), 0);
  const found =
    1 -
    sum(({ survivors }) => survivors.length) /
      Math.max(
        1,
        sum(({ faults }) => faults),
      );
  console.log(`${(found * 100).toFixed(1)} % found`);
  return found >= leastFound;
}

if (options.diff) process.exitCode = (await checkDiff(chart, options)) ? 0 : 1;
else {
  const chartsHold = options.in !== undefined || (await huntCharts(chart));
  const codeHolds = chart !== undefined || options.faults === 0 || (await huntSample());
  process.exitCode = chartsHold && codeHolds ? 0 : 1;
}
