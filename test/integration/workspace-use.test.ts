/** Tests how a newly started agent recognizes a used workspace, whose files it must not mistake for leftovers. */
import { afterEach, beforeEach, expect, test } from "vitest";
import { persistentWorkspaces } from "#api/resources.ts";
import { timestamp } from "#util/time.ts";
import { AgentWorld } from "./support/agent-world.ts";

const namespace = "default";
const hour = 3_600_000;
const directory = "/workspace/persistent/ws";
const inWorkspace = { workspace: { name: "ws" } };

let world: AgentWorld;
beforeEach(async () => {
  world = new AgentWorld();
  await world.createWorkspace("ws");
  world.programs.set("writer", () => ({ durationMs: 5, writesFiles: [{ path: "kept", content: "x" }] }));
  for (const name of ["writer", "reader"]) await world.createRun(name, inWorkspace);
  world.start();
});
afterEach(() => {
  world.crash();
  world.api.close();
});

const note = (change: object) =>
  world.client.of(persistentWorkspaces).patch({ name: "ws", namespace }, { status: change }, { subresource: "status" });

/** Removes the ownership records, as if someone had cleaned up the volume. */
const cleanOwned = () => world.files.remove("/workspace/.kruntimes/persistent");

async function restart(): Promise<void> {
  world.crash();
  world.start();
  await world.until(() => world.agent?.ready === true);
}

const isKept = async () => (await world.files.stat(`${directory}/kept`)) !== undefined;

test.each([
  ["an hour ahead", hour],
  ["an hour behind", -hour],
  ["right", 0],
])("with the controller's clock %s, the next Run finds the previous Run's files", async (_, aheadMs) => {
  await note({ boundTime: timestamp(world.clock.now() + aheadMs) });
  await world.assign("writer");
  expect(await world.untilOver("writer")).toMatchObject({ phase: "Succeeded" });
  await note({ lastUsedTime: timestamp(world.clock.now() + aheadMs) });
  await cleanOwned();
  await restart();
  await world.assign("reader");
  expect(await world.untilOver("reader")).toMatchObject({ phase: "Succeeded" });
  expect(await isKept()).toBe(true);
});

test("files are kept if the controller has not yet recorded that the workspace was used", async () => {
  await world.assign("writer");
  expect(await world.untilOver("writer")).toMatchObject({ phase: "Succeeded" });
  await cleanOwned();
  await restart();
  await world.assign("reader");
  expect(await world.untilOver("reader")).toMatchObject({ phase: "Succeeded" });
  expect(await isKept()).toBe(true);
});

test("a running Run keeps its files while its agent is replaced", async () => {
  world.programs.set("writer", () => ({ durationMs: 60_000, writesFiles: [{ path: "kept", content: "x" }] }));
  await world.assign("writer");
  await world.until(isKept);
  await cleanOwned();
  await restart();
  await world.assign("reader");
  expect(await world.untilOver("reader")).toMatchObject({ phase: "Succeeded" });
  expect(await isKept()).toBe(true);
});

test("in-memory files are lost in a node restart, even for a Run that was waiting", async () => {
  world.programs.set("writer", () => ({ durationMs: 60_000, writesFiles: [{ path: "kept", content: "x" }] }));
  await world.assign("writer");
  await world.until(isKept);
  world.crash();
  world.executor.crash();
  await world.files.remove("/workspace/persistent");
  world.clock.advance(30_000);
  world.executor.boot();
  world.start();
  expect(await world.untilOver("writer")).toMatchObject({ phase: "Failed", reason: "AttemptLost" });
  await world.assign("reader");
  expect(await world.untilOver("reader")).toMatchObject({ phase: "Failed", reason: "WorkspaceLost" });
});

test("lost files are detected before the controller has recorded that the workspace was used", async () => {
  await world.assign("writer");
  await world.untilOver("writer");
  await world.files.remove("/workspace/persistent");
  await cleanOwned();
  await restart();
  await world.assign("reader");
  expect(await world.untilOver("reader")).toMatchObject({ phase: "Failed", reason: "WorkspaceLost" });
});

test("a Run on an earlier Pod with the same name does not count as a use of this Pod's workspace", async () => {
  const now = world.clock.now();
  await world.move("writer", { type: "ASSIGN", pod: world.identity.name, podUID: "earlier", now });
  await world.move("writer", { type: "CLAIM", now });
  await world.move("writer", { type: "CANCEL", message: "not needed", now });
  await note({ lastUsedTime: timestamp(now) });
  await world.assign("reader");
  expect(await world.untilOver("reader")).toMatchObject({ phase: "Succeeded" });
});

test("a removal that fails is tried again", async () => {
  await world.assign("writer");
  await world.untilOver("writer");
  let failures = 0;
  world.hold = (point) => (point === "files.remove" && failures++ < 2 ? Promise.reject(new Error("EIO")) : undefined);
  const workspaces = world.client.of(persistentWorkspaces);
  await workspaces.delete({ name: "ws", namespace });
  await world.until(async () => (await workspaces.list({ namespace })).items.length === 0);
  expect([failures > 2, await isKept()]).toEqual([true, false]);
});
