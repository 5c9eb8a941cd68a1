import { expect, test } from "vitest";
import type { Run } from "#api/kinds/run.ts";
import { annotations, labels } from "#api/labels.ts";
import type { Pod } from "#kube/builtin.ts";
import { timestamp } from "#util/time.ts";
import { FinishedRuns } from "./finished-runs.ts";

const now = Date.parse("2026-07-06T12:00:00Z");

const runOf = (status: object) =>
  ({ metadata: { namespace: "team", name: "run", uid: "1" }, spec: { runtime: "bash" }, status }) as Run;
const podOf = (metadata: object) => ({ metadata }) as Pod;

const startTime = timestamp(now - 300);
const running = runOf({ phase: "Running", startTime });
const succeeded = runOf({ phase: "Succeeded", startTime, completionTime: timestamp(now) });

test("a result is recorded once, and dropped when it is too old to matter", () => {
  const finished = new FinishedRuns();

  finished.runChanged(running, succeeded, podOf({}), now);
  finished.runChanged(succeeded, succeeded, podOf({}), now);
  expect(finished.of("team/bash")).toMatchObject([{ seenAt: now, durationMs: 300 }]);

  finished.runChanged(running, succeeded, podOf({}), now + 5000);
  expect(finished.of("team/bash")).toMatchObject([{ seenAt: now + 5000 }]);
});

test.each([
  ["an isolated Pod", { labels: { [labels.isolation]: "Pod" } }],
  ["a larger Pod", { annotations: { [annotations.size]: "cpu=2" } }],
])("a Run on %s does not count", (_, metadata) => {
  const finished = new FinishedRuns();

  finished.runChanged(running, succeeded, podOf(metadata), now);

  expect(finished.of("team/bash")).toEqual([]);
});
