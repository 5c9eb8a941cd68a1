import { expect, onTestFinished, test } from "vitest";
import { loadAddOns } from "#add-ons/index.ts";
import { runs, workflowRuns } from "#api/resources.ts";
import { silentLogger } from "#system/silent-logger.ts";
import { seededRandom } from "#system/testing/seeded-random.ts";
import { ControlPlane } from "#test/integration/support/control-plane.ts";
import { createControllers } from "./index.ts";

const addOns = await loadAddOns("controller");

test("a resync reconciles unfinished objects without changing them, and skips finished Runs", async () => {
  const plane = new ControlPlane();
  const lifetime = new AbortController();
  onTestFinished(() => lifetime.abort());
  const { client, clock } = plane;
  const metadata = { name: "a", namespace: "default" };
  const jobs = { a: { "runs-on": "bash", steps: [{ run: "true" }] } };
  await plane.create(workflowRuns, { metadata, spec: { jobs, suspend: true } });
  await plane.create(runs, { metadata, spec: { runtime: "bash", source: { inline: "true" } } }, { phase: "Cancelled" });
  const passes: string[] = [];
  const controllers = createControllers(
    { client, clock, random: seededRandom(1), logger: silentLogger, onPass: (name) => passes.push(name) },
    {
      addOns,
      pool: { image: "k", clusterUid: "c" },
      workflow: { workspaceTtlSeconds: 60 },
      actions: { ttlSeconds: 60 },
    },
  );
  void controllers.start(lifetime.signal);
  await plane.elapse(60_000);
  const settled = await plane.find(workflowRuns, "a");
  passes.length = 0;

  await plane.elapse(20 * 60_000);

  expect(passes).toEqual(["workflow-run", "workflow-run"]);
  expect(await plane.find(workflowRuns, "a")).toEqual(settled);
});
