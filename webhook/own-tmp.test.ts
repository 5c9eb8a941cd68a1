import { expect, test } from "vitest";
import type { RunSpec } from "#api/kinds/run.ts";
import type { Runtime, RuntimeSpec } from "#api/kinds/runtime.ts";
import type { Lookups } from "./lookups.ts";
import { mutatingHandlers } from "./mutate.ts";
import { lookups } from "./testing/objects.ts";

const container = { name: "runtime", image: "bash" };
const runtimeWith = (change: Partial<RuntimeSpec>) => async (): Promise<Runtime> => ({
  metadata: { name: "bash", namespace: "n", uid: "r" },
  spec: { template: { spec: { containers: [container] } }, ...change },
});

async function isIsolated(spec: unknown, runtime: Lookups["runtime"] = runtimeWith({})): Promise<boolean> {
  const object = { metadata: { name: "task" }, spec };
  const request = { uid: "u", kind: { group: "kruntimes.io", kind: "Run" }, operation: "CREATE", object };
  const { trim } = mutatingHandlers({ controller: "controller", lookups: lookups({ runtime }) });
  const { body } = await trim({
    body: JSON.stringify({ apiVersion: "admission.k8s.io/v1", kind: "AdmissionReview", request }),
  });
  const patch: { path: string; value: unknown }[] = JSON.parse(atob(JSON.parse(body).response.patch ?? btoa("[]")));
  return patch.some(({ path, value }) => path === "/spec/isolation" && value === "Pod");
}

const named = { runtime: "bash", source: { inline: "sort orders > /tmp/orders" } };
const plain = { runtime: "bash", source: { inline: "sort orders > $TMPDIR/orders" } };

test.each<[string, RunSpec]>([
  ["script", named],
  ["arguments", { runtime: "bash", mode: { task: { args: ["sort", "-o", "/tmp/orders"] } } }],
  ["variables", { ...plain, env: [{ name: "OUT", value: "/tmp/orders" }] }],
])("a task that names /tmp in its %s gets an isolated Pod", async (_, spec) => {
  expect(await isIsolated(spec)).toBe(true);
});

test.each<[string, unknown]>([
  ["a task that does not name /tmp", plain],
  ["a task that names another directory", { ...plain, source: { inline: "ls /var/tmp" } }],
  ["a task in a workspace", { ...named, workspace: { name: "data" } }],
  ["a session", { ...named, mode: { session: {} } }],
  ["a function", { ...named, mode: { function: { handler: "main.handle" } } }],
  ["an invalid Run", { ...named, env: "/tmp" }],
  ["a Run without a spec", undefined],
])("%s needs no lookup, and stays on a shared Pod", async (_, spec) => {
  let reads = 0;
  const runtime = () => {
    reads++;
    return runtimeWith({})();
  };
  expect([await isIsolated(spec, runtime), reads]).toEqual([false, 0]);
});

const withGpu = { containers: [{ ...container, resources: { limits: { "example.com/gpu": 1 } } }] };

test.each<[string, Lookups["runtime"]]>([
  ["allows no isolated Pods", runtimeWith({ isolatedPods: { max: 0 } })],
  ["holds a device", runtimeWith({ template: { spec: withGpu } })],
  ["is not confined", runtimeWith({ confinement: "Disabled" })],
  ["does not exist", async () => undefined],
  ["cannot be read", () => Promise.reject(new Error("timeout"))],
])("a task stays on a shared Pod if its Runtime %s", async (_, runtime) => {
  expect(await isIsolated(named, runtime)).toBe(false);
});

test("a task that needs a larger Pod is not isolated, because it would never fit", async () => {
  const runtime = runtimeWith({
    capacity: { resources: { memory: "1Gi" } },
    autoscaling: { maxReplicas: 2, maxResources: { memory: "8Gi" } },
  });
  const requesting = (memory: string) => ({ ...named, resources: { requests: { memory } } });
  expect(await isIsolated(requesting("1Gi"), runtime)).toBe(true);
  expect(await isIsolated(requesting("4Gi"), runtime)).toBe(false);
});
