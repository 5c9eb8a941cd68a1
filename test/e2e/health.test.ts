/**
 * Checks the status of every kind with the kstatus library of Helm 4 and Flux, and with the health checks for Argo CD.
 */
import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { beforeAll, expect, test } from "vitest";
import { parse } from "yaml";
import { kinds } from "#api/crd/kinds.ts";
import { bashRuntime, installPlatform } from "#test/cluster/platform.ts";
import { script } from "#test/cluster/setup.ts";
import { kubectl, testNamespace } from "#test/cluster/support.ts";

const checks: Record<string, string> = parse(readFileSync("charts/kruntimes/argocd-health.yaml", "utf8")).data;
let program: string;
beforeAll(async () => {
  program = `${script("build.sh", "health")}/health`;
  await installPlatform();
});

interface Stored {
  readonly kind: string;
  readonly metadata: { readonly name: string };
  readonly status: { readonly observedGeneration: number };
}

function healthOf(object: Stored): string {
  const check = checks[`resource.customizations.health.kruntimes.io_${object.kind}`] ?? "error('no health check')";
  return execFileSync(program, [check], { input: JSON.stringify(object), encoding: "utf8" });
}

const healthy = "Current Healthy";
const progressing = "InProgress Progressing";
const failed = "Failed Degraded";
const task = (inline: string) => ({ runtime: "bash", source: { inline } });
const workflow = (step: object) => ({ jobs: { only: { "runs-on": "bash", steps: [{ name: "only", ...step }] } } });
const handler = (inline: string) => ({
  template: {
    spec: {
      runtime: "bash",
      source: { inline, inlinePath: "main.sh" },
      mode: { function: { handler: "main.handle" } },
    },
  },
});

test("every kind is in progress when it is created, and then reports whether it works", async () => {
  await using namespace = await testNamespace("health");
  const missingImage = {
    spec: { containers: [{ name: "runtime", image: "localhost/none:1", imagePullPolicy: "Never" }] },
  };
  const cases: readonly (readonly [kind: string, name: string, spec: object, health: string])[] = [
    ["Runtime", "bash", bashRuntime(namespace.name, { capacity: { resources: { runs: 16 } } }).spec, healthy],
    ["Runtime", "bad", { template: missingImage }, failed],
    ["Run", "good", task("true"), healthy],
    ["Run", "bad", task("false"), failed],
    ["Run", "long", task("sleep 600"), progressing],
    ["Run", "session", { runtime: "bash", mode: { session: {} } }, healthy],
    ["Function", "good", handler("handle() { echo 1; }"), healthy],
    ["Function", "bad", handler("exit 1"), failed],
    ["Batch", "good", { ...task("true"), completions: 1 }, healthy],
    ["Batch", "bad", { ...task("false"), completions: 1 }, failed],
    ["Batch", "suspended", { ...task("true"), completions: 1, suspend: true }, "InProgress Suspended"],
    ["PersistentWorkspace", "good", { runtime: "bash" }, healthy],
    ["PersistentWorkspace", "waiting", { runtime: "bad" }, progressing],
    ["Action", "good", { steps: [{ name: "only", run: "true" }] }, healthy],
    ["Workflow", "good", workflow({ run: "true" }), healthy],
    ["Workflow", "bad", workflow({ uses: "missing" }), failed],
    ["WorkflowRun", "good", workflow({ run: "true" }), healthy],
    ["WorkflowRun", "bad", workflow({ run: "false" }), failed],
    ["WorkflowRun", "long", workflow({ run: "sleep 600" }), progressing],
    ["WorkflowAction", "bad", { action: "Stop", workflowRef: { name: "missing" } }, failed],
  ];
  expect(new Set(cases.map(([kind]) => kind))).toEqual(
    new Set(Object.entries(kinds).flatMap(([kind, { status }]) => (status ? [kind] : []))),
  );
  const items = cases.map(([kind, name, spec]) => ({
    apiVersion: "kruntimes.io/v1alpha1",
    kind,
    metadata: { name },
    spec,
  }));
  const input = JSON.stringify({ apiVersion: "v1", kind: "List", items });
  const send = async (verb: string): Promise<Stored[]> =>
    JSON.parse(await kubectl([verb, "-n", namespace.name, "-f", "-", "-o", "json"], { input })).items;
  expect((await send("apply")).map(healthOf)).toEqual(cases.map(() => progressing));

  const observed = async () =>
    (await send("get")).map(
      (one) => `${one.kind} ${one.metadata.name} ${one.status.observedGeneration > 0 && healthOf(one)}`,
    );
  const expected = cases.map(([kind, name, , health]) => `${kind} ${name} ${health}`);
  const polling = { timeout: 120_000, interval: 1000 };
  await expect.poll(observed, polling).toEqual(expected);

  const edit = '--patch={"spec":{"ttlSecondsAfterUnused":3600}}';
  await kubectl(["patch", "-n", namespace.name, "persistentworkspace/good", "--type=merge", edit]);
  await expect.poll(observed, polling).toEqual(expected);
});
