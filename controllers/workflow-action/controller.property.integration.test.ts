/** Checks what happens to WorkflowActions that have no target, or that have been processed. */
import fc from "fast-check";
import { expect, test } from "vitest";
import type { WorkflowAction } from "#api/kinds/workflow-action.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { workflowActions, workflowRuns } from "#api/resources.ts";
import { createClient } from "#clients/client.ts";
import { holdRecheckMs } from "#controllers/archive/protection.ts";
import type { ControllerDeps } from "#controllers/informers.ts";
import { recheckIntervalMs } from "#controllers/stale-cache.ts";
import { type ActionFixture, job, namespace } from "#test/support/action-fixture.ts";
import { Caches, named, queuedBy } from "#test/support/caches.ts";
import { apiErrors, failing, forAllWithFixture, stallWatches } from "#test/support/fixture-property.ts";
import { forAll, keyOfTable, oneOf, rarely } from "#test/support/for-all.ts";
import { timestamp } from "#util/time.ts";
import { createWorkflowActionController } from "./index.ts";

const ttlSeconds = 60;
const target = { metadata: { name: "ci", namespace }, spec: { jobs: { a: job(["one"]) } } };

function start({ plane }: ActionFixture, more: Partial<ControllerDeps> = {}): Promise<void> {
  return plane.start((deps, informers) => [
    createWorkflowActionController({ ...deps, ...more }, informers, { ttlSeconds }),
  ]);
}

const targets = {
  absent: undefined,
  running: { metadata: named("ci"), spec: {}, status: { phase: "Running" } },
  finished: { metadata: named("ci"), spec: {}, status: { phase: "Failed" } },
  deleting: { metadata: named("ci", { deletionTimestamp: "" }), spec: {}, status: { phase: "Running" } },
} satisfies Record<string, WorkflowRun | undefined>;

const targetChanges = fc.record({
  from: oneOf("absent", "running", "finished"),
  to: keyOfTable(targets),
  actions: fc.array(oneOf("pending", "processed", "just expired", "expired"), { maxLength: 4 }),
  resyncs: rarely,
});

test("a target that appears or is deleted wakes its pending actions, and its end also wakes its expired actions", () =>
  forAll(targetChanges, 200, ({ from, to, actions, resyncs }) => {
    fc.pre(from !== "absent" || to !== "absent");
    const caches = new Caches();
    for (const [n, state] of actions.entries()) {
      const ageMs = { pending: 90_000, processed: 59_999, "just expired": 60_000, expired: 90_000 }[state];
      const time = timestamp(caches.clock.now() - ageMs);
      const ended =
        state === "expired" ? ({ phase: "Failed" } as const) : ({ phase: "Succeeded", completionTime: time } as const);
      const action: WorkflowAction = {
        metadata: named(`action-${n}`, { creationTimestamp: state === "processed" ? timestamp(0) : time }),
        spec: { action: "Stop", workflowRef: { name: "ci" } },
        status: state === "pending" ? { phase: "Pending" } : ended,
      };
      caches.put("workflowActions", action);
    }

    const [old, next] = [targets[from], targets[to]];
    if (old) caches.put("workflowRuns", old);

    const controller = createWorkflowActionController(caches.deps, caches.informers, { ttlSeconds });
    if (next) caches.put("workflowRuns", next);
    else caches.remove("workflowRuns", targets.running);
    if (resyncs) controller.resync();

    const isReplaced = from === "absent" || to === "absent" || to === "deleting";
    const hasEnded = from === "running" && to === "finished";
    const woken = actions.filter((state) =>
      state === "pending" ? isReplaced || resyncs : state !== "processed" && (isReplaced || hasEnded),
    );
    expect(queuedBy(controller).atOnce).toBe(woken.length);
  }));

const losses = fc.record({
  verb: oneOf("Stop", "Resume", "Unknown"),
  outcome: oneOf(undefined, "Succeeded", "Failed"),
  isCached: fc.boolean(),
  hasFinalizer: fc.boolean(),
});

