import fc from "fast-check";
import { expect, test } from "vitest";
import { type JobStatus, maxListedJobs } from "#api/kinds/workflow-run.ts";
import { workflowRuns } from "#api/resources.ts";
import { controllerRevisions } from "#kube/builtin.ts";
import { compiled, jobContextOf, owner } from "#test/model/situations/job-objects.ts";
import { job, namespace } from "#test/support/action-fixture.ts";
import { artifactOf, forAllWithFixture } from "#test/support/fixture-property.ts";
import { maxRunSteps } from "#workflows/runs/run-size.ts";
import { bytesOf, freeBytes, outputsFit, statusBudget } from "#workflows/runs/status-budget.ts";
import { advanceMatrixJob } from "../job/advance.ts";
import { planPages } from "./pages.ts";
import { summarizeJobs, withArtifacts } from "./summary.ts";
import { writeStatus } from "./write.ts";

const gate = { name: "gate", phase: "Suspended", reason: "WaitsForResume" } as const;
const done = { name: "build", phase: "Succeeded" } as const;
const instances = fc.constantFrom<JobStatus>(
  { phase: "Waiting" },
  { phase: "Succeeded", steps: [done] },
  { phase: "Failed", reason: "StepFailed", message: "x".repeat(1000), steps: [{ ...done, phase: "Failed" }] },
  { phase: "Suspended", steps: [done, gate] },
  { phase: "Running", workflowRunName: "called" },
  { phase: "Succeeded", workflowRunName: "called" },
);

/** More instances than a status can list, which repeat a short pattern. Each instance has an artifact. */
const largeJobs = fc
  .tuple(fc.array(instances, { minLength: 1, maxLength: 6 }), fc.integer({ min: maxListedJobs + 1, max: 512 }))
  .map(([pattern, length]): Record<string, JobStatus> => {
    const entries = Array.from({ length }, (_, n) => [
      `job${n % 2}.${Math.floor(n / 2)}`,
      { ...pattern[n % pattern.length], matrix: { n }, artifacts: { dist: artifactOf(`uid-${n}`) } },
    ]);
    return Object.fromEntries(entries);
  });

test("a summary lists the first 16 instances that failed, wait at a gate or call a Workflow, and only their gates", () => {
  const property = fc.property(largeJobs, (jobs) => {
    const first = (phase: string) =>
      Object.entries(jobs)
        .filter(([, status]) => status.phase === phase)
        .slice(0, 16);
    const expected = ["Failed", "Suspended", "Running"]
      .flatMap(first)
      .map(([id, { phase, reason, workflowRunName }]) => [
        id,
        { phase, reason, workflowRunName, ...(phase === "Suspended" && { steps: [gate] }) },
      ]);
    expect(summarizeJobs(jobs)).toEqual(Object.fromEntries(expected));
  });
  fc.assert(property, { numRuns: 20 });
});

test("artifacts fill a summary up to the free space or the limit of listed jobs", () => {
  const property = fc.property(largeJobs, fc.nat(200_000), (jobs, free) => {
    const summary = summarizeJobs(jobs);
    const filled = withArtifacts(summary, jobs, free);
    const count = Object.keys(filled).length;
    const added = bytesOf(filled) - bytesOf(summary);
    expect(count).toBeLessThanOrEqual(maxListedJobs);
    // The estimate omits the key `artifacts` of the instances that the summary already lists.
    expect(added).toBeLessThanOrEqual(free + 1000);
    if (count < maxListedJobs) expect(added).toBeGreaterThan(0.9 * free - 1000);
  });
  fc.assert(property, { numRuns: 20, unbiased: true });
});

test("every page but the last is nearly full, and no page is too large", () => {
  const property = fc.property(largeJobs, (jobs) => {
    const sizes = planPages([], jobs).added.map(({ length }) => length / 1024);
    expect(Math.min(...sizes.slice(0, -1))).toBeGreaterThan(380);
    expect(Math.max(...sizes)).toBeLessThan(390);
  });
  fc.assert(property, { numRuns: 10 });
});

