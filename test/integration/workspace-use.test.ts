/** Tests how a newly started agent recognizes a used workspace, whose files it must not mistake for leftovers. */
import { afterEach, beforeEach, expect, test } from "vitest";
import { persistentWorkspaces } from "#api/resources.ts";
import { timestamp } from "#util/time.ts";
import { AgentFixture } from "./support/agent-fixture.ts";

const namespace = "default";
const hour = 3_600_000;
const directory = "/workspace/persistent/ws";
const inWorkspace = { workspace: { name: "ws" } };

let fixture: AgentFixture;
beforeEach(async () => {
  fixture = new AgentFixture();
  await fixture.createWorkspace("ws");
  fixture.programs.set("writer", () => ({ durationMs: 5, writesFiles: [{ path: "kept", content: "x" }] }));
  for (const name of ["writer", "reader"]) await fixture.createRun(name, inWorkspace);
  fixture.start();
});
afterEach(() => {
  fixture.crash();
  fixture.api.close();
});

const note = (change: object) =>
  fixture.client
    .of(persistentWorkspaces)
    .patch({ name: "ws", namespace }, { status: change }, { subresource: "status" });

/** Removes the ownership records, as if someone had cleaned up the volume. */
const cleanOwned = () => fixture.files.remove("/workspace/.kruntimes/persistent");

async function restart(): Promise<void> {
  fixture.crash();
  fixture.start();
  await fixture.until(() => fixture.agent?.ready === true);
}

const isKept = async () => (await fixture.files.stat(`${directory}/kept`)) !== undefined;

test.each([
  ["an hour ahead", hour],
  ["an hour behind", -hour],
  ["right", 0],
])("with the controller's clock %s, the next Run finds the previous Run's files", async (_, aheadMs) => {
  await note({ boundTime: timestamp(fixture.clock.now() + aheadMs) });
  await fixture.assign("writer");
  expect(await fixture.untilFinished("writer")).toMatchObject({ phase: "Succeeded" });
  await note({ lastUsedTime: timestamp(fixture.clock.now() + aheadMs) });
  await cleanOwned();
  await restart();
  await fixture.assign("reader");
  expect(await fixture.untilFinished("reader")).toMatchObject({ phase: "Succeeded" });
  expect(await isKept()).toBe(true);
});

test("files are kept if the controller has not yet recorded that the workspace was used", async () => {
  await fixture.assign("writer");
  expect(await fixture.untilFinished("writer")).toMatchObject({ phase: "Succeeded" });
  await cleanOwned();
  await restart();
  await fixture.assign("reader");
  expect(await fixture.untilFinished("reader")).toMatchObject({ phase: "Succeeded" });
  expect(await isKept()).toBe(true);
});

test("a running Run keeps its files while its agent is replaced", async () => {
  fixture.programs.set("writer", () => ({ durationMs: 60_000, writesFiles: [{ path: "kept", content: "x" }] }));
  await fixture.assign("writer");
  await fixture.until(isKept);
  await cleanOwned();
  await restart();
  await fixture.assign("reader");
  expect(await fixture.untilFinished("reader")).toMatchObject({ phase: "Succeeded" });
  expect(await isKept()).toBe(true);
});

test("in-memory files are lost in a node restart, even for a Run that was waiting", async () => {
  fixture.programs.set("writer", () => ({ durationMs: 60_000, writesFiles: [{ path: "kept", content: "x" }] }));
  await fixture.assign("writer");
  await fixture.until(isKept);
  fixture.crash();
  fixture.executor.crash();
  await fixture.files.remove("/workspace/persistent");
  fixture.clock.advance(30_000);
  fixture.executor.boot();
  fixture.start();
  expect(await fixture.untilFinished("writer")).toMatchObject({ phase: "Failed", reason: "AttemptLost" });
  await fixture.assign("reader");
  expect(await fixture.untilFinished("reader")).toMatchObject({ phase: "Failed", reason: "WorkspaceLost" });
});

test("lost files are detected before the controller has recorded that the workspace was used", async () => {
  await fixture.assign("writer");
  await fixture.untilFinished("writer");
  await fixture.files.remove("/workspace/persistent");
  await cleanOwned();
  await restart();
  await fixture.assign("reader");
  expect(await fixture.untilFinished("reader")).toMatchObject({ phase: "Failed", reason: "WorkspaceLost" });
});

test("the first Run of a workspace that waited for this Pod to start needs no list of Runs", async () => {
  const workspaces = fixture.client.of(persistentWorkspaces);
  const waiting = await workspaces.create({ metadata: { name: "waiting", namespace }, spec: { runtime: "bash" } });
  await fixture.createRun("first", { workspace: { name: "waiting" } });
  await restart();
  fixture.api.counters.reset();

  const status = { phase: "Bound" as const, boundPod: fixture.identity.name, boundPodUID: fixture.identity.uid };
  await workspaces.update({ ...waiting, status }, "status");
  await fixture.assign("first");
  expect(await fixture.untilFinished("first")).toMatchObject({ phase: "Succeeded" });
  expect(fixture.api.counters.count("list", "runs.kruntimes.io")).toBe(0);
});

test("a Run on an earlier Pod with the same name does not count as a use of this Pod's workspace", async () => {
  const now = fixture.clock.now();
  await fixture.move("writer", { type: "ASSIGN", pod: fixture.identity.name, podUID: "earlier", now });
  await fixture.move("writer", { type: "CLAIM", now });
  await fixture.move("writer", { type: "CANCEL", message: "not needed", now });
  await note({ lastUsedTime: timestamp(now) });
  await fixture.assign("reader");
  expect(await fixture.untilFinished("reader")).toMatchObject({ phase: "Succeeded" });
});

test("a removal that fails is tried again", async () => {
  await fixture.assign("writer");
  await fixture.untilFinished("writer");
  let failures = 0;
  fixture.hold = (point) => (point === "files.remove" && failures++ < 2 ? Promise.reject(new Error("EIO")) : undefined);
  const workspaces = fixture.client.of(persistentWorkspaces);
  await workspaces.delete({ name: "ws", namespace });
  await fixture.until(async () => (await workspaces.list({ namespace })).items.length === 0);
  expect([failures > 2, await isKept()]).toEqual([true, false]);
});
