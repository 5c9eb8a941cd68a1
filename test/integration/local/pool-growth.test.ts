/** Whether a built-in Runtime grows depends on what the real processes of its Runs do. */
import { afterAll, beforeAll, expect, test } from "vitest";
import { sharedCoresAnnotation } from "#api/batches/children.ts";
import { runs, runtimes } from "#api/resources.ts";
import { artifactClaim } from "#cli/local/runtimes.ts";
import { persistentVolumeClaims } from "#kube/builtin.ts";
import { bashRun, defaultRuntime, namespace, TestCluster } from "../support/cluster.ts";

let cluster: TestCluster;
beforeAll(async () => {
  cluster = await TestCluster.start();
  await cluster.create(persistentVolumeClaims, artifactClaim(namespace));
});
afterAll(() => cluster.stop());

/** Starts three Runs on a pool that has two slots on each Pod, and two cores. Returns their names. */
async function startThree(runtime: string, script: string): Promise<string[]> {
  const { metadata, spec } = defaultRuntime({ capacity: { resources: { runs: 2 } } }, runtime);
  await cluster.create(runtimes, { metadata: { ...metadata, annotations: { [sharedCoresAnnotation]: "2" } }, spec });
  await cluster.ready(runtime, 1);

  const names = [1, 2, 3].map((n) => `${runtime}-${n}`);
  for (const name of names) await cluster.create(runs, bashRun(name, script, { runtime }));
  return names;
}

test("a pool adds no Pod for Runs that use the CPU", async () => {
  const names = await startThree("computing", "while ((SECONDS < 3)); do :; done");
  for (const name of names) expect((await cluster.finished(name)).status?.phase).toBe("Succeeded");
  expect(await cluster.pods("computing")).toHaveLength(1);
});

test("a pool adds a Pod for Runs that wait", async () => {
  const names = await startThree("waiting", "while :; do sleep 0.2; done");
  // Runs that last a minute get another Pod anyway.
  for (const name of names) await cluster.until(runs, name, ({ status }) => status?.phase === "Running", 50_000);
  expect(await cluster.pods("waiting")).toHaveLength(2);
});