test.each(["the same page", "another owner", "other data"] as const)(
  "a large status is either stored whole or not at all, if a page's name is taken by %s",
  (taken) =>
    forAllWithFixture(largeJobs, 2, async (jobs, { plane }) => {
      const run = await plane.create(workflowRuns, {
        metadata: { name: "ci", namespace },
        spec: { jobs: { a: job(["one"]) } },
      });
      const current = await plane.client
        .of(workflowRuns)
        .patch(run.metadata, { metadata: { labels: { edited: "yes" } } });
      const status = { phase: "Running", jobs } as const;
      // The conflict leaves the pages behind.
      await expect(writeStatus(plane.client, run, status)).rejects.toMatchObject({ code: 409 });
      const pages = plane.client.of(controllerRevisions);
      for (const { metadata, data } of (await pages.list({ namespace })).items) {
        const { name, labels = {}, ownerReferences = [] } = metadata;
        await pages.delete(metadata);
        await pages.create({
          metadata: { name, namespace, labels, ...(taken !== "another owner" && { ownerReferences }) },
          revision: 1,
          data: taken === "other data" ? { changes: "[]" } : { ...data },
        });
      }

      const [write] = await Promise.allSettled([writeStatus(plane.client, current, status)]);
      const stored = (await plane.find(workflowRuns, "ci"))?.status?.jobs;
      expect([write.status, stored]).toEqual(taken === "the same page" ? ["fulfilled", jobs] : ["rejected", undefined]);
    }),
);

test("a summary has the first 256 characters of a gate's message", () => {
  const property = fc.property(fc.integer({ min: 250, max: 260 }), (length) => {
    const { a } = summarizeJobs({ a: { phase: "Suspended", steps: [{ ...gate, message: "x".repeat(length) }] } });
    expect(a?.steps?.[0]?.message).toBe(length <= 256 ? "x".repeat(length) : `${"x".repeat(255)}…`);
  });
  fc.assert(property);
});

test("outputs fit up to the last free byte, and work without outputs fits even in a full status", () => {
  const property = fc.property(
    fc.dictionary(fc.constantFrom("a", "b"), fc.string()),
    fc.integer({ min: -2, max: 2 }),
    (outputs, spare) => {
      const budget = statusBudget(owner).minus(freeBytes() - bytesOf(outputs) - spare);
      expect(outputsFit(budget, outputs)).toBe(spare >= 0 || !("a" in outputs || "b" in outputs));
    },
  );
  fc.assert(property, { unbiased: true });
});

test("a dynamic matrix starts only if the steps of all matrices stay within the limit of a run", () => {
  const steps = Array.from({ length: 100 }, (_, n) => `step-${n}`);
  const matrixJob = (output: string) =>
    job(steps, { needs: ["root"], strategy: { matrix: { n: `\${{ fromJSON(needs.root.outputs.${output}) }}` } } });
  const plan = compiled({
    jobs: {
      root: job(["one"], { outputs: { left: "", build: "" } }),
      left: matrixJob("left"),
      build: matrixJob("build"),
    },
  });
  const list = (length: number) => JSON.stringify(Array.from({ length }, (_, n) => n));
  const property = fc.property(fc.integer({ min: 150, max: 250 }), fc.integer({ min: -2, max: 1 }), (left, excess) => {
    const build = maxRunSteps / steps.length - left + excess;
    const root = { phase: "Succeeded", outputs: { left: list(left), build: list(build) } } as const;
    const { status } = advanceMatrixJob(
      jobContextOf({ phase: "Waiting" }, { plan, jobs: { root, left: { phase: "Running", instances: left } } }),
    );
    // The step of `root` counts too.
    expect(status).toMatchObject(excess < 0 ? { instances: build } : { phase: "Failed", reason: "StatusTooLarge" });
  });
  fc.assert(property, { numRuns: 12, unbiased: true });
});

test("a summary without space for every artifact lists the first artifact of each step before any second one", () => {
  const counts = fc.array(fc.integer({ min: 1, max: 3 }), { minLength: 2, maxLength: 4 });
  const property = fc.property(counts, (perStep) => {
    const refs = perStep.flatMap((length, step) =>
      Array.from({ length }, (_, n) => [`step${step}-${n}`, artifactOf(`uid-${step}`)] as const),
    );
    const jobs = { a: { phase: "Succeeded", artifacts: Object.fromEntries(refs) } } as const;
    const { a } = withArtifacts(summarizeJobs(jobs), jobs, perStep.length * bytesOf(refs[0]));
    expect(Object.keys(a?.artifacts ?? {})).toEqual(perStep.map((_, step) => `step${step}-0`));
  });
  fc.assert(property, { numRuns: 20 });
});
