import { expect, test } from "vitest";
import type { JobSpec } from "#api/kinds/job.ts";
import { skippedJobWarnings } from "./skipped-jobs.ts";

const regardless = "${{ !failure() && !cancelled() }}";
const job = (needs: string[], condition?: unknown): JobSpec => ({
  "runs-on": "bash",
  steps: [{ run: "true" }],
  needs,
  ...(condition !== undefined && { if: condition }),
});
const chain = (mesh: unknown, finish: unknown, publish?: unknown) => ({
  first: job([]),
  mesh: job(["first"], mesh),
  finish: job(["mesh"], finish),
  publish: job(["finish"], publish),
});
const warned = (jobs: Record<string, JobSpec>) => skippedJobWarnings({ jobs }).map(({ path }) => path.split(".")[2]);

test.each([
  [
    "inputs.mesh",
    regardless,
    undefined,
    "write if: ${{ !failure() && !cancelled() && needs.finish.result == 'success' }}",
  ],
  [false, "always()", undefined, "write if:"],
  ["failure()", "always()", undefined, "write if:"],
  ["inputs.mesh", "always() && needs.mesh.result != 'failure'", undefined, "write if:"],
  ["inputs.mesh", regardless, "inputs.publish", "add !failure() &&"],
  ["inputs.mesh", regardless, "needs.finish.result == 'success'", "add !failure() &&"],
  ["inputs.mesh", regardless, "success()", "replace success() with !failure() &&"],
])("after jobs with the conditions %j and %j, a job with %j gets a warning", (mesh, finish, publish, fix) => {
  const [warning, ...others] = skippedJobWarnings({ jobs: chain(mesh, finish, publish) });
  expect(warning?.message).toContain(`whenever job "mesh" is skipped, even if its needs succeed; to run it, ${fix}`);
  expect(others).toEqual([]);
});

test.each([
  [undefined, "always()", undefined],
  ["always()", "always()", undefined],
  ["needs.first.result == 'success'", "always()", undefined],
  ["inputs.mesh", "inputs.finish", undefined],
  ["inputs.mesh", "failure()", undefined],
  ["inputs.mesh", "always() && needs.mesh.result == 'success'", undefined],
  ["inputs.mesh", "always() && needs.mesh.outputs.file != ''", undefined],
  ["inputs.mesh", "always() && inputs.mesh", undefined],
  ["inputs.mesh", regardless, "inputs.mesh"],
  ["inputs.mesh", regardless, "failure()"],
  ["inputs.mesh", regardless, "${{ !failure() && !cancelled() && needs.finish.result == 'success' }}"],
])("after jobs with the conditions %j and %j, a job with %j gets no warning", (mesh, finish, publish) => {
  expect(warned(chain(mesh, finish, publish))).toEqual([]);
});

test("every later job gets a warning, unless it needs the optional job", () => {
  const later = {
    announce: job(["publish"]),
    plot: job(["finish", "mesh"]),
    share: job(["plot"]),
    unrelated: job(["first"]),
  };
  expect(warned({ ...chain("inputs.mesh", regardless), ...later })).toEqual(["publish", "announce"]);
});

test("a GitHub workflow gets no warning", () => {
  expect(skippedJobWarnings({ jobs: chain("inputs.mesh", regardless), github: {} })).toEqual([]);
});

const branches = { extract: job([]), load: job(["extract"]), audit: job(["extract"], "inputs.audit") };

test("a job that joins an optional job with other work gets a warning, and either correction removes it", () => {
  const joined = (condition?: string) => ({ ...branches, report: job(["load", "audit"], condition) });
  const intended = "needs.audit.result == 'success'";
  expect(skippedJobWarnings({ jobs: joined() })).toMatchObject([
    {
      path: "spec.jobs.report.needs",
      message: `this job is skipped whenever job "audit" is skipped; to run it, write if: ${regardless}; if you intend to skip it, write if: ${intended}`,
    },
  ]);
  expect(warned(joined(regardless))).toEqual([]);
  expect(warned(joined(intended))).toEqual([]);
});

test.each<[string, Record<string, JobSpec>, string[]]>([
  ["a chain", { sign: job(["audit"]), report: job(["sign"]) }, []],
  ["a join of the optional job's dependents", { sign: job(["audit"]), report: job(["audit", "sign"]) }, []],
  ["a join of jobs with one condition", { load: job([], "inputs.audit"), report: job(["load", "audit"]) }, []],
  ["a join of alternatives", { load: job([], "!inputs.audit"), report: job(["load", "audit"]) }, ["report"]],
  ["a join after a chain", { sign: job(["audit"]), report: job(["load", "sign"]) }, ["report"]],
  ["a chain after a join", { report: job(["load", "audit"]), publish: job(["report"]) }, ["report"]],
])("in %s, only a job that also needs independent work gets a warning", (_, jobs, expected) => {
  expect(warned({ ...branches, ...jobs })).toEqual(expected);
});

test("the advice for an intended skip does not lead to the warning about a join", () => {
  const jobs = { ...branches, sign: job(["audit"], regardless), report: job(["load", "sign"]) };
  expect(skippedJobWarnings({ jobs })[0]?.advice).toContain(
    "add audit to its needs, and write if: needs.audit.result == 'success'",
  );
});
