import { expect, test } from "vitest";
import { causes } from "#api/status/causes.ts";
import { createClient } from "#clients/client.ts";
import { type ApiRequest, failure, StatusError, type Transport } from "#kube/transport.ts";
import { readWorkflowLog } from "#sdk/workflows/log.ts";
import type { Clock } from "#system/ports.ts";
import { VirtualClock } from "#system/testing/virtual-clock.ts";
import { showFunctionLogs } from "../functions/logs.ts";
import { fakeEnvironment } from "../testing/fake-environment.ts";
import { aRun, at, aWorkflowRun } from "../testing/objects.ts";
import type { ClusterContext } from "./context.ts";
import { followWorkflowRun } from "./follow-workflow.ts";
import { showWorkflowLogs } from "./workflow-logs.ts";

const noAgent = failure(503, "ServiceUnavailable", "no agent", causes({ NoAgent: "stuck" }));
const names = ["first", "second", "healthy"];

/** A cluster in which only the log of the Run "healthy" has an agent. */
function setUp() {
  const virtual = new VirtualClock();
  const retryAfterMs = 60_001;
  // Skips the pauses between requests, and leaves all other timers pending.
  const clock: Clock = {
    now: () => virtual.now(),
    monotonic: () => virtual.monotonic(),
    after(ms, fn) {
      if (ms === retryAfterMs) void Promise.resolve(virtual.advance(ms)).then(fn);
      return () => {};
    },
  };
  const steps = names.map((name) => ({ name, phase: "Succeeded" as const, runName: name, startTime: at(0) }));
  const run = aWorkflowRun("ci", { build: { phase: "Succeeded", steps } }, "Succeeded");
  const ownerReferences = [
    { apiVersion: "kruntimes.io/v1alpha1", kind: "Function", name: "pay", uid: "u", controller: true },
  ];
  const replicas = names.map((name) => ({ ...aRun(name, { phase: "Running" }), metadata: { name, ownerReferences } }));
  const asked: string[] = [];

  function readLog({ path, query }: ApiRequest) {
    const name = names.find((name) => path.includes(name)) ?? expect.unreachable();
    asked.push(name);
    if (name !== "healthy") throw new StatusError(noAgent, retryAfterMs);
    return query?.cursor === "end" ? [] : [{ attempt: 1, seq: 1, time: at(0), stream: "stdout", message: "readable" }];
  }

  async function request(apiRequest: ApiRequest): Promise<unknown> {
    const { path, query } = apiRequest;
    if (path.endsWith("/log")) return { items: readLog(apiRequest), cursor: "end" };
    if (path.endsWith("/ci")) return run;
    if (!path.endsWith("runs")) throw new StatusError(failure(404, "NotFound", "not found"));
    return { metadata: {}, items: String(query?.labelSelector).includes("=pay") ? replicas : [] };
  }

  const stream = async (apiRequest: ApiRequest) => (apiRequest.path.endsWith("/log") ? readLog(apiRequest) : []);
  const client = createClient({ request, stream } as unknown as Transport);
  const { env, out, err } = fakeEnvironment();
  const cluster = { client, namespace: "default", clock, random: env.random, env: { ...env, clock } };
  return { cluster: cluster as unknown as ClusterContext, out, err, asked };
}

test("krt workflow logs waits once for a Runtime, shows the other logs, and fails", async () => {
  const { cluster, out, err, asked } = setUp();

  expect(await showWorkflowLogs("ci", {}, { timestamps: false }, cluster)).toBe(1);
  expect(out.text).toContain("readable");
  expect(err.text).toMatch(/first: no agent.*second: no agent/s);
  expect(asked.filter((name) => name === "second")).toHaveLength(1);
});

test("following a WorkflowRun waits once for a Runtime", async () => {
  const { cluster, out, asked } = setUp();

  await followWorkflowRun("ci", true, false, cluster);
  expect(out.text).toMatch(/first: no agent.*second: no agent.*readable/s);
  expect(asked.filter((name) => name === "second")).toHaveLength(1);
});

test("the SDK waits once for a Runtime, and yields the other logs", async () => {
  const { cluster, asked } = setUp();

  const items = await Array.fromAsync(readWorkflowLog("ci", cluster));
  const notice = "the output cannot be read: no agent";
  expect(items.map(({ message }) => message)).toEqual([notice, notice, "readable"]);
  expect(asked.filter((name) => name === "second")).toHaveLength(1);
});

test("krt shows the readable logs of a Function's replicas, and then fails", async () => {
  const { cluster, out, err } = setUp();

  await expect(showFunctionLogs("pay", {}, { timestamps: false }, cluster)).rejects.toThrow("stuck");
  expect(out.text).toContain("readable");
  expect(err.text.match(/no agent/g)).toHaveLength(2);
});
