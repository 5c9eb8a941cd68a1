import { afterEach, beforeEach, expect, test } from "vitest";
import type { RunSpec } from "#api/kinds/run.ts";
import { persistentWorkspaces, runs } from "#api/resources.ts";
import { AgentWorld } from "./support/agent-world.ts";

let world: AgentWorld;
beforeEach(() => {
  world = new AgentWorld();
});
afterEach(() => {
  world.crash();
  world.api.close();
});

async function assigned(name: string, spec: Partial<RunSpec> = {}) {
  await world.createRun(name, spec);
  return world.assign(name);
}
const errors = () => world.logger.lines.filter(({ level }) => level === "error");

test("a program that cannot be followed fails its Run, and the log names that Run", async () => {
  world.hold = (point) => (point === "executor.watch" ? Promise.reject(new Error("unheard of")) : undefined);
  world.start();
  const { metadata } = await assigned("a");
  expect(await world.untilOver("a")).toMatchObject({ phase: "Failed", reason: "AttemptLost" });
  expect(errors()[0]).toMatchObject({ run: "default/a", runUid: metadata.uid, attempt: 1 });
});

test("an agent that is stopped while reporting a result does not blame the API server", async () => {
  world.watcher = (point) => {
    if (point.startsWith("api.request P") && world.executor.starts.size === 1) world.crash();
  };
  world.start();
  await assigned("a");
  await world.until(() => world.agent === undefined);
  await world.clock.elapse(1000);
  expect(errors()).toEqual([]);
});

test("an agent that is stopped while waiting for its executor stops polling", async () => {
  const asked: string[] = [];
  world.executor.crash();
  world.start();
  await world.clock.elapse(1010);
  world.watcher = (point) => void asked.push(point);
  world.agent?.stop();
  await world.clock.elapse(1000);
  expect(asked).toEqual([]);
});

test("a Run that is cancelled before its program starts reports why, without mentioning a program", async () => {
  const { metadata } = await assigned("a");
  await world.client.of(runs).patch(metadata, { spec: { termination: { mode: "Immediate", message: "not needed" } } });
  world.start();
  expect(await world.untilOver("a")).toMatchObject({
    phase: "Cancelled",
    message: expect.stringMatching(/not needed$/),
  });
});

test("values from a Run with `shared` reach only later Runs with `shared`, whose own values win", async () => {
  const started: unknown[] = [];
  world.hold = (point, [request]) => void (point === "executor.execute" && started.push(request));
  const writing = (content: string) => () => ({
    durationMs: 1,
    writesFiles: [
      { path: "$KRUNTIME_ENV", content },
      { path: "$KRUNTIME_PATH", content: "/a\r\n/b\n" },
    ],
  });
  world.programs.set("first", writing("A=handed\nB=handed\n")).set("second", writing("KRUNTIME_RUN_UID=x\n"));
  await world.createWorkspace("ws");
  world.start();
  const plain = { workspace: { name: "ws" }, env: ["A", "B"].map((name) => ({ name, value: "own" })) };
  const shared = { ...plain, mode: { task: { shared: { ownEnv: ["B"], strict: true } } } };
  for (const [name, spec] of Object.entries({ first: shared, plain, second: shared, last: shared })) {
    await assigned(name, spec);
    await world.untilOver(name);
  }
  expect(started).toMatchObject([
    { env: { CI: "true" } },
    { env: { A: "own" } },
    { env: { A: "handed", B: "own" }, pathPrefix: "/b:/a" },
    { env: expect.not.objectContaining({ KRUNTIME_RUN_UID: "x" }) },
  ]);
  expect((await world.status("second")).message).toContain("KRUNTIME_RUN_UID is set by kruntimes");
});

test("an agent that is stopped during a request does not blame its executor", async () => {
  world.watcher = (point) => point === "executor.health" && world.crash();
  world.start();
  await world.clock.elapse(1000);
  expect([world.agent, world.logger.lines.filter(({ message }) => /executor/.test(String(message)))]).toEqual([
    undefined,
    [],
  ]);
});

test("a claim that conflicts with a change to its Run is retried before the program starts", async () => {
  const asked: string[] = [];
  const relabel = async () => {
    const { metadata } = await world.run("a");
    await world.client.of(runs).patch(metadata, { metadata: { labels: { changed: "yes" } } });
  };
  world.hold = (point) => {
    if (!["api.request PUT", "executor.execute"].includes(point)) return undefined;
    return asked.push(point) === 1 ? relabel() : undefined;
  };
  await assigned("a");
  world.hasStore = false;
  world.start();
  expect(await world.untilOver("a")).toMatchObject({ phase: "Succeeded", attempt: 1 });
  expect(asked).toEqual(["api.request PUT", "api.request PUT", "executor.execute", "api.request PUT"]);
});

test.each(["executor.watch", "executor.cancel"])(
  "an agent that is stopped at %s blames no other component",
  async (point) => {
    world.programs.set("a", () => ({ durationMs: 1e9 }));
    world.watcher = (reached) => reached === point && world.crash();
    world.start();
    await assigned("a", { timeout: "1s" });
    await world.until(() => world.agent === undefined);
    await world.clock.elapse(1000);
    expect([errors(), (await world.status("a")).phase]).toEqual([[], "Running"]);
  },
);

test("a program that cannot be killed is logged, and its Run is not reported as finished", async () => {
  world.programs.set("a", () => ({ durationMs: 1e9 }));
  world.hold = (point) => (point === "executor.cancel" ? Promise.reject(new Error("unheard of")) : undefined);
  world.start();
  await assigned("a", { timeout: "1s" });
  await world.until(() => errors().length > 0);
  expect(errors()).toMatchObject([{ message: "attempt: could not stop the program", run: "default/a" }]);
  expect((await world.status("a")).phase).toBe("Running");
});

test("a Run that is cancelled while its directories are created gets no script and never starts", async () => {
  const made = Promise.withResolvers<void>();
  const asked: string[] = [];
  world.hold = (point) => {
    asked.push(point);
    return point === "files.createFile" ? made.promise : undefined;
  };
  world.start();
  const { metadata } = await assigned("a");
  await world.until(() => asked.includes("files.createFile"));
  await world.client.of(runs).patch(metadata, { spec: { termination: { mode: "Immediate" } } });
  await world.until(() => asked.includes("executor.cancel"));
  made.resolve();
  expect((await world.untilOver("a")).phase).toBe("Cancelled");
  expect(asked.filter((point) => ["files.writeFile", "executor.execute"].includes(point))).toEqual([]);
});

test("it is not an error if another writer releases a workspace while its directory is removed", async () => {
  const client = world.client.of(persistentWorkspaces);
  const { metadata } = await world.createWorkspace("ws");
  let isGone = false;
  const letGo = async () => {
    await client.patch(metadata, { metadata: { finalizers: null } });
    isGone = true;
  };
  world.hold = (point) => (point === "api.request PATCH" ? letGo() : undefined);
  world.start();
  await client.delete(metadata);
  await world.until(() => isGone);
  await world.clock.elapse(1000);
  expect(world.logger.lines.filter(({ level }) => level === "warn" || level === "error")).toEqual([]);
});
