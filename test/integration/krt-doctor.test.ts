/** Tests how `krt explain` and `krt doctor` report a Runtime whose claim is missing. */
import { afterAll, beforeAll, expect, test } from "vitest";
import { runs, runtimes, workflowRuns } from "#api/resources.ts";
import { persistentVolumeClaims } from "#kube/builtin.ts";
import { bashRun, bashRuntime, claim, TestCluster, workflowRun } from "./support/cluster.ts";
import { krtInProcess } from "./support/krt-in-process.ts";

let cluster: TestCluster;
beforeAll(async () => {
  cluster = await TestCluster.start();
});
afterAll(() => cluster.stop());
const krt = (...args: string[]) => krtInProcess(cluster.cluster.kubeconfig, args);

test("a stuck object is traced to its cause, and is healthy once the cause is fixed", async () => {
  await cluster.create(runtimes, bashRuntime());
  await cluster.create(runs, bashRun("stuck", "true"));
  await cluster.create(
    workflowRuns,
    workflowRun("flow", { build: { "runs-on": "bash", steps: [{ name: "a", run: "true" }] } }),
  );
  const cause = /Runtime bash is not healthy.*PodsFailing, first seen \w+ ago: .*"artifacts" not found.*What to do/s;
  await expect.poll(async () => (await krt("explain", "wfr/flow")).out).toMatch(cause);
  const { out } = await krt("explain", "run", "stuck");
  expect(out).toMatch(cause);
  expect(out).toMatch(
    /^Run stuck is Pending \(created \w+ ago\).*Statechart run: \[Pending\].*-> Scheduled, by the scheduler/s,
  );
  expect(await krt("doctor")).toMatchObject({
    code: 1,
    out: expect.stringMatching(
      /BROKEN {2}storage: PersistentVolumeClaim artifacts of Runtime default\/bash does not exist\n +Create the claim/,
    ),
  });

  await cluster.create(persistentVolumeClaims, claim);
  await Promise.all([cluster.finished("stuck"), cluster.ready("bash", 1)]);
  expect((await krt("explain", "rn", "stuck")).out).toContain("Pending -> Scheduled -> Running -> [Succeeded]");
  expect(await krt("doctor")).toMatchObject({ code: 0, out: expect.stringMatching(/^(ok .*\n){6}$/) });
});

test("a kind without a lifecycle and a missing object are rejected", async () => {
  expect([(await krt("explain", "pod", "a")).code, (await krt("explain", "run", "none")).code]).toEqual([2, 5]);
});
