import { expect, test } from "vitest";
import { pods } from "#kube/builtin.ts";
import { timestamp } from "#util/time.ts";
import { AgentFixture, pod } from "./support/agent-fixture.ts";

async function started(): Promise<AgentFixture> {
  const fixture = new AgentFixture();
  const spec = { containers: [{ name: "runtime", image: "debian" }] };
  await fixture.client.of(pods).create({ metadata: { name: pod.name, namespace: "default" }, spec });
  fixture.start();
  return fixture;
}

/** Starts the next attempt of these Runs, and kills their container as the node would. */
async function endContainer(fixture: AgentFixture, names: readonly string[], reason: string, largestBefore = "") {
  const later = fixture.clock.now() + 60_000;
  await fixture.until(() => fixture.clock.now() > later);
  for (const name of names) {
    fixture.programs.set(name, () => ({ durationMs: 1e9 }));
    await fixture.assign(name);
  }

  await fixture.until(() => fixture.executor.running.length === names.length);
  const lastState = { terminated: { reason, exitCode: 137, finishedAt: timestamp(fixture.clock.now()) } };
  const status = { containerStatuses: [{ name: "runtime", ready: true, restartCount: 1, lastState }] };
  const live = await fixture.client.of(pods).get({ name: pod.name, namespace: "default" });
  await fixture.client.of(pods).update({ ...live, status }, "status");
  fixture.executor.setHealth({ healthy: true, message: "", oomGroup: true, largestBefore });
  fixture.executor.boot();
}

test("when the kernel kills the container, the largest Run gets OutOfMemory and the others do not start again", async () => {
  const fixture = await started();
  const greedy = await fixture.createRun("greedy");
  await fixture.createRun("modest");
  await endContainer(fixture, ["greedy", "modest"], "OOMKilled", greedy.metadata.uid);
  expect(await fixture.untilFinished("greedy")).toMatchObject({ phase: "Failed", reason: "OutOfMemory" });
  expect(await fixture.untilFinished("modest")).toMatchObject({
    phase: "Failed",
    reason: "PodOutOfMemory",
    attempt: 1,
  });
});

test("each container exit costs an attempt, and only an exit for lack of memory blames a Run", async () => {
  const fixture = await started();
  const { metadata } = await fixture.createRun("one", { retryPolicy: { maxAttempts: 3 } });
  const phases = [];
  for (const reason of ["OOMKilled", "Error", "Error"]) {
    await endContainer(fixture, ["one"], reason, reason === "Error" ? metadata.uid : "");
    phases.push((await fixture.untilFinished("one")).phase);
  }

  expect([...phases, (await fixture.status("one")).reason]).toEqual(["Pending", "Pending", "Failed", "AttemptLost"]);
});

test("a program that is killed alone reports OutOfMemory, which a policy for ExitNonZero retries", async () => {
  const fixture = await started();
  await fixture.createRun("one", { retryPolicy: { maxAttempts: 2, retryableReasons: ["ExitNonZero"] } });
  fixture.programs.set("one", () => ({ durationMs: 10, signal: "SIGKILL", outOfMemory: true }));
  await fixture.assign("one");
  expect((await fixture.untilFinished("one")).attempts).toMatchObject([{ reason: "OutOfMemory", exitCode: 137 }]);
});
