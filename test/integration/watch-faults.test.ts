/**
 * Agents and the workspace controller reach the same result when watch events are duplicated, late, bursty or
 * interrupted.
 */

import { afterEach, expect, test } from "vitest";
import { labels } from "#api/labels.ts";
import { persistentWorkspaces, runs, runtimes } from "#api/resources.ts";
import { createPersistentWorkspace } from "#controllers/persistent-workspace/index.ts";
import { controllerReference, type Pod, pods, replicaSets } from "#kube/builtin.ts";
import { ignoreNotFound } from "#kube/ignore-not-found.ts";
import { seededRandom } from "#system/testing/seeded-random.ts";
import { currentAgent } from "#test/support/current-agent.ts";
import { parseTime, timestamp } from "#util/time.ts";
import { AgentFixture } from "./support/agent-fixture.ts";
import { ControlPlane } from "./support/control-plane.ts";

const namespace = "default";
const cleanups: (() => void)[] = [];
afterEach(() => {
  for (const cleanup of cleanups.splice(0)) cleanup();
});

interface EventFault {
  readonly delayMs?: number;
  readonly duplicate?: boolean;
  readonly disconnect?: boolean;
}

const random = seededRandom(11);
let count = 0;
const faults: Record<string, () => EventFault> = {
  twice: () => ({ duplicate: true }),
  late: () => ({ delayMs: 3000 }),
  "in bursts": () => ({ delayMs: count++ % 4 === 0 ? 5000 : 0 }),
  "late, twice and after a break, as it comes": () => ({
    delayMs: Math.floor(random.next() * 2000),
    duplicate: random.next() < 0.5,
    disconnect: random.next() < 0.1,
  }),
};

test.each(Object.entries(faults))(
  "an agent whose events arrive %s starts and ends each Run once, and removes an unused workspace",
  async (_, fault) => {
    const fixture = new AgentFixture();
    cleanups.push(() => {
      fixture.crash();
      fixture.api.close();
    });
    fixture.api.faults.onWatchEvent = fault;
    const workspace = { name: "ws" };
    const api = fixture.client.of(persistentWorkspaces);
    await fixture.createWorkspace("ws");
    fixture.programs.set("writer", () => ({ durationMs: 10_000, writesFiles: [{ path: "kept", content: "x" }] }));
    fixture.programs.set("endless", () => ({ durationMs: 3_600_000 }));
    fixture.start();
    for (const name of ["writer", "endless"]) {
      await fixture.createRun(name, { workspace });
      await fixture.assign(name);
    }

    await fixture.createRun("taken-away");
    await fixture.assign("taken-away");
    await fixture.until(() => fixture.executor.running.length === 3);
    await fixture.client.of(runs).delete({ name: "taken-away", namespace });
    await fixture.until(() => fixture.executor.running.length === 2);

    await api.delete({ name: "ws", namespace });
    expect(await fixture.untilFinished("writer")).toMatchObject({ phase: "Succeeded", attempt: 1 });
    // Wait longer than any event's delay. The workspace is still in use.
    const since = fixture.clock.now();
    await fixture.until(() => fixture.clock.now() > since + 20_000);
    expect(await fixture.files.stat("/workspace/persistent/ws/kept")).toBeDefined();
    await fixture.client
      .of(runs)
      .patch({ name: "endless", namespace }, { spec: { termination: { mode: "Immediate", message: "enough" } } });
    expect(await fixture.untilFinished("endless")).toMatchObject({ phase: "Cancelled", attempt: 1 });
    await fixture.until(async () => (await ignoreNotFound(api.get({ name: "ws", namespace }))) === undefined);
    expect(await fixture.files.stat("/workspace/persistent/ws")).toBeUndefined();
    expect([...fixture.executor.starts.values()]).toEqual([1, 1, 1]);
    await fixture.until(async () => (await fixture.executor.list()).length === 0);
  },
);

