/** Jobs that call a Workflow, with all components in virtual time. */
import { expect, test } from "vitest";
import { workflowRuns, workflows } from "#api/resources.ts";
import { calmWorld } from "./calm-world.ts";
import { namespace } from "./world.ts";

test("a calling job does not appear to start before its dependency has ended", async () => {
  using calm = await calmWorld({}, 10);
  const { user } = calm.world;
  const lasting = (ms: number) => ({ "runs-on": "bash", steps: [{ run: `sim lasts ${ms}` }] });
  await user.of(workflows).create({ metadata: { name: "inner", namespace }, spec: { jobs: { work: lasting(5000) } } });
  const jobs = { first: lasting(1500), call: { uses: "inner", needs: ["first"] } };
  await user.of(workflowRuns).create({ metadata: { name: "outer", namespace }, spec: { jobs } });
  await calm.elapse(30_000);
  const { first, call } = calm.world.object(workflowRuns, "outer")?.status?.jobs ?? {};
  expect(call?.phase).toBe("Succeeded");
  expect(Date.parse(call?.startTime ?? "")).toBeGreaterThanOrEqual(Date.parse(first?.completionTime ?? ""));
});
