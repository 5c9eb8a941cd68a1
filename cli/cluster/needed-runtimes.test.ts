import { expect, test } from "vitest";
import { neededRuntimes } from "./needed-runtimes.ts";

const workflows: Record<string, unknown> = {
  inner: { mid: { "runs-on": "python" }, again: { uses: "inner" } },
};

const cases: Record<string, { jobs: unknown; want: string[] }> = {
  "each job needs its Runtime": {
    jobs: { build: { "runs-on": "bash" }, test: { "runs-on": "node", needs: ["build"] } },
    want: ["build bash", "test node"],
  },
  "a Runtime in an expression is unknown until the job runs": {
    jobs: { build: { "runs-on": "${{ inputs.where }}" } },
    want: [],
  },
  "a conditional job and its dependents may never run": {
    jobs: {
      gpu: { "runs-on": "gpu", if: "${{ inputs.gpu }}" },
      after: { "runs-on": "gpu", needs: ["gpu"] },
      last: { "runs-on": "gpu", needs: ["after"] },
      build: { "runs-on": "bash" },
    },
    want: ["build bash"],
  },
  "the jobs of a called Workflow, which may call itself in an unvalidated file": {
    jobs: { call: { uses: "inner" } },
    want: ["call/mid python", "call/again/mid python", "call/again/again/mid python"],
  },
  "a missing Workflow is left for the server to report": { jobs: { call: { uses: "nope" } }, want: [] },
  "cyclic and malformed jobs": {
    jobs: { a: { "runs-on": "x", needs: ["b"] }, b: { "runs-on": "x", needs: ["a"] }, c: 3, d: { "runs-on": 4 } },
    want: [],
  },
  "no jobs at all": { jobs: undefined, want: [] },
};

test.each(Object.entries(cases))("%s", async (_, { jobs, want }) => {
  const needed = await neededRuntimes(jobs, async (name) => workflows[name]);
  expect(needed.map(({ job, runtime }) => `${job} ${runtime}`)).toEqual(want);
});
