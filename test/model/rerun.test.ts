/** The generated workflows compare the planner with the reference interpreter. These tests cover the table itself. */
import { expect, test } from "vitest";
import type { Verb } from "#machines/rerun/facts.ts";
import { planRerun } from "#machines/rerun/plan.ts";
import { type Rule, rerunRules } from "#machines/rerun/rules.ts";
import { type RerunSample, rerunSamples } from "./samples/rerun.ts";

const reopened = ({ verb, jobs }: RerunSample, rules: readonly Rule[]): string =>
  [...planRerun(verb, jobs, rules).keys()].join();

test.each(rerunRules.flatMap(({ name, verbs }) => verbs.map((verb) => [name, verb] as const)))(
  "a sample shows what happens without the rule %s in a %s",
  (name, verb) => {
    const others = rerunRules.filter((rule) => rule.name !== name);
    const samples = rerunSamples.filter((sample) => sample.verb === verb);
    expect(samples.map((sample) => reopened(sample, others))).not.toEqual(
      samples.map((sample) => reopened(sample, rerunRules)),
    );
  },
);

test.each<[string, Verb, Record<string, string>]>([
  ["an approval before a failure", "Retry", { deploy: "Unfinished" }],
  ["an approval before a failure", "Reuse", { approve: "ApprovalOfOtherRun", deploy: "Dependent" }],
  ["a changed job that a user keeps", "Reuse", {}],
  ["cleanup without other work", "Retry", {}],
  ["cleanup on another branch", "Skip", { test: "Skipped" }],
  [
    "an earlier Skip after the same gate",
    "Skip",
    { approve: "ApprovalOfOtherValues", west: "Skipped", report: "Dependent" },
  ],
  [
    "work that cleanup has undone",
    "Retry",
    { freeze: "Undone", check: "Unfinished", copy: "Dependent", thaw: "Dependent" },
  ],
])("%s, in a %s", (title, verb, rules) => {
  const { jobs = [] } = rerunSamples.find((sample) => sample.title === title && sample.verb === verb) ?? {};
  expect(jobs).not.toEqual([]);
  expect(Object.fromEntries([...planRerun(verb, jobs)].map(([id, { rule }]) => [id, rule]))).toEqual(rules);
});

test("a matrix that runs in part runs in full once a job that it needs runs, but a skipped one does not", () => {
  const approve = { id: "approve", needs: [], ancestors: [], hasGate: true };
  const matrix = { id: "matrix", needs: ["approve"], ancestors: ["approve"] };
  const workOf = (verb: Verb, facts: object) => planRerun(verb, [approve, { ...matrix, ...facts }]).get("matrix")?.work;

  expect(workOf("Retry", { requested: [1] })).toEqual([1]);
  expect(workOf("Retry", { requested: [1], usesNewValue: true })).toBe("all");
  expect(workOf("Skip", { skipped: [1], usesNewValue: true })).toEqual([1]);
});
