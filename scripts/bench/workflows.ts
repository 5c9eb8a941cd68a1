/**
 * `npm run bench -- workflows` measures the longest time that the largest workflows block a process during admission, compilation
 * and the first pass. The budget is 50 ms. Interruptible work yields after 10 ms.
 */

import { setImmediate } from "node:timers/promises";
import { validateCreate } from "#api/validation/index.ts";
import { advancing } from "#controllers/workflow-run/run/advance.ts";
import { reconcileTime } from "#kube/reconcile-time.ts";
import { largeWorkflows, seenOf } from "#test/support/large-workflows.ts";
import type { Work } from "#util/work.ts";
import { compilingWorkflow } from "#workflows/compile-workflow.ts";
import type { Table } from "./table.ts";
import { timedSync } from "./timing.ts";

/** Returns the duration of the work's longest step, in milliseconds. */
function longestStep(work: Work<unknown>): number {
  let longest = 0;
  for (let done = false; !done; ) {
    const ms = timedSync(() => {
      done = work.next().done === true;
    });
    longest = Math.max(longest, ms);
  }
  return longest;
}

function* atOnce(work: () => unknown): Work<unknown> {
  yield;
  return work();
}

export async function measure(table: Table): Promise<void> {
  for (const [name, { jobs }] of Object.entries(largeWorkflows)) {
    const run = { metadata: { name: "large", namespace: "default", uid: "uid" }, spec: { jobs } };
    const works: Record<string, () => Work<unknown>> = {
      "validated at admission": () => atOnce(() => validateCreate("WorkflowRun", run)),
      compiled: () => compilingWorkflow({ jobs }, { path: "spec", languageOf: () => "bash" }),
      "first pass": () => advancing(seenOf(run), reconcileTime(Date.now())),
    };
    for (const [what, make] of Object.entries(works)) {
      const times = Array.from({ length: 20 }, () => longestStep(make()));
      table.addTimes(`${name}, ${what}, longest step`, times, { budget: "50 ms" });
      await setImmediate(); // let Ctrl-C through
    }
  }
}
