/** Reports the changes to the table of rules in `machines/rerun/`, each with an example. */
import { markdownTable } from "#machines/lib/table.ts";
import type { RerunJob } from "#machines/rerun/facts.ts";
import type { planRerun } from "#machines/rerun/plan.ts";
import type { Rule } from "#machines/rerun/rules.ts";
import type { RerunSample } from "#test/model/samples/rerun.ts";
import type { Code } from "./code.ts";
import { compareCode } from "./compare-code.ts";
import { codeBlock, inlineCode, lineDiff } from "./markdown.ts";

export interface ReadRule extends Rule {
  /** The code of `matches`. */
  readonly code: Code;
}

/** The planner of one revision. */
export interface Planner {
  readonly rules: readonly ReadRule[];
  readonly plan: typeof planRerun;
  readonly samples: readonly RerunSample[];
}

export const rerunSamplesFile = "test/model/samples/rerun.ts";

/** Returns the blocks of the report. There are none if nothing differs, or if either revision has no table. */
export function rerunSection(before: Planner | undefined, after: Planner | undefined): string[] {
  if (before === undefined || after === undefined) return [];

  const names = new Set([...after.rules, ...before.rules].map(({ name }) => name));
  const blocks = [...orderChange(before, after), ...[...names].flatMap((name) => ruleChange(name, before, after))];
  return blocks.length === 0 ? [] : ["## Rules for Retry, Skip and reuse", ...blocks];
}

function orderChange(before: Planner, after: Planner): string[] {
  const shared = ({ rules }: Planner, other: Planner) =>
    rules.map(({ name }) => name).filter((name) => other.rules.some((rule) => rule.name === name));
  const [old, now] = [shared(before, after), shared(after, before)];
  if (old.join() === now.join()) return [];

  const inOldOrder = after.rules.toSorted((a, b) => old.indexOf(a.name) - old.indexOf(b.name));
  return ["### Changed order of rules", lineDiff(old, now), ...example(inOldOrder, after)];
}

function ruleChange(name: string, before: Planner, after: Planner): string[] {
  const [old, rule] = [before, after].map(({ rules }) => rules.find((each) => each.name === name));
  const details = old && rule ? differences(old, rule) : wholeRule(old ?? rule);
  if (details.length === 0) return [];

  // The example isolates this change, by reverting only this rule.
  const reverted = after.rules.filter((each) => each !== rule);
  if (old) reverted.splice(rule ? after.rules.indexOf(rule) : before.rules.indexOf(old), 0, old);

  const type = old && rule ? "Changed" : old ? "Removed" : "Added";
  return [`### ${type} rule ${inlineCode(name)}`, ...details, ...example(reverted, after)];
}

const propertiesOf = ({ verbs, work, description }: Rule): Record<string, string> => ({
  verbs: verbs.join(", "),
  work: work ?? "all",
  description,
});

const wholeRule = (rule: ReadRule | undefined): string[] =>
  rule === undefined
    ? []
    : [
        markdownTable(["Property", "Value"], Object.entries(propertiesOf(rule))),
        codeBlock("ts", rule.code.lines.join("\n")),
      ];

function differences(before: ReadRule, after: ReadRule): string[] {
  const old = propertiesOf(before);
  const rows = Object.entries(propertiesOf(after))
    .map(([name, value]) => [name, old[name] ?? "", value])
    .filter(([, oldValue, value]) => oldValue !== value);
  const code = compareCode({ name: "matches", before: before.code, after: after.code }, false);
  return [
    ...(rows.length === 0 ? [] : [markdownTable(["Property", "Before", "After"], rows)]),
    ...code.map((change) => lineDiff(change.before.lines, change.after.lines)),
  ];
}

/** Prefers a sample in which other jobs run to a sample in which only a reason differs. */
function example(oldRules: readonly Rule[], { rules, plan, samples }: Planner): string[] {
  const results = samples.map((sample) => {
    const [before, after] = [oldRules, rules].map((table) => {
      const decisions = plan(sample.verb, sample.jobs, table);
      return sample.jobs.map(({ id, skipped }) => {
        const rule = decisions.get(id)?.rule;
        return rule === undefined ? "keep" : `${skipped === undefined ? "run" : "skip"} (${rule})`;
      });
    });
    return { ...sample, before: before ?? [], after: after ?? [] };
  });

  const verdicts = (decisions: readonly string[]) => decisions.map((decision) => decision.split(" ")[0]).join();
  const found =
    results.find(({ before, after }) => verdicts(before) !== verdicts(after)) ??
    results.find(({ before, after }) => before.join() !== after.join());
  if (found === undefined)
    return [
      `**No example found.** If you meant to change the behavior, add a graph to ${inlineCode(rerunSamplesFile)}.`,
    ];

  const { verb, title, jobs, before, after } = found;
  const rows = jobs.map((job, index) => [
    job.id,
    job.needs.join(", "),
    factsOf(job),
    `${before[index]}`,
    `${after[index]}`,
  ]);
  return [`**Example.** ${verb} with ${title}:`, markdownTable(["Job", "Needs", "Facts", "Before", "After"], rows)];
}

const factsOf = ({ id: _, needs: _needs, ancestors: _ancestors, ...facts }: RerunJob): string =>
  Object.entries(facts)
    .map(([name, value]) =>
      inlineCode(value === true || typeof value === "function" ? name : `${name}: ${JSON.stringify(value)}`),
    )
    .join(", ");
