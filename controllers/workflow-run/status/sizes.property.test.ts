/** Checks the size limits of a status, on both sides of each limit. */
import fc from "fast-check";
import { expect, test } from "vitest";
import { type JobStatus, maxListedJobs, type WorkflowRunStatus } from "#api/kinds/workflow-run.ts";
import { type JobPage, jobsAfter, nextPage, withPages } from "#clients/job-details.ts";
import { compiled, owner } from "#test/model/situations/job-objects.ts";
import { job } from "#test/support/action-fixture.ts";
import { forAll, oneOf, rarely } from "#test/support/for-all.ts";
import { bytesOf, expectedBytes, freeBytesForInputs, growthOf, statusBudget } from "#workflows/runs/status-budget.ts";
import { planIn } from "../run/context.ts";
import { needsPages, planPages } from "./pages.ts";

const KiB = 1024;
const text = (length: number) => "x".repeat(length);
const jobDetails = { pages: [], recent: "[]" };
const nearLimit = oneOf(-1, 0, 1);

/** The API server escapes three characters of HTML. */
const storedBytes = (value: object) => Buffer.byteLength(JSON.stringify(value).replace(/[<>&]/g, String.raw`\u0000`));

const phases = oneOf("Waiting", "Running", "Succeeded", "Skipped");
const innerSteps = fc.record({ name: oneOf("a", "<é&>"), phase: phases });
const steps = fc.tuple(innerSteps, fc.array(innerSteps, { maxLength: 2 })).map(([step, steps]) => ({ ...step, steps }));
const jobs = fc.record({ phase: phases, steps: fc.array(steps, { maxLength: 3 }) }, { requiredKeys: ["phase"] });

test("the expected size of a status is its stored size, plus 256 bytes for each unfinished step", () =>
  forAll(fc.tuple(fc.option(jobs, { nil: undefined }), jobs), 100, ([before, after]) => {
    const sizeOf = (status: JobStatus) => {
      const all = (status.steps ?? []).flatMap((step) => [step, ...(step.steps ?? [])]);
      return storedBytes(status) + 256 * all.filter(({ phase }) => phase === "Waiting" || phase === "Running").length;
    };

    expect(expectedBytes({ phase: "Running", jobs: { build: after } })).toBe(
      storedBytes({ phase: "Running" }) + "build".length + sizeOf(after),
    );
    expect(growthOf(before, after)).toBe(sizeOf(after) - (before ? sizeOf(before) : 0));
  }));

/** Returns the status with a message that gives it this expected size. */
function padded(status: WorkflowRunStatus, bytes: number): WorkflowRunStatus {
  return { ...status, message: text(bytes - expectedBytes({ ...status, message: "" })) };
}

test("a long message is shortened only if it would move the jobs out of the status, or not fit at all", () =>
  forAll(fc.tuple(oneOf(100, 126, 127, 1000), nearLimit, fc.boolean()), 80, ([length, spare, hasPages]) => {
    const small = { ...owner, status: { phase: "Running" } as const };
    const run = hasPages ? withPages({ ...small, status: { ...small.status, jobDetails } }, []) : small;
    const limit = hasPages ? 32 * KiB * KiB : 768 * KiB;
    const extra = bytesOf(text(length)) - 128;
    const used = limit - expectedBytes(run.status) - Math.max(extra, 0) - spare;
    const budget = statusBudget(run)
      .minus(used - 5)
      .minus(5);

    expect(budget.clip(text(length))).toHaveLength(spare < 0 ? Math.min(length, 128) : length);
  }));

test("new inputs get the space in the object that the other fields leave, apart from the jobs", () =>
  forAll(fc.tuple(fc.nat(1000), jobs), 10, ([length, build]) => {
    const rest = { phase: "Running", message: text(length) } as const;
    expect(freeBytesForInputs({ ...rest, jobs: { build }, inputs: { a: "b" } })).toBe(768 * KiB - storedBytes(rest));
  }));

const elevenSteps = Array.from({ length: 11 }, (_, n) => `step-${n}`);
const matrixJob = job(elevenSteps, { strategy: { matrix: { n: [1, 2] } } });
const plan = planIn({ kind: "plan", compiled: compiled({ jobs: { build: matrixJob } }), inputs: {} });

const growingRuns = fc.record({
  limit: oneOf("jobs", "instances", "expected size", "object size", "large spec"),
  excess: oneOf(0, 1),
  phase: oneOf("Waiting", "Waiting", "Skipped"),
  listsSteps: rarely,
  isInstance: fc.boolean(),
});

test("the jobs move to pages as soon as their number or their final size exceeds a limit", () =>
  forAll(growingRuns, 80, ({ limit, excess, phase, listsSteps, isInstance }) => {
    const own = { phase, ...(listsSteps && { steps: [] }) };
    const unlistedBytes = phase === "Waiting" && !listsSteps ? 11 * 256 : 0;
    const status: WorkflowRunStatus = {
      phase: "Running",
      jobs: isInstance ? { "build.0": { ...own, matrix: { n: 1 } } } : { build: own },
    };
    const sized = (bytes: number) => padded(status, bytes - (isInstance ? unlistedBytes : 0));
    const withSpec = (status: WorkflowRunStatus, bytes: number) => {
      const spec = { inputs: { a: text(bytes - bytesOf([{ inputs: { a: "" } }, status])) } };
      return needsPages({ ...owner, spec }, status, plan);
    };

    const finished = Array.from({ length: maxListedJobs + excess }, (_, n) => [`job-${n}`, { phase: "Skipped" }]);
    const instances = (768 * KiB) / (256 + unlistedBytes) + excess;

    const needs = {
      jobs: () => needsPages(owner, { ...status, jobs: Object.fromEntries(finished) }, plan),
      instances: () => needsPages(owner, { ...status, jobs: { build: { ...own, instances } } }, plan),
      "expected size": () => needsPages(owner, sized(KiB * KiB + excess), plan),
      "object size": () => withSpec(sized(800 * KiB), 1280 * KiB + excess),
      "large spec": () => withSpec(sized(768 * KiB + excess), 1300 * KiB),
    };
    expect(needs[limit]()).toBe(excess > 0);
  }));

const pageLists = fc.record({
  large: oneOf(0, 1, 2, 245),
  small: oneOf(0, 10, 11, 12),
  excess: oneOf(0, 1, 1, 1),
});

test("changes stay in the status up to 24 KiB, twelve small pages are merged, and a full list starts again", () =>
  forAll(pageLists, 60, ({ large, small, excess }) => {
    const pages: JobPage[] = [];
    const jobs: Record<string, JobStatus> = {};
    for (let n = 0; n < large + small; n++) {
      jobs[`job-${n}`] = { phase: "Succeeded" };
      pages.push({ name: `page-${n}`, jobs: { ...jobs }, length: 128 * KiB - Number(n >= large) });
    }

    const changed = (length: number) => ({ ...jobs, new: { phase: "Failed", message: text(length) } as const });
    const current = changed(24 * KiB + excess - planPages(pages, changed(0)).recent.length);

    const { kept, added, recent } = planPages(pages, current);
    const stay = small < 12 ? large + small : large;
    expect([kept.length, added.length]).toEqual(excess === 0 ? [large + small, 0] : [stay < 256 ? stay : 0, 1]);
    const read = [...kept];
    for (const changes of [...added, recent]) read.push(nextPage(read, "", changes));
    expect(jobsAfter(read)).toEqual(current);
  }));
