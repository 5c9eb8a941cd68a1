import { expect, test } from "vitest";
import { importGithub } from "#add-ons/github/testing/import-github.ts";
import type { WorkflowSpec } from "#api/kinds/workflow.ts";
import { compileWorkflow } from "../compile/workflow.ts";
import { namesTmp } from "./names-tmp.ts";

function jobsThatNameTmp(spec: WorkflowSpec | undefined): string[] {
  const result = compileWorkflow(spec ?? expect.fail("no Workflow"));
  if (!result.ok) return expect.fail(JSON.stringify(result.errors));
  return [...result.plan.jobs.values()].filter((job) => namesTmp(job, result.plan)).map(({ id }) => id);
}

const job = (run: string) => ({ "runs-on": "bash", steps: [{ run }] });

test.each([
  ["sort orders > /tmp/orders", true],
  ["cd /tmp", true],
  ["true\n/tmp/tool", true],
  ["tool --out='/tmp/${{ run.attempt }}'", true],
  ['tool "${OUT:-/tmp/out}"', true],
  ["tool sqlite:////tmp/orders.db", true],
  ["# Do not write to /tmp.\ntrue", false],
  ['mktemp "${TMPDIR:-/tmp}/XXXX"', false],
  ["mkdir build/tmp ./tmp ~/tmp $HOME/tmp ${HOME}/tmp $(pwd)/tmp /var/tmp /tmpfs", false],
])("the script %j names /tmp: %s", (run, isNamed) => {
  expect(jobsThatNameTmp({ jobs: { a: job(run) } })).toEqual(isNamed ? ["a"] : []);
});

test("a job's variables and matrix count for that job, and the workflow's variables for all jobs", () => {
  const jobs = {
    plain: job("true"),
    variable: { ...job("true"), env: { OUT: "/tmp/out" } },
    matrix: { ...job("true"), strategy: { matrix: { out: ["/tmp/out"] } } },
  };
  expect(jobsThatNameTmp({ jobs }).sort()).toEqual(["matrix", "variable"]);
  expect(jobsThatNameTmp({ jobs, env: { OUT: "/tmp/out" } })).toHaveLength(3);
});

test("an input's default counts, but not its description", () => {
  const jobs = { a: job("true") };
  expect(jobsThatNameTmp({ jobs, inputs: { out: { default: "/tmp/out" } } })).toEqual(["a"]);
  expect(jobsThatNameTmp({ jobs, inputs: { out: { description: "For example, /tmp/out" } } })).toEqual([]);
});

test("a GitHub job can name /tmp in the inputs of an action", () => {
  const { specs } = importGithub(`
on: push
jobs:
  plain: {runs-on: ubuntu-latest, steps: [{uses: actions/checkout@v4}, {run: make}]}
  upload: {runs-on: ubuntu-latest, steps: [{uses: actions/upload-artifact@v4, with: {path: /tmp/report}}]}`);
  expect(jobsThatNameTmp(specs.ci)).toEqual(["upload"]);
});
