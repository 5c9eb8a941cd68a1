import { once } from "node:events";
import { expect, test } from "vitest";
import type { JobStatus } from "#api/kinds/workflow-run.ts";
import type { LogItem } from "#api/logs/api.ts";
import { createClient } from "#clients/client.ts";
import type { ApiRequest, Transport } from "#kube/transport.ts";
import { noneUsed } from "#sdk/workflows/used-runs.ts";
import { VirtualClock } from "#system/testing/virtual-clock.ts";
import { fakeEnvironment } from "../testing/fake-environment.ts";
import { aRun, at, aWorkflowRun } from "../testing/objects.ts";
import type { ClusterContext } from "./context.ts";
import { readFailureLines } from "./workflow-failures.ts";

const line = (seq: number, message: string): LogItem => ({ attempt: 1, seq, time: at(0), stream: "stdout", message });

const failedJob = (runName: string): JobStatus => ({
  phase: "Failed",
  steps: [{ name: "test", phase: "Failed", reason: "ExitNonZero", message: "exit code 1", runName }],
});

/** Summarizes failed jobs whose logs are too long to be read from the start in time. */
async function summarize(jobCount: number, newest: () => LogItem[]) {
  const clock = new VirtualClock();
  const { env, err } = fakeEnvironment();
  let runsRead = 0;
  async function request({ path }: ApiRequest): Promise<unknown> {
    if (path.endsWith("/log")) return { items: newest(), cursor: "end" };

    runsRead++;
    return aRun("step", { phase: "Failed" });
  }

  async function* stream({ signal = expect.unreachable() }: ApiRequest): AsyncGenerator<LogItem> {
    yield line(1, "compiling");
    await once(signal, "abort");
    throw signal.reason;
  }

  const transport = {
    request,
    stream: async (apiRequest: ApiRequest) => stream(apiRequest),
    close: async () => {},
  } as Transport;
  const cluster = { client: createClient(transport), namespace: "default", env: { ...env, clock } };
  const jobs = Array.from({ length: jobCount }, (_, index) => [`job${index}`, failedJob(`run${index}`)]);
  const run = aWorkflowRun("ci", Object.fromEntries(jobs), "Failed");
  const reading = readFailureLines({ run, used: noneUsed }, cluster as unknown as ClusterContext);
  await clock.elapse(60_000);
  return { summary: (await reading).join("\n"), warnings: err.text, runsRead };
}

test("a log that takes too long to read is summarized by its last lines", async () => {
  const { summary, warnings } = await summarize(1, () => [line(900_000, "3 tests are red")]);
  expect(summary).toBe("job0/test failed: exit code 1\n  end of stdout: 3 tests are red");
  expect(warnings).toContain("some errors may be missing");
});

test("a line from the middle of a log is never shown as its end", async () => {
  const { summary, warnings } = await summarize(1, () => {
    throw new Error("the connection was reset");
  });
  expect(summary).toBe("job0/test failed: exit code 1");
  expect(warnings).toContain("the connection was reset");
});

test("the summary of a large run looks for the files of only its first failed steps", async () => {
  expect((await summarize(500, () => [])).runsRead).toBe(20);
});
