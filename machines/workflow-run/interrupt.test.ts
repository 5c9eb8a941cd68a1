import { expect, test } from "vitest";
import type { JobStatus } from "#api/kinds/workflow-run.ts";
import { timestamp } from "#util/time.ts";
import { interruptJobs } from "./interrupt.ts";

test("a job that is interrupted while it waits for capacity records the wait, and is no longer queued", () => {
  const startTime = timestamp(1000);
  const build: JobStatus = {
    phase: "Running",
    attempt: 1,
    startTime,
    queuedSince: startTime,
    steps: [{ name: "compile", phase: "Running", runName: "build-compile", startTime }],
  };

  const jobs = interruptJobs({ build }, { message: "the run was deleted", now: 4000 });

  expect(jobs.build).toMatchObject({ phase: "Cancelled", queuedMs: 3000 });
  expect(jobs.build).not.toHaveProperty("queuedSince");
});
