/**
 * `npm run bench:workflows` measures the longest time that the largest workflows block a process during admission, compilation
 * and the first pass. The budget is 50 ms. Interruptible work yields after 10 ms.
 */
import { validateCreate } from "#api/validation/index.ts";
import type { Work } from "#api/work.ts";
import { advancing } from "#controllers/workflow-run/advance.ts";
import { largeWorkflows, seenOf } from "#test/support/large-workflows.ts";
import { compilingWorkflow } from "#workflows/compile-workflow.ts";
import { percentiles } from "./percentiles.ts";

/** Returns the duration of the work's longest step, in milliseconds. */
function longestStep(work: Work<unknown>): number {
  let longest = 0;
  for (let done = false; !done; ) {
    const begun = performance.now();
    done = work.next().done === true;
    longest = Math.max(longest, performance.now() - begun);
  }
  return longest;
}

function* atOnce(judge: () => unknown): Work<unknown> {
  yield;
  return judge();
}

console.log("| workflow | what | p50 / p95 / p99 / max ms of the longest step, 20 times |\n| --- | --- | --- |");
for (const [name, { jobs }] of Object.entries(largeWorkflows)) {
  const run = { metadata: { name: "large", namespace: "default", uid: "uid" }, spec: { jobs } };
  const works: Record<string, () => Work<unknown>> = {
    "judged at admission": () => atOnce(() => validateCreate("WorkflowRun", run)),
    compiled: () => compilingWorkflow({ jobs }, { path: "spec", languageOf: () => "bash" }),
    "first pass": () => advancing(seenOf(run), Date.now()),
  };
  for (const [what, make] of Object.entries(works)) {
    const times = Array.from({ length: 20 }, () => longestStep(make()));
    console.log(`| ${name} | ${what} | ${percentiles(times)} |`);
  }
}
