import fc from "fast-check";
import { expect, test } from "vitest";
import { maxListedJobs } from "#api/kinds/workflow-run.ts";
import { labels } from "#api/labels.ts";
import { named } from "#test/support/caches.ts";
import { forAll, oneOf, rarely, type ValueOf } from "#test/support/for-all.ts";
import { timestamp } from "#util/time.ts";
import { compileTemplate } from "#workflows/expressions/compile.ts";
import { scheduleScope } from "#workflows/expressions/scopes.ts";
import { groupName, maxGroup } from "./group-name.ts";
import { GroupMemberships } from "./memberships.ts";

const invalid = "${{ fromJSON('{') }}";
const templateOf = (text: string) => compileTemplate(text, scheduleScope, "").template;

const settings = fc.record({
  job: oneOf(undefined, "deploy"),
  group: oneOf("Deploy", "Deploy", "Deploy", "Deploy", "x".repeat(maxGroup), "x".repeat(maxGroup + 1), "", invalid),
  limit: oneOf(undefined, undefined, undefined, undefined, "1", "3", "0", invalid),
  queue: oneOf(undefined, "", "single", "max", "max", "many", invalid),
  cancels: fc.boolean(),
  isBackfill: rarely,
  otherMembers: oneOf(0, 0, 0, 0, maxListedJobs, maxListedJobs + 1),
});

const problems: Readonly<Record<string, string>> = { [invalid]: "JSON", 0: "limit must be", many: "queue must be" };

function problemOf({ group, limit, queue, cancels }: ValueOf<typeof settings>): string | undefined {
  if (group === invalid) return "JSON";
  if (group === "" || group.length > maxGroup) return "a group name must have";
  if (limit !== undefined) return problems[limit];
  if (queue === "max" && cancels) return "cannot be combined";
  return problems[queue ?? ""];
}

function policyOf({ limit, queue, cancels, isBackfill }: ValueOf<typeof settings>) {
  if (limit !== undefined || isBackfill) return { limit: Number(limit ?? 1), queue: "max" };
  return queue === "max" ? { queue } : cancels && { cancelInProgress: true };
}

test("a run or a job joins its group once with its evaluated settings, and invalid settings cancel it", () =>
  forAll(settings, 500, (written) => {
    const { job, group, limit, queue, cancels, isBackfill, otherMembers } = written;
    const other = { group: "other", phase: "Pending", joinTime: timestamp(0) } as const;
    const concurrency = Array.from({ length: otherMembers }, (_, n) => ({ ...other, job: `other.${n}` }));
    const root = { metadata: named("ci", isBackfill ? { labels: { [labels.backfill]: "id" } } : {}), spec: {} };
    const memberships = new GroupMemberships({ phase: "Running", concurrency }, undefined, root);
    const plan = {
      group: templateOf(group),
      cancelInProgress: cancels,
      ...(limit !== undefined && { limit: templateOf(limit) }),
      ...(queue !== undefined && { queue: templateOf(queue) }),
    };
    for (const now of [1000, 2000]) memberships.join(job, plan, {}, now);

    const problem = problemOf(written);
    const outcome = problem
      ? { phase: "Cancelled", group: "", message: expect.stringContaining(problem) }
      : { phase: "Pending", group: group.toLowerCase(), ...policyOf(written) };
    const expected = { ...(job && { job }), joinTime: timestamp(1000), ...outcome };
    expect(memberships.of(job)).toStrictEqual(otherMembers > maxListedJobs ? undefined : expected);
  }));

test("the groups of different repositories have different names, which fit into the status", () =>
  forAll(fc.tuple(fc.integer({ min: maxGroup - 9, max: maxGroup - 5 }), oneOf("x", "x in y")), 30, ([length, text]) => {
    const written = text.padEnd(length, "x");
    const [first = "", second] = ["a/1", "a/2"].map((repository) => groupName(written, repository));
    const whole = `${written} in a/1`;

    expect(first).not.toBe(second);
    expect(first).toHaveLength(Math.min(whole.length, maxGroup));
    expect(first === whole).toBe(whole.length <= maxGroup);
  }));
