import { expect, test } from "vitest";
import { labels } from "#api/labels.ts";
import { runs } from "#api/resources.ts";
import { pods } from "#kube/builtin.ts";
import { timestamp } from "#util/time.ts";
import { AgentWorld, pod } from "./support/agent-world.ts";

async function started(): Promise<AgentWorld> {
  const world = new AgentWorld();
  const spec = { containers: [{ name: "runtime", image: "debian" }] };
  await world.client.of(pods).create({ metadata: { name: pod.name, namespace: "default" }, spec });
  world.start();
  return world;
}

/** Starts the next attempt of these Runs, and kills their container as the node would. */
async function endContainer(world: AgentWorld, names: readonly string[], reason: string, largestBefore = "") {
  const later = world.clock.now() + 60_000;
  await world.until(() => world.clock.now() > later);
  for (const name of names) {
    world.programs.set(name, () => ({ durationMs: 1e9 }));
    await world.assign(name);
  }
  await world.until(() => world.executor.running.length === names.length);
  const lastState = { terminated: { reason, exitCode: 137, finishedAt: timestamp(world.clock.now()) } };
  const status = { containerStatuses: [{ name: "runtime", ready: true, restartCount: 1, lastState }] };
  const live = await world.client.of(pods).get({ name: pod.name, namespace: "default" });
  await world.client.of(pods).update({ ...live, status }, "status");
  world.executor.setHealth({ healthy: true, message: "", oomGroup: true, largestBefore });
  world.executor.boot();
}

test("when the kernel kills the container, the largest Run gets OutOfMemory and others lose no attempt, three times", async () => {
  const world = await started();
  const greedy = await world.createRun("greedy");
  await world.createRun("modest");
  await endContainer(world, ["greedy", "modest"], "OOMKilled", greedy.metadata.uid);
  expect(await world.untilOver("greedy")).toMatchObject({ phase: "Failed", reason: "OutOfMemory" });
  for (const attempt of [1, 2, 3]) {
    expect(await world.untilOver("modest")).toMatchObject({ phase: "Pending", attempt });
    await endContainer(world, ["modest"], "OOMKilled");
  }
  expect(await world.untilOver("modest")).toMatchObject({ phase: "Failed", reason: "PodOutOfMemory" });
});

test("afterwards a Run still has all its attempts, and a container exit for another reason costs one", async () => {
  const world = await started();
  const { metadata } = await world.createRun("one", { retryPolicy: { maxAttempts: 2 } });
  const phases = [];
  for (const reason of ["OOMKilled", "Error", "Error"]) {
    await endContainer(world, ["one"], reason, reason === "Error" ? metadata.uid : "");
    phases.push((await world.untilOver("one")).phase);
  }
  expect([...phases, (await world.status("one")).reason]).toEqual(["Pending", "Pending", "Failed", "AttemptLost"]);
});

test("a program that is killed alone reports OutOfMemory, which a policy for ExitNonZero retries", async () => {
  const world = await started();
  await world.createRun("one", { retryPolicy: { maxAttempts: 2, retryableReasons: ["ExitNonZero"] } });
  world.programs.set("one", () => ({ durationMs: 10, signal: "SIGKILL", outOfMemory: true }));
  await world.assign("one");
  expect((await world.untilOver("one")).attempts).toMatchObject([{ reason: "OutOfMemory", exitCode: 137 }]);
});

test("a step that specifies one attempt does not start again after a neighbour exhausts the memory", async () => {
  const world = await started();
  const step = await world.createRun("once", { retryPolicy: { maxAttempts: 1 } });
  await world.client.of(runs).patch(step.metadata, { metadata: { labels: { [labels.workflowRunUID]: "uid" } } });
  await world.createRun("defaulted", { retryPolicy: { maxAttempts: 1, backoff: "5s" } });
  await endContainer(world, ["once", "defaulted"], "OOMKilled");
  expect(await world.untilOver("defaulted")).toMatchObject({ phase: "Pending", attempt: 1 });
  expect(await world.untilOver("once")).toMatchObject({ phase: "Failed", reason: "PodOutOfMemory", attempt: 1 });
});
