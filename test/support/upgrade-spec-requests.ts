/** Runs that an earlier release has stopped or suspended because a user changed their spec. */
import { expect } from "vitest";
import { workflowActions, workflowRuns } from "#api/resources.ts";
import type { Client } from "#kube/resource.ts";
import { until } from "#test/integration/support/until.ts";

const timeout = 60_000;
const jobs = { a: { "runs-on": "bash", steps: [{ name: "gate", suspend: {} }] } };
const requests = [
  { name: "stopped-by-spec", spec: { shutdown: "Stop" }, phase: "Failed" },
  { name: "suspended-by-spec", spec: { suspend: true }, phase: "Suspended" },
] as const;

export async function storeSpecRequests(client: Client, namespace: string): Promise<void> {
  for (const { name, spec, phase } of requests) {
    const metadata = { name, namespace };
    await client.of(workflowRuns).create({ metadata, spec: { jobs } });
    await until(client, workflowRuns, metadata, ({ status }) => status?.jobs?.a?.phase === "Suspended", timeout);
    await client.of(workflowRuns).patch(metadata, { spec });
    await until(client, workflowRuns, metadata, ({ status }) => status?.phase === phase, timeout);
  }
}

/** Checks that both runs are as they were, and that a WorkflowAction resumes the suspended run. */
export async function expectSpecRequests(client: Client, namespace: string): Promise<void> {
  const { status: stopped } = await client.of(workflowRuns).get({ name: "stopped-by-spec", namespace });
  expect(stopped).toMatchObject({ phase: "Failed", reason: "Stopped", observedSpecShutdown: "Stop" });

  const metadata = { name: "suspended-by-spec", namespace };
  expect((await client.of(workflowRuns).get(metadata)).status?.phase).toBe("Suspended");
  await client
    .of(workflowActions)
    .create({ metadata, spec: { workflowRef: { name: metadata.name }, action: "Resume" } });
  await until(client, workflowRuns, metadata, ({ status }) => status?.phase === "Succeeded", timeout);
}
