import fc from "fast-check";
import { expect, test } from "vitest";
import type { Run } from "#api/kinds/run.ts";
import type { Trigger, WorkflowRun } from "#api/kinds/workflow-run.ts";
import { labels } from "#api/labels.ts";
import { named } from "#test/support/caches.ts";
import { forAll, oneOf, rarely, type ValueOf } from "#test/support/for-all.ts";
import { observedStateOf } from "#test/support/large-workflows.ts";
import { setupStep } from "#workflows/plain/github-steps.ts";
import { withLatestCommit } from "./latest-commit.ts";

const validCommits = ["a".repeat(40), "b".repeat(64)];
const invalidCommits = ["a".repeat(39), `${"a".repeat(40)}!`, `!${"a".repeat(40)}`];
const ref = "refs/heads/main";

const reports = fc.record({
  ref: oneOf(ref, ref, ref, "refs/heads/other"),
  commit: oneOf(...validCommits, ...validCommits, ...invalidCommits, undefined),
});

const lookups = fc.record({
  own: oneOf<(Trigger | undefined)[]>(
    { ref },
    { ref },
    { ref },
    { ref },
    { ref, commit: "c".repeat(40) },
    {},
    undefined,
  ),
  isCalled: fc.boolean(),
  relatives: fc.array(fc.record({ report: fc.option(reports, { nil: undefined }), isCalled: fc.boolean() }), {
    maxLength: 2,
  }),
  steps: fc.array(fc.record({ report: fc.option(reports, { nil: undefined }), isOfUser: rarely }), { maxLength: 2 }),
});

const fieldsOf = ({ ref, commit }: ValueOf<typeof reports>) => ({ ref, ...(commit && { commit }) });

function runOf(trigger: Trigger | undefined, isCalled: boolean): WorkflowRun {
  const status = { phase: "Running", ...(trigger && { trigger }) } as const;
  return { metadata: named("ci"), spec: isCalled ? { caller: { settings: {} } } : {}, status };
}

test("a run without a commit takes the first valid commit of its ref, from its own workflow file's runs or a setup step", () =>
  forAll(lookups, 600, ({ own, isCalled, relatives, steps }) => {
    const children = steps.map(
      ({ report, isOfUser }, n): Run => ({
        metadata: named(`step-${n}`, { labels: { [labels.step]: isOfUser ? "build" : setupStep } }),
        spec: { runtime: "bash" },
        status: { phase: "Succeeded", ...(report && { outputs: fieldsOf(report) }) },
      }),
    );
    const others = relatives.map(({ report, isCalled }) => runOf(report && fieldsOf(report), isCalled));
    const observed = {
      ...observedStateOf(runOf(own, isCalled), children),
      ...(others.length > 0 && { relatives: () => others }),
    };

    const topLevelFiles = [{ report: own, isCalled }, ...relatives].filter((run) => run.report && !run.isCalled);
    const trusted = [...(topLevelFiles.length === 1 ? relatives : []), ...steps.filter(({ isOfUser }) => !isOfUser)];
    const found = trusted.find(({ report }) => report?.ref === ref && validCommits.includes(report.commit ?? ""));
    const commit = own?.commit ?? (own?.ref && found?.report?.commit);
    expect(withLatestCommit(observed).run.status?.trigger).toStrictEqual(own && { ...own, ...(commit && { commit }) });
  }));
