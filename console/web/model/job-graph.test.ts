import { expect, test } from "vitest";
import { jobsOf, layOutJobs } from "./job-graph.ts";

const planned = [
  { id: "build", needs: [], steps: [{ name: "compile", chart: "step" as const }] },
  {
    id: "check",
    needs: ["build"],
    steps: [
      { name: "a", chart: "step" as const },
      { name: "b", chart: "step" as const },
    ],
  },
  { id: "ship", needs: ["check"], steps: [] },
];

test("unstarted jobs are included, instances are grouped by job, and unplanned jobs come last", () => {
  const jobs = jobsOf(planned, {
    check: { phase: "Running", instances: 2 },
    "check.0": { phase: "Succeeded", matrix: { os: "linux" } },
    "check.1": { phase: "Running" },
    "late.job": { phase: "Waiting" },
  });
  expect(jobs.map(({ id }) => id)).toEqual(["build", "check", "ship", "late.job"]);
  expect(jobs[0]).toEqual({
    id: "build",
    status: undefined,
    instances: [],
    steps: [{ name: "compile", chart: "step" as const }],
  });
  expect(jobs[1]?.instances.map(([id]) => id)).toEqual(["check.0", "check.1"]);
});

test("a dependency is placed to the left, with an arrow leading from it", () => {
  const { jobs, edges, width, height } = layOutJobs(jobsOf(planned, {}), planned);
  const lefts = jobs.map(({ x }) => x);
  expect(lefts).toEqual([...lefts].sort((a, b) => a - b));
  expect(new Set(lefts).size).toBe(3);
  expect(edges.map(({ from, to }) => [from, to])).toEqual([
    ["build", "check"],
    ["check", "ship"],
  ]);
  for (const { x, y, ...size } of jobs) {
    expect(x + size.width).toBeLessThanOrEqual(width);
    expect(y + size.height).toBeLessThanOrEqual(height);
  }
});

test("a job with 256 instances is large enough for all of them", () => {
  const statuses = Object.fromEntries(
    Array.from({ length: 256 }, (_, index) => [`check.${index}`, { phase: "Waiting" as const }]),
  );
  const jobs = jobsOf(planned, { check: { phase: "Running", instances: 256 }, ...statuses });
  const [, check] = layOutJobs(jobs, planned).jobs;
  expect(check?.instances).toHaveLength(256);
  expect(check?.height).toBeGreaterThan(16 * 13);
});

test("a tall graph starts with its first job at the top, followed by the failed jobs and then the planned order", () => {
  const builds = Array.from({ length: 12 }, (_, index) => `build-${index}`);
  const plan = [
    { id: "setup", needs: [], steps: [] },
    ...builds.map((id) => ({ id, needs: ["setup"], steps: [] })),
    { id: "unit", needs: ["setup"], steps: [] },
    { id: "publish", needs: ["unit"], steps: [] },
  ];
  const [setup, ...others] = layOutJobs(jobsOf(plan, { unit: { phase: "Failed" } }), plan).jobs;
  const column = others.filter(({ id }) => id !== "publish").toSorted((a, b) => a.y - b.y);
  expect(column.map(({ id }) => id)).toEqual(["unit", ...builds]);
  expect(setup?.y).toBe(column[0]?.y);
});

test("many jobs with the same dependencies share a grid and its edges", () => {
  const shards = Array.from({ length: 100 }, (_, index) => `shard-${index}`);
  const plan = [
    { id: "setup", needs: [], steps: [] },
    ...shards.map((id) => ({ id, needs: ["setup"], steps: [] })),
    { id: "report", needs: shards, steps: [] },
  ];
  const { jobs, groups, edges, width, height } = layOutJobs(jobsOf(plan, {}), plan);
  expect(groups.map(({ ids }) => ids)).toEqual([shards]);
  expect(edges.map(({ from, to }) => `${from} ${to}`)).toEqual(["setup shard-0", "shard-0 report"]);
  expect(new Set(jobs.map(({ x, y }) => `${x} ${y}`)).size).toBe(102);
  expect(height).toBeLessThan(width);
});
