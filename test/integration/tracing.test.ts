import { expect, onTestFinished, test, vi } from "vitest";
import { workflowRuns, workflows } from "#api/resources.ts";
import { traceWorkflows } from "#controllers/tracing/export.ts";
import { createWorkflowRunController } from "#controllers/workflow-run/index.ts";
import { silentLogger } from "#system/silent-logger.ts";
import { collector } from "#test/support/collector.ts";
import { startSquid } from "#test/support/squid.ts";
import { ControlPlane } from "./support/control-plane.ts";

test("a WorkflowRun is one trace, with its jobs, their steps and the Workflows that it uses", async () => {
  await using traces = await collector();
  const plane = new ControlPlane();
  onTestFinished(() => plane.stop());
  await plane.start((deps, informers) => {
    onTestFinished(traceWorkflows(informers, traces.url, silentLogger).stop);
    return [createWorkflowRunController(deps, informers, { workspaceTtlSeconds: 1 })];
  });
  const waits = { "runs-on": "bash", steps: [{ id: "s", suspend: { duration: "10s" } }] };
  await plane.create(workflows, { metadata: { name: "inner", namespace: "default" }, spec: { jobs: { j: waits } } });
  const jobs = { a: { uses: "inner" }, b: { ...waits, timeout: "5s" }, skipped: { ...waits, needs: "b" } };
  await plane.create(workflowRuns, { metadata: { name: "ci", namespace: "default" }, spec: { jobs } });
  await plane.until(async () => (await plane.find(workflowRuns, "ci"))?.status?.phase === "Failed");
  await expect
    .poll(traces.paths)
    .toEqual([
      "ci JobFailed",
      "ci/a",
      "ci/a/inner",
      "ci/a/inner/j",
      "ci/a/inner/j/s",
      "ci/b Timeout",
      "ci/b/s Cancelled",
    ]);
});

test("traces are sent through the proxy in HTTP_PROXY", async () => {
  await using traces = await collector();
  await using squid = await startSquid({ password: "secret", hostnames: ["collector.test"] });
  vi.stubEnv("HTTP_PROXY", squid.url);
  onTestFinished(() => void vi.unstubAllEnvs());
  const plane = new ControlPlane();
  onTestFinished(() => plane.stop());
  await plane.start((deps, informers) => {
    onTestFinished(traceWorkflows(informers, traces.url.replace("127.0.0.1", "collector.test"), silentLogger).stop);
    return [createWorkflowRunController(deps, informers, { workspaceTtlSeconds: 1 })];
  });

  const jobs = { a: { "runs-on": "bash", steps: [{ id: "s", suspend: { duration: "1s" } }] } };
  await plane.create(workflowRuns, { metadata: { name: "ci", namespace: "default" }, spec: { jobs } });
  await plane.until(async () => (await plane.find(workflowRuns, "ci"))?.status?.phase === "Succeeded");

  await expect.poll(traces.paths).toContain("ci/a/s");
});
