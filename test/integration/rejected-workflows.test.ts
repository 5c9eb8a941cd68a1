/** Tests how an operator finds the stored Workflows that an earlier release accepted, and that this release rejects. */

import { expect, onTestFinished, test } from "vitest";
import type { WorkflowSpec } from "#api/kinds/workflow.ts";
import { actions, runtimes, workflowRuns, workflows } from "#api/resources.ts";
import { storedWorkflows } from "#cli/doctor/workflows.ts";
import { workflowMetrics } from "#controllers/workflow-metrics.ts";
import { createWorkflowSchedule } from "#controllers/workflow-schedule/controller.ts";
import { createWorkflowTemplate } from "#controllers/workflow-template/index.ts";
import { DeliveryMonitor } from "#gateway/webhooks/monitor.ts";
import { serveReceiver } from "#gateway/webhooks/receiver.ts";
import { namespaces } from "#kube/builtin.ts";
import { localAdmission } from "#local/admission.ts";
import { systemClock } from "#system/adapters.ts";
import { silentLogger as logger } from "#system/silent-logger.ts";
import { seededRandom } from "#system/testing/seeded-random.ts";
import { webhookAddOns } from "#test/support/admission.ts";
import { signatureHeader } from "#test/support/signature.ts";
import { ControlPlane } from "./support/control-plane.ts";

const namespace = "default";
const random = seededRandom(1);
const rejectedStep = { run: "echo ${{ inputs.undeclared }}" };
const withSteps = (...steps: object[]): WorkflowSpec => ({ jobs: { main: { "runs-on": "bash", steps } } });

/** The earlier release has accepted every Workflow, so admission checks only the runs. */
function cluster(): ControlPlane {
  const admit = localAdmission(() => plane.client, systemClock, webhookAddOns);
  const plane: ControlPlane = new ControlPlane([
    (request) => (request.kind === workflowRuns.kind ? admit(request) : undefined),
  ]);
  onTestFinished(() => plane.stop());
  return plane;
}

test("krt doctor lists the rejected definitions of all namespaces, and the Workflows that use them", async () => {
  const { client, clock } = cluster();
  await client.of(namespaces).create({ metadata: { name: "team" } });
  for (const [namespace, step] of [
    ["default", { run: "true" }],
    ["team", rejectedStep],
  ] as const) {
    await client.of(actions).create({ metadata: { namespace, name: "shared" }, spec: { steps: [step] } });
    const specs = { user: withSteps({ uses: "shared" }), caller: { jobs: { call: { uses: "user" } } } };
    for (const [name, spec] of Object.entries(specs))
      await client.of(workflows).create({ metadata: { namespace, name }, spec });
  }

  async function check(only?: string): Promise<string[]> {
    const findings = await storedWorkflows({ client, clock, random, namespace, only, version: "9.0.0" });
    return findings.map(({ level, text }) => `${level} ${text.split(":")[0]}`);
  }

  expect(await check()).toEqual(
    ["Action team/shared", "Workflow team/caller", "Workflow team/user"].map(
      (name) => `BROKEN kruntimes 9.0.0 rejects ${name}`,
    ),
  );
  expect(await check(namespace)).toEqual([expect.stringMatching(/^ok /)]);
});

test("krt doctor compiles a script in the language of its Runtime", async () => {
  const { client, clock } = cluster();
  const spec = withSteps({ run: "print(r'${{ run.name }}', b'${{ run.name }}')" });
  await client.of(workflows).create({ metadata: { namespace, name: "script" }, spec });
  const check = () => storedWorkflows({ client, clock, random, namespace, only: undefined, version: "9.0.0" });
  expect(await check()).toMatchObject([{ level: "ok" }]);

  const template = { spec: { containers: [{ name: "runtime", image: "python" }] } };
  await client
    .of(runtimes)
    .create({ metadata: { namespace, name: "bash" }, spec: { template, server: { interpreter: "python" } } });
  expect(await check()).toMatchObject([{ level: "BROKEN" }]);
});

test("a rejected Workflow with an active trigger is failing at once, and its schedule is then reported as missed", async () => {
  const plane = cluster();
  const cron = "*/5 * * * *";
  const triggers = {
    scheduled: { schedule: [{ cron }] },
    hooked: { webhook: {} },
    suspended: { schedule: [{ cron, suspend: true }] },
    manual: {},
  };
  // The status is the one that the earlier release has left.
  const valid = { type: "Valid", status: "True", reason: "Valid", message: "", observedGeneration: 1 } as const;
  const status = { observedGeneration: 1, conditions: [{ ...valid, lastTransitionTime: "2020-01-01T00:00:00Z" }] };
  for (const [name, on] of Object.entries(triggers))
    await plane.create(workflows, { metadata: { namespace, name }, spec: { on, ...withSteps(rejectedStep) }, status });

  async function above(metric: string, threshold: number): Promise<unknown[]> {
    const { items } = await plane.client.of(workflows).list({});
    const sources = { workflows: items, workflowRuns: new Set<never>(), runs: new Set(), batches: new Set() };
    const found = workflowMetrics(sources, plane.clock.now()).find(
      ({ name }) => name === `kruntimes_workflow_${metric}`,
    );
    return found?.samples.filter(({ value }) => value > threshold).map(({ labels }) => labels?.workflow) ?? [];
  }

  expect(await above("failing", 0)).toEqual([]);
  await plane.start((...deps) => [createWorkflowTemplate(...deps), createWorkflowSchedule(...deps)]);
  await plane.elapse(1000);
  expect(await above("failing", 0)).toEqual(["hooked", "scheduled"]);

  await plane.elapse(16 * 60_000);
  expect(await above("schedule_delay_seconds", 600)).toEqual(["scheduled"]);
  expect((await plane.client.of(workflowRuns).list({})).items).toEqual([]);

  await plane.client.of(workflows).patch({ namespace, name: "hooked" }, { spec: withSteps({ run: "true" }) });
  await plane.elapse(1000);
  expect(await above("failing", 0)).toEqual(["scheduled"]);
});

test("a delivery to a rejected Workflow gets the compiler's error, and counts as rejected", async () => {
  const { client, clock } = cluster();
  const spec = { on: { webhook: {} }, ...withSteps(rejectedStep) };
  await client.of(workflows).create({ metadata: { namespace, name: "hook" }, spec });
  const secret = "a-secret-of-enough-length";
  const deliveryMonitor = new DeliveryMonitor({ clock, logger });
  const deps = { client, clock, random, logger, deliveryMonitor, secretOf: async () => secret };
  const server = await serveReceiver(deps, { port: 0, host: "127.0.0.1" });
  onTestFinished(() => server.close());

  const url = `http://127.0.0.1:${server.port}/v1/namespaces/${namespace}/workflows/hook/webhook`;
  const headers = { ...signatureHeader(secret, "{}"), connection: "close" };
  const response = await fetch(url, { method: "POST", body: "{}", headers });

  expect(await response.json()).toMatchObject({
    code: 422,
    message: expect.stringMatching(/does not compile.*undeclared/),
  });
  expect(deliveryMonitor.metric("receiver").samples).toContainEqual({ labels: { result: "Invalid" }, value: 1 });
});
