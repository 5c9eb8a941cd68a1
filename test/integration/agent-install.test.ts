import { expect, onTestFinished, test } from "vitest";
import type { RunSpec } from "#api/kinds/run.ts";
import { runs } from "#api/resources.ts";
import { isInstalling } from "#api/runs/spec.ts";
import { AgentWorld } from "./support/agent-world.ts";
import { simulateInstall } from "./support/simulated-install.ts";

/** Starts Run `a`, which installs for a minute, and Run `b`, which waits for it. */
async function twoRuns(change: Partial<RunSpec> = {}) {
  const world = new AgentWorld();
  onTestFinished(() => world.crash());
  const { spec, installers } = await simulateInstall(world, 60_000);
  world.start();
  for (const name of ["a", "b"]) {
    await world.createRun(name, { ...spec, timeout: "10s", ...change });
    await world.assign(name);
    await world.until(async () => isInstalling(await world.status(name)) && installers.length > 0);
  }
  return { world, spec, installers };
}

test("the timeout of a Run starts after the installation", async () => {
  const { world, installers } = await twoRuns();
  world.programs.set("a", () => ({ durationMs: 9000 }));
  world.programs.set("b", () => ({ durationMs: 11_000 }));
  expect(await world.untilOver("a")).toMatchObject({ phase: "Succeeded" });
  expect(await world.untilOver("b")).toMatchObject({ phase: "Timeout" });
  expect(installers).toHaveLength(1);
});

test("on a warm Pod, the agent starts only the program", async () => {
  const { world, spec } = await twoRuns();
  for (const name of ["a", "b"]) await world.untilOver(name);
  let executions = 0;
  world.watcher = (point, when) => {
    if (point === "executor.execute" && when === "before") executions++;
  };
  await world.createRun("c", spec);
  await world.assign("c");
  expect(await world.untilOver("c")).toMatchObject({ phase: "Succeeded" });
  expect(executions).toBe(1);
});

test("if the installing Run is cancelled, a waiting Run starts over, even though pip exits with 0", async () => {
  const { world, installers } = await twoRuns();
  await world.client.of(runs).patch((await world.run("a")).metadata, { spec: { termination: { mode: "Immediate" } } });
  expect(await world.untilOver("a")).toMatchObject({ phase: "Cancelled" });
  expect(await world.untilOver("b")).toMatchObject({ phase: "Succeeded" });
  expect(installers).toHaveLength(2);
});

test("a restarted agent stops the previous installer before it starts over", async () => {
  const { world, installers } = await twoRuns();
  world.crash();
  world.start();
  await world.until(() => installers.length === 2);
  expect((await world.executor.list()).filter(({ operation }) => operation?.startsWith("install"))).toHaveLength(1);
  for (const name of ["a", "b"]) expect(await world.untilOver(name)).toMatchObject({ phase: "Succeeded", attempt: 1 });
});

test("a timeout of the installation also ends the Runs that waited for it, but not a later Run", async () => {
  const install = { language: "python", timeout: "30s" } as const;
  const { world, spec, installers } = await twoRuns({ install });
  const failure = { reason: "InstallFailed", message: expect.stringMatching(/longer than 30s.*install\.timeout/) };
  for (const name of ["a", "b"]) expect(await world.untilOver(name)).toMatchObject(failure);
  expect(installers).toHaveLength(1);
  await simulateInstall(world, 1000);
  await world.createRun("c", { ...spec, install });
  await world.assign("c");
  expect(await world.untilOver("c")).toMatchObject({ phase: "Succeeded" });
});

test("a restart of the executor during the last command loses the attempt, and is not blamed on the packages", async () => {
  const world = new AgentWorld();
  onTestFinished(() => world.crash());
  const { spec } = await simulateInstall(world, 1);
  let isFinishing = false;
  world.programs.set("", (_, { args }) => {
    isFinishing = args.some((arg) => arg.includes("template.json"));
    return { durationMs: isFinishing ? 60_000 : 1 };
  });
  world.start();
  await world.createRun("a", spec);
  await world.assign("a");
  await world.until(async () => isFinishing && (await world.executor.list()).length > 0);
  world.executor.boot();
  expect(await world.untilOver("a")).toMatchObject({ reason: "AttemptLost" });
});
