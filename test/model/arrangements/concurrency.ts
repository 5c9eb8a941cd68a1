import type { ConcurrencyStatus } from "#api/kinds/workflow-run.ts";
import { runs, workflowRuns } from "#api/resources.ts";
import type { ConcurrencyEvent } from "#machines/concurrency/machine.ts";
import { lifecycle } from "#machines/index.ts";
import { timestamp } from "#util/time.ts";
import { afterDeletion, alone, behind, behindQueue, inCycle, pending, queued } from "../samples/concurrency.ts";
import { arranged, type Scenario } from "./arranged.ts";
import { namespace } from "./pool.ts";
import { job, step, WorkflowFixture } from "./workflow-fixture.ts";

const message = "text for people";
const replaced = { ...alone, newer: [pending("later", { cancelInProgress: true })] };
const member = { phase: "Pending", group: "g", queue: "max", joinTime: timestamp(0) } as const;
const inGroup = (cancels: boolean) => ({
  jobs: { build: job([step("test")], { concurrency: { group: "g", "cancel-in-progress": cancels } }) },
});

/** Creates another run in the group, a second later. */
async function other(fixture: WorkflowFixture, name: string, cancels = false): Promise<void> {
  const { plane } = fixture;
  const later = plane.clock.now() + 1000;
  plane.clock.after(1000, () => {});
  await fixture.until(() => plane.clock.now() >= later);
  await plane.create(workflowRuns, { metadata: { name, namespace }, spec: inGroup(cancels) });
}

async function finishBefore({ plane }: WorkflowFixture): Promise<void> {
  const name = (await plane.find(workflowRuns, "before"))?.status?.jobs?.build?.steps?.[0]?.runName ?? "";
  await plane.client.of(runs).patch({ name, namespace }, { status: { phase: "Cancelled" } }, { subresource: "status" });
}

/** A job that is cancelled as soon as it joins its group. Another run has the given memberships. */
function rejected(
  name: string,
  event: ConcurrencyEvent,
  concurrency: unknown,
  members: ConcurrencyStatus[] = [],
): Scenario<WorkflowFixture, ConcurrencyEvent> {
  return {
    name,
    start: queued,
    hasNeighbours: true,
    events: ({ value }) => (value === "Pending" ? [event] : []),
    async build() {
      const ci = { concurrency: "parent", jobs: { build: job([step("test")], { concurrency }) } };
      const fixture = new WorkflowFixture({ spec: { workflowRef: { name: "ci" } }, workflows: { ci } }, ({ status }) =>
        status?.phase === "Failed" ? "Cancelled" : "Pending",
      );
      await fixture.plane.create(
        workflowRuns,
        { metadata: { name: "many", namespace }, spec: { workflowRef: { name: "deleted" } } },
        {
          phase: "Running",
          jobs: { a: { phase: "Running" } },
          concurrency: members,
        },
      );
      await fixture.start();
      return fixture;
    },
  };
}

/** Two runs whose jobs each need the group of the other run. */
const deadlocked: Scenario<WorkflowFixture, ConcurrencyEvent> = {
  name: "a job that closes a cycle",
  start: queued,
  hasNeighbours: true,
  events: ({ value }) => (value === "Pending" ? [inCycle] : []),
  async build() {
    const nested = (outer: string, inner: string, duration: string) => ({
      concurrency: outer,
      jobs: {
        wait: job([{ suspend: { duration } }]),
        build: job([step("test")], { needs: "wait", concurrency: inner }),
      },
    });
    const workflows = { ci: nested("a", "b", "2s"), other: nested("b", "a", "1s") };
    const fixture = new WorkflowFixture({ spec: { workflowRef: { name: "ci" } }, workflows }, ({ status }) =>
      status?.reason === "ConcurrencyDeadlock" ? "Cancelled" : "Pending",
    );
    await fixture.start();
    await fixture.plane.create(workflowRuns, {
      metadata: { name: "other", namespace },
      spec: { workflowRef: { name: "other" } },
    });
    return fixture;
  },
};

export const concurrencyArrangements = arranged<WorkflowFixture, ConcurrencyEvent>({
  scenarios: [
    {
      name: "a job behind another one of its group",
      start: lifecycle("concurrency").initial(),
      hasNeighbours: true,
      events({ value, context }) {
        if (value === "InProgress") return [replaced];
        if (value !== "Pending") return [];
        if (context.status.message?.includes("previous member")) return [];
        return context.status.message ? [alone, replaced, afterDeletion] : [behind];
      },
      follows: (_, event) => (event === afterDeletion ? { ...afterDeletion } : undefined),
      async build() {
        const fixture = new WorkflowFixture({ spec: inGroup(false) }, ({ status }) =>
          status?.reason === "Superseded" ? "Cancelled" : (status?.concurrency?.[0]?.phase ?? "Pending"),
        );
        await fixture.start();
        await other(fixture, "before");
        await fixture.until(
          async () => (await fixture.plane.find(workflowRuns, "before"))?.status?.jobs?.build?.phase === "Running",
        );
        return fixture;
      },
    },
    rejected("a group without a name", { type: "SETTINGS_INVALID", message }, "${{ '' }}"),
    rejected("a job in its run's group", { ...alone, enclosingGroups: ["group"] }, "parent"),
    rejected(
      "a full queue",
      behindQueue(100),
      { group: "g", queue: "max" },
      Array.from({ length: 101 }, (_, n) => ({ ...member, job: `j${n}` })),
    ),
    deadlocked,
  ],
  arrange: {
    SETTINGS_INVALID: (fixture) => fixture.exists(),
    async GROUP_SEEN(fixture, event) {
      if (event === alone) await finishBefore(fixture);
      else if (event === afterDeletion) await fixture.deleteChild(workflowRuns, "before");
      else if (event === replaced) await other(fixture, "later", (await fixture.state()) === "InProgress");
      else await fixture.exists();
    },
  },
});
