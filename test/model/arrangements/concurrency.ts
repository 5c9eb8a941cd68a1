import { workflowRuns } from "#api/resources.ts";
import type { ConcurrencyEvent } from "#machines/concurrency.ts";
import { lifecycle } from "#machines/index.ts";
import { arranged } from "./arranged.ts";
import { namespace } from "./pool.ts";
import { job, step, WorkflowStage } from "./workflow-stage.ts";

const message = "text for people";
const inGroup = (cancels: boolean) => ({
  jobs: { build: job([step("test")], { concurrency: { group: "g", "cancel-in-progress": cancels } }) },
});

/** Creates another run in the group, a second later. */
async function other(stage: WorkflowStage, name: string, cancels = false): Promise<void> {
  const { plane } = stage;
  const later = plane.clock.now() + 1000;
  plane.clock.after(1000, () => {});
  await stage.until(() => plane.clock.now() >= later);
  await plane.create(workflowRuns, { metadata: { name, namespace }, spec: inGroup(cancels) });
}

export const concurrencyArrangements = arranged<WorkflowStage, ConcurrencyEvent>({
  scenes: [
    {
      name: "a job behind another one of its group",
      start: lifecycle("concurrency").initial(),
      hasNeighbours: true,
      events({ value, context }) {
        if (value === "InProgress") return [{ type: "SUPERSEDE", message }];
        if (value !== "Pending") return [];
        return context.status.message
          ? [{ type: "PROCEED" }, { type: "SUPERSEDE", message }]
          : [{ type: "WAIT", message }];
      },
      async build() {
        const stage = new WorkflowStage({ spec: inGroup(false) }, ({ status }) =>
          status?.reason === "Superseded" ? "Cancelled" : (status?.concurrency?.[0]?.phase ?? "Pending"),
        );
        await stage.start();
        await other(stage, "before");
        await stage.until(
          async () => (await stage.plane.find(workflowRuns, "before"))?.status?.jobs?.build?.phase === "Running",
        );
        return stage;
      },
    },
  ],
  arrange: {
    WAIT: (stage) => stage.exists(),
    async PROCEED({ plane }) {
      await plane.client.of(workflowRuns).delete({ name: "before", namespace });
    },
    SUPERSEDE: async (stage) => other(stage, "later", (await stage.state()) === "InProgress"),
  },
});