test.each(Object.entries(faults))(
  "a controller whose events arrive %s binds a workspace once, counts its TTL from the last use, and never rebinds it",
  async (_, fault) => {
    const plane = new ControlPlane();
    cleanups.push(() => plane.stop());
    plane.api.faults.onWatchEvent = fault;
    await plane.start((deps, informers) => [createPersistentWorkspace(deps, informers)]);
    const spec = { containers: [{ name: "runtime", image: "x" }] };
    const runtime = await plane.create(runtimes, {
      metadata: { name: "bash", namespace },
      spec: { template: { spec } },
    });
    const own = { [labels.runtime]: "bash" };
    const owner = [controllerReference(runtimes, runtime)];
    const set = await plane.create(replicaSets, {
      metadata: { name: "set", namespace, labels: own, ownerReferences: owner },
      spec: { selector: { matchLabels: own }, template: { metadata: { labels: own }, spec } },
    });
    const makePod = (name: string): Promise<Pod> =>
      plane.create(
        pods,
        {
          metadata: {
            name,
            namespace,
            labels: own,
            annotations: currentAgent,
            ownerReferences: [controllerReference(replicaSets, set)],
          },
          spec: { ...spec, nodeName: "n" },
        },
        { phase: "Running", conditions: [{ type: "Ready", status: "True" }] },
      );
    const find = (name: string) => plane.find(persistentWorkspaces, name);
    const phaseOf = async (name: string) => (await find(name))?.status?.phase;
    for (const name of ["used", "lost", "deleted"]) {
      // A lost workspace would also be deleted after its TTL, but this one must stay.
      const ttl = name === "lost" ? {} : { ttlSecondsAfterUnused: 60 };
      const manifest = { metadata: { name, namespace }, spec: { runtime: "bash", ...ttl } };
      await plane.create(persistentWorkspaces, manifest);
    }

    const pod = await makePod("p");
    for (const name of ["used", "lost", "deleted"]) await plane.until(async () => (await phaseOf(name)) === "Bound");
    expect((await find("used"))?.status?.boundPodUID).toBe(pod.metadata.uid);

    // Used for longer than its TTL, then unused.
    const use = async (name: string) => {
      const run = { runtime: "bash", source: { inline: "exit" }, workspace: { name } };
      await plane.create(runs, { metadata: { name: `of-${name}`, namespace }, spec: run });
    };

    const endUse = async (name: string) => {
      const run = await plane.client.of(runs).get({ name: `of-${name}`, namespace });
      const status = { phase: "Cancelled" as const, completionTime: timestamp(plane.clock.now()) };
      await plane.client.of(runs).update({ ...run, status }, "status");
      return plane.clock.now();
    };

    for (const name of ["used", "lost", "deleted"]) await use(name);
    await plane.elapse(120_000);
    expect(await phaseOf("used")).toBe("Bound");
    const ended = await endUse("used");
    await plane.until(async () => (await phaseOf("used")) === "Released");
    expect(plane.clock.now()).toBeGreaterThanOrEqual(ended + 60_000);
    const { lastUsedTime } = (await find("used"))?.status ?? {};
    expect(parseTime(lastUsedTime)).toBe(ended);
    await plane.client.of(persistentWorkspaces).delete({ name: "deleted", namespace });
    await plane.until(async () => (await phaseOf("deleted")) === "Released");
    // The Pod's agent has finished with one of the workspaces when the Pod is deleted.
    const finalizers = { metadata: { finalizers: [] } };
    await plane.client.of(persistentWorkspaces).patch({ name: "deleted", namespace }, finalizers);
    await plane.client.of(pods).delete({ name: "p", namespace }, { gracePeriodSeconds: 0 });
    await makePod("p");
    await plane.until(async () => (await find("used")) === undefined);
    await plane.until(async () => (await phaseOf("lost")) === "Lost");
    await endUse("lost");
    await plane.elapse(600_000);
    expect(await find("deleted")).toBeUndefined();
    // The workspace stays lost, despite later events for Pods with the same name.
    expect((await find("lost"))?.status).toMatchObject({ phase: "Lost", boundPodUID: pod.metadata.uid });
  },
);
