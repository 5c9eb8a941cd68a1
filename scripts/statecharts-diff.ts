/**
 * `npm run statecharts:diff -- GIT_REF` prints, as Markdown, how the statecharts in the working tree differ from a
 * commit.
 */
import { join } from "node:path";
import { Command } from "commander";
import { compareStatecharts } from "./statecharts-diff/compare.ts";
import { changedFiles } from "./statecharts-diff/compare-sources.ts";
import { otherFilesSection, report } from "./statecharts-diff/report.ts";
import { rerunSection } from "./statecharts-diff/rerun-rules.ts";
import { loadRevision, mergeBase, RevisionError } from "./statecharts-diff/revision.ts";
import { SituationLoader } from "./statecharts-diff/situations.ts";

/**
 * Compares two revisions of a repository, and yields the blocks of the report. The statecharts come first.
 * @param head the ref with the changes. The default is the working tree.
 */
export async function* diffRevisions(root: string, base: string, head?: string): AsyncGenerator<string> {
  const load = (ref?: string) => {
    const revision = loadRevision(root, ref);
    revision.close();
    return revision;
  };

  const before = load(base);
  const after = load(head);
  const name = /^[0-9a-f]{40}$/.test(base) ? base.slice(0, 12) : base;
  if (before.statecharts.length === 0)
    yield `${name} has no \`machines/index.ts\`, so every statechart is listed as new.`;

  using situations = new SituationLoader(root, head);
  yield* report(compareStatecharts(before.statecharts, after.statecharts), name, situations);
  yield* rerunSection(before.planner, after.planner);
  yield* otherFilesSection(changedFiles(before.tree, after.tree));
}

if (import.meta.main) {
  const root = join(import.meta.dirname, "..");
  const command: Command = new Command("npm run statecharts:diff --")
    .description("Prints the differences between two revisions of the statecharts as Markdown. Runs the code of both.")
    .argument("[base]", "the Git ref to compare with")
    .argument("[head]", "the Git ref with the changes (default: the working tree)")
    .option(
      "--merge-base",
      "compare with the commit at which this branch left main, or on main with the previous commit",
    )
    .parse();
  const [ref, head] = command.args;
  if ((ref === undefined) === (command.opts().mergeBase === undefined)) {
    command.error("specify either a Git ref or --merge-base, for example: npm run statecharts:diff -- main");
  }

  try {
    const base = ref ?? mergeBase(root);
    if (base === undefined) console.log("There is no earlier commit to compare the statecharts with.");
    else for await (const block of diffRevisions(root, base, head)) console.log(`${block.trimEnd()}\n`);
  } catch (error) {
    if (!(error instanceof RevisionError)) throw error;

    command.error(error.message);
  }
}
