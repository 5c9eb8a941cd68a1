import { workflowRuns } from "#api/resources.ts";
import { workflowRun } from "../support/cluster.ts";
import { artifactStore } from "./fixture.ts";
import type { Column } from "./rules.ts";

export const steps: Column = {
  maintenance: "pending",
  limits: "pending",
  failure: "pending",
  logs: "pending",
  pinnedCode: "pending",
  oldVersion: "pending",
  references: "pending",
  emptyInput: "pending",
  async expiry(f) {
    await f.runtime("bash", { artifactStore: { ...artifactStore, artifactRetention: "48h" } });
    const steps = [{ run: 'echo built | tee "$KRUNTIME_ARTIFACTS_DIR/app"' }];
    await f.cluster.create(workflowRuns, workflowRun("ci", { build: { "runs-on": "bash", steps } }));
    await f.cluster.workflowFinished("ci");
    await f.rollout();
    f.expect(await f.sweep(1)).toContainEqual(f.expect.stringMatching(/\/app$/));
    f.expect(await f.sweep(3)).not.toContainEqual(f.expect.stringMatching(/\/app$/));
    f.expect(await f.krtOk("workflow logs ci")).toContain("built");
    await f.applyRetention();
    await f.expect.poll(() => f.sweep()).toEqual([]);
  },
  deletion: "pending",
  retention: "pending",
};
