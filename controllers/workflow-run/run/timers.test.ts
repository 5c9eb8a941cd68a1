import { expect, test } from "vitest";
import type { JobSpec } from "#api/kinds/job.ts";
import type { JobStatus } from "#api/kinds/workflow-run.ts";
import { reconcileTime } from "#kube/reconcile-time.ts";
import { observedStateOf } from "#test/support/large-workflows.ts";
import { timestamp } from "#util/time.ts";
import { finish } from "#util/work.ts";
import { advancing } from "./advance.ts";

const now = Date.parse("2026-01-01T00:10:00Z");

/** Returns the timer that a pass over a suspended run sets. */
function timerOf(spec: Partial<JobSpec>, jobs: Record<string, JobStatus>): number | undefined {
  const time = reconcileTime(now);
  const observed = observedStateOf({
    metadata: { uid: "uid", name: "ci", namespace: "default" },
    spec: { jobs: { a: { "runs-on": "bash", steps: [{ name: "one", run: "true" }], ...spec } } },
    status: { phase: "Suspended", suspended: true, jobs },
  });
  finish(advancing(observed, time));
  return time.nextDeadline();
}

test("a job's next attempt sets a deadline, but a due attempt without a slot causes no polling", () => {
  const timers = [2000, 0, -1000].map((ms) =>
    timerOf({}, { a: { phase: "Queued", nextAttemptTime: timestamp(now + ms) } }),
  );
  expect(timers).toEqual([now + 2000, undefined, undefined]);
});

test("a matrix that has run for longer than its timeout waits for the timeout of its running instance", () => {
  const timer = timerOf(
    { timeout: "20s", strategy: { matrix: { n: [1] } } },
    {
      a: { phase: "Running", instances: 1, startTime: timestamp(now - 60_000) },
      "a.0": { phase: "Running", startTime: timestamp(now - 5000), steps: [{ name: "one", phase: "Waiting" }] },
    },
  );
  expect(timer).toBe(now + 15_000);
});