test("an action keeps the result that its deleted target has recorded, and reports the result once", () =>
  forAllWithFixture(losses, 24, async ({ verb, outcome, isCached, hasFinalizer }, fixture) => {
    const { plane } = fixture;
    const events: string[] = [];
    const counted: unknown[] = [];
    if (!isCached) stallWatches(plane, workflowRuns);

    await start(fixture, {
      recorder: { event: (_, type, reason, message) => void events.push(`${type} ${reason} ${message}`) },
      tally: { ...fixture.tally, count: (_, labels) => void counted.push(labels) },
    });
    const finalizers = hasFinalizer ? ["example.com/hold"] : [];
    const run = await plane.create(workflowRuns, { ...target, metadata: { ...target.metadata, finalizers } });
    const { uid, name } = (await fixture.create("ci", verb, {}, { name: "request" })).metadata;
    await plane.settle();
    const at = timestamp(plane.clock.now());
    const record = {
      uid,
      name,
      action: verb,
      at,
      message: "recorded",
      ...(outcome === "Failed" && { reason: "NothingToResume" }),
    };
    const appliedActions = [
      { ...record, uid: "other", message: "other", outcome: "Succeeded" } as const,
      ...(outcome ? [{ ...record, outcome }] : []),
    ];
    await plane.client.of(workflowRuns).update({ ...run, status: { phase: "Running", appliedActions } }, "status");
    await plane.settle();
    expect((await fixture.action(name)).status?.phase ?? "Pending").toBe("Pending");
    await plane.client.of(workflowRuns).delete(run.metadata);
    await plane.elapse(isCached ? 0 : recheckIntervalMs);

    const known = isCached || hasFinalizer ? outcome : undefined;
    const reason = { Succeeded: undefined, Failed: "NothingToResume", none: "WorkflowNotFound" }[known ?? "none"];
    const { status } = await fixture.action(name);
    expect([status?.phase, status?.message === "recorded"]).toEqual([known ?? "Failed", known !== undefined]);
    expect(events).toEqual([
      reason ? `Warning WorkflowActionFailed ${reason}: ${status?.message}` : "Normal WorkflowActionSucceeded recorded",
    ]);
    expect(counted).toEqual([{ action: verb === "Unknown" ? "Other" : verb, outcome: reason ?? "Succeeded" }]);
  }));

const expiries = fc.record({
  error: fc.option(apiErrors, { nil: undefined, freq: 3 }),
  heldBy: oneOf(undefined, undefined, "Running", "Failed"),
});

test("a processed action is deleted after its TTL despite an API error, but not while the archive needs its target", () =>
  forAllWithFixture(expiries, 20, async ({ error, heldBy }, fixture) => {
    fc.pre(error?.code !== 404);
    const { plane } = fixture;
    const errors = [error];
    let isHeld = heldBy !== undefined;
    await start(fixture, {
      client: createClient(failing(plane.client.transport, ({ method }) => method === "DELETE" && errors.pop())),
      archiver: { isMismatched: () => isHeld, isUpdating: () => false },
    });
    await fixture.requestAction("ci", "Stop", {}, { name: "stop" });
    const run = await plane.create(workflowRuns, target, { phase: heldBy ?? "Running" });
    const exists = async () => (await plane.find(workflowActions, "stop")) !== undefined;

    await plane.elapse(ttlSeconds * 1000 - 1);
    expect(await exists()).toBe(true);
    await plane.elapse(1);
    expect(await exists()).toBe(isHeld || (error !== undefined && error.code !== 409));

    isHeld = false;
    await plane.elapse(holdRecheckMs + 1000);
    expect(await exists()).toBe(heldBy === "Running");
    await plane.client.of(workflowRuns).patch(run.metadata, { status: { phase: "Failed" } }, { subresource: "status" });
    await plane.elapse(1000);
    expect(await exists()).toBe(false);
  }));
