/**
 * Tests administrator mistakes. Each is reported where an administrator would look, and clears once it is corrected.
 */
import { afterAll, beforeAll, expect, test } from "vitest";
import type { Runtime } from "#api/kinds/runtime.ts";
import type { Condition } from "#api/meta.ts";
import { runs, runtimes } from "#api/resources.ts";
import { findCondition } from "#api/status/conditions.ts";
import {
  bashRun,
  bashRuntime,
  finished,
  installPlatform,
  platformNamespace,
  readyRuntime,
  release,
} from "#test/cluster/platform.ts";
import { adminClient, attempt, kubectl, testNamespace, until } from "#test/cluster/support.ts";

beforeAll(() => installPlatform());
afterAll(() => installPlatform());

interface Rule {
  readonly resources?: readonly string[];
}

/** Removes the rules for a resource from a ClusterRole, and returns a function that restores them. */
async function without(role: string, resource: string): Promise<() => Promise<unknown>> {
  const { rules } = JSON.parse(await kubectl(["get", "clusterrole", role, "-o", "json"])) as { rules: readonly Rule[] };
  const write = (next: readonly Rule[]) =>
    kubectl(["patch", "clusterrole", role, "--type=merge", `--patch=${JSON.stringify({ rules: next })}`]);
  const left = rules.filter(({ resources }) => !resources?.includes(resource));
  expect(left.length).toBeLessThan(rules.length);
  await write(left);
  return () => write(rules);
}

test("a controller that cannot bind agents reports it in the Runtime, and recovers once permitted", async () => {
  const client = adminClient();
  await using namespace = await testNamespace("rights");
  const putBack = await without(`${release}-controller`, "rolebindings");
  try {
    await client.of(runtimes).create(bashRuntime(namespace.name));
    const ref = { name: "bash", namespace: namespace.name };
    const degraded = ({ status }: Runtime) => findCondition(status?.conditions as Condition[] | undefined, "Degraded");
    const degradedRuntime = await until(client, runtimes, ref, (one) => degraded(one)?.status === "True");
    expect(degraded(degradedRuntime)).toMatchObject({ reason: "ObjectRefused" });
    expect(degraded(degradedRuntime)?.message).toMatch(
      /RoleBinding runtime-bash.*cannot (get|create|list).*rolebindings/,
    );
    await putBack();
    await until(client, runtimes, ref, (one) => one.status?.readyReplicas === 1, 90_000);
  } finally {
    await putBack();
  }
});

test("a scheduler that cannot write logs the error, and schedules Runs once permitted", async () => {
  const client = adminClient();
  await using namespace = await testNamespace("rights");
  await readyRuntime(client, bashRuntime(namespace.name));
  const putBack = await without(`${release}-scheduler`, "runs/status");
  try {
    const run = await client.of(runs).create(bashRun(namespace.name, "waits", "true"));
    const select = ["-l", "app.kubernetes.io/component=scheduler", "--tail=-1"];
    await expect
      .poll(() => kubectl(["logs", "-n", platformNamespace, ...select]), { timeout: 60_000, interval: 500 })
      .toMatch(/cannot (update|patch) resource \\?"runs\/status\\?"/);
    await putBack();
    expect((await finished(client, run, 90_000)).status?.phase).toBe("Succeeded");
  } finally {
    await putBack();
  }
});

test("an upgrade to a missing image fails with a reason and breaks nothing, and the next upgrade fixes it", async () => {
  const client = adminClient();
  await using namespace = await testNamespace("image");
  await readyRuntime(client, bashRuntime(namespace.name));
  const image = { repository: "localhost/no-such-platform", tag: "1", pullPolicy: "Never" };
  await expect(installPlatform({ image }, { timeout: "8s" })).rejects.toThrow(/context deadline exceeded|not ready/);
  const pods = await kubectl(["get", "pods", "-n", platformNamespace]);
  expect(pods).toContain("ErrImageNeverPull");
  // The old replicas keep running until the new replicas work.
  const run = await client.of(runs).create(bashRun(namespace.name, "meanwhile", "true"));
  expect((await finished(client, run)).status?.phase).toBe("Succeeded");
  await installPlatform();
  const { stdout } = await attempt("kubectl", ["get", "pods", "-n", platformNamespace]);
  expect(stdout).not.toContain("ErrImageNeverPull");
});
