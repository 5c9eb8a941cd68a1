import { afterEach, expect, test } from "vitest";
import type { ArtifactRef } from "#api/kinds/artifact-ref.ts";
import { runs } from "#api/resources.ts";
import { FilesError } from "#files/port.ts";
import { StoreUnavailableError } from "#stores/port.ts";
import { sleep } from "#system/ports.ts";
import { AgentFixture } from "./support/agent-fixture.ts";

/** Tests full, unavailable and slow volumes and stores. The Run reports what happened, and nothing else is affected. */
let fixture: AgentFixture;
afterEach(() => fixture.crash());

const leavesArtifact = () => ({
  durationMs: 5,
  writesFiles: [{ path: "$KRUNTIME_ARTIFACTS_DIR/f", content: "x" }],
});

/** Makes these calls wait for the result of `fault`, and fail if it fails. */
function disturb(points: readonly string[], fault: () => Promise<void> | undefined): void {
  fixture.hold = (point) => (points.includes(point) ? fault() : undefined);
}

test("a one-minute store outage delays a Run but costs no attempt", async () => {
  fixture = new AgentFixture();
  fixture.programs.set("a", leavesArtifact);
  await fixture.createRun("a");
  const back = fixture.clock.now() + 60_000;
  disturb(["store.put"], () =>
    fixture.clock.now() < back ? Promise.reject(new StoreUnavailableError("the volume does not answer")) : undefined,
  );
  fixture.start();
  await fixture.assign("a");
  const status = await fixture.untilFinished("a");
  expect(status).toMatchObject({ phase: "Succeeded", attempt: 1, artifactRefs: [{ name: "f" }] });
  expect(fixture.clock.now()).toBeGreaterThanOrEqual(back);
});

test("a slow store delays only the Runs that use it", async () => {
  fixture = new AgentFixture();
  const ended = Promise.withResolvers<void>();
  let storing = false;
  disturb(["store.put"], () => {
    storing = true;
    return ended.promise;
  });
  fixture.programs.set("slow", leavesArtifact);
  for (const name of ["slow", "quick"]) await fixture.createRun(name);
  fixture.start();
  await fixture.assign("slow");
  await fixture.until(() => storing);
  await fixture.assign("quick");
  expect(await fixture.untilFinished("quick")).toMatchObject({ phase: "Succeeded" });
  expect((await fixture.status("slow")).phase).toBe("Running");
  ended.resolve();
  expect(await fixture.untilFinished("slow")).toMatchObject({ phase: "Succeeded" });
});

/** A Run that stages an input. */
async function consumer(name: string): Promise<void> {
  const stored = await fixture.store.put({ runUid: "producer", name: "input" }, bytes("data"), { maxBytes: 100 });
  const ref: ArtifactRef = { name: "input", driver: "Filesystem", type: "File", ...stored };
  await fixture.createRun(name, { artifactInputs: [{ ref, path: "in" }] });
}

async function* bytes(text: string) {
  yield Buffer.from(text);
}

test("a one-minute store outage while staging inputs delays a Run but costs no attempt", async () => {
  fixture = new AgentFixture();
  await consumer("a");
  const back = fixture.clock.now() + 60_000;
  disturb(["store.open"], () =>
    fixture.clock.now() < back ? Promise.reject(new StoreUnavailableError("the volume does not answer")) : undefined,
  );
  fixture.start();
  await fixture.assign("a");
  expect(await fixture.untilFinished("a")).toMatchObject({ phase: "Succeeded", attempt: 1 });
  expect(fixture.clock.now()).toBeGreaterThanOrEqual(back);
});

test("a slow store delays only the Runs that wait for their inputs", async () => {
  fixture = new AgentFixture();
  const ended = Promise.withResolvers<void>();
  let opening = 0;
  disturb(["store.open"], () => {
    opening++;
    return ended.promise;
  });
  const waiting = ["a", "b", "c"];
  for (const name of waiting) await consumer(name);
  await fixture.createRun("quick");
  fixture.start();
  for (const name of waiting) await fixture.assign(name);
  await fixture.until(() => opening === waiting.length);
  await fixture.assign("quick");
  expect(await fixture.untilFinished("quick")).toMatchObject({ phase: "Succeeded" });
  for (const name of waiting) expect((await fixture.status(name)).phase).toBe("Running");
  ended.resolve();
  for (const name of waiting) expect(await fixture.untilFinished(name)).toMatchObject({ phase: "Succeeded" });
});

test("a hanging store blocks neither a cancelled Run nor a timed-out Run", async () => {
  fixture = new AgentFixture();
  const hanging = Promise.withResolvers<void>();
  let calls = 0;
  disturb(["store.open", "store.put"], () => {
    calls++;
    return hanging.promise;
  });
  fixture.programs.set("late", leavesArtifact);
  await consumer("unwanted");
  await fixture.createRun("late", { timeout: "1m" });
  await fixture.createRun("beside");
  fixture.start();
  for (const name of ["unwanted", "late"]) await fixture.assign(name);
  await fixture.until(() => calls === 2);
  const patch = { spec: { termination: { mode: "Immediate" as const } } };
  await fixture.client.of(runs).patch({ name: "unwanted", namespace: "default" }, patch);
  expect(await fixture.untilFinished("unwanted")).toMatchObject({ phase: "Cancelled" });
  const late = await fixture.untilFinished("late");
  expect(late).toMatchObject({ phase: "Failed", reason: "ArtifactStoreUnavailable" });
  expect(late.message).toContain("the artifact store is not responding");
  await fixture.assign("beside");
  expect(await fixture.untilFinished("beside")).toMatchObject({ phase: "Succeeded" });
  // A late response from the store does not change the finished Runs.
  hanging.resolve();
  await fixture.until(async () => (await fixture.executor.list()).length === 0);
  expect((await fixture.status("late")).artifactRefs).toBeUndefined();
  expect(await fixture.files.stat("/workspace/runs")).toMatchObject({ kind: "Directory" });
  expect(await fixture.files.list("/workspace/runs", 10)).toEqual([]);
});

const terminate = (name: string) =>
  fixture.client.of(runs).patch({ name, namespace: "default" }, { spec: { termination: { mode: "Immediate" } } });

test("a cancelled Run stores its small artifacts first, and does not wait for a slow upload", async () => {
  fixture = new AgentFixture();
  const writesFiles = ["a-large-dump", "report"].map((name) => ({
    path: `$KRUNTIME_ARTIFACTS_DIR/${name}`,
    content: name,
  }));
  fixture.programs.set("a", () => ({ durationMs: 60_000, writesFiles, onSigterm: { afterMs: 10, exitCode: 1 } }));
  let puts = 0;
  disturb(["store.put"], () => (++puts === 1 ? undefined : new Promise(() => {})));
  await fixture.createRun("a");
  fixture.start();
  await fixture.assign("a");
  await fixture.until(() => fixture.executor.running.length === 1);
  await terminate("a");
  expect(await fixture.untilFinished("a")).toMatchObject({
    phase: "Cancelled",
    artifactRefs: [{ name: "report" }],
    message: expect.stringContaining("not all artifacts were stored: a Run that was stopped has only 10s"),
  });
});

test.each([
  [5000, { artifactRefs: [{ name: "f" }] }],
  [15_000, { message: expect.stringContaining("has only 10s") }],
])("a termination limits the upload of a failed Run, which needs %d ms", async (uploadMs, expected) => {
  fixture = new AgentFixture();
  fixture.programs.set("a", () => ({ ...leavesArtifact(), exitCode: 3 }));
  disturb(["store.put"], () => terminate("a").then(() => sleep(fixture.clock, uploadMs)));
  await fixture.createRun("a");
  fixture.start();
  await fixture.assign("a");
  expect(await fixture.untilFinished("a")).toMatchObject({ phase: "Failed", reason: "ExitNonZero", ...expected });
});

test("a full store is retried until it has space", async () => {
  fixture = new AgentFixture();
  fixture.programs.set("a", leavesArtifact);
  await fixture.createRun("a");
  let full = 5;
  disturb(["store.put"], () =>
    full-- > 0 ? Promise.reject(new StoreUnavailableError("no space left on the volume")) : undefined,
  );
  fixture.start();
  await fixture.assign("a");
  expect(await fixture.untilFinished("a")).toMatchObject({ phase: "Succeeded", attempt: 1 });
});

test("a full workspace volume fails the Run before it starts, and the next Run works once there is space", async () => {
  fixture = new AgentFixture();
  let full = true;
  disturb(["files.makeDirectory", "files.writeFile"], () =>
    full ? Promise.reject(new FilesError("NoSpace", "/workspace", "no space left on the volume")) : undefined,
  );
  for (const name of ["a", "b"]) await fixture.createRun(name);
  fixture.start();
  await fixture.assign("a");
  const status = await fixture.untilFinished("a");
  expect(status).toMatchObject({ phase: "Failed", reason: "StartFailed" });
  expect(status.message).toContain("no space left on the volume");
  full = false;
  await fixture.assign("b");
  expect(await fixture.untilFinished("b")).toMatchObject({ phase: "Succeeded" });
});

test("an in-memory workspace is lost after a node restart, and the next Run reports that instead of starting over", async () => {
  fixture = new AgentFixture();
  await fixture.createWorkspace("ws");
  fixture.programs.set("a", () => ({ durationMs: 5, writesFiles: [{ path: "kept", content: "x" }] }));
  await fixture.createRun("a", { workspace: { name: "ws" } });
  fixture.start();
  await fixture.assign("a");
  await fixture.untilFinished("a");
  await fixture.files.remove("/workspace/persistent/ws");
  await fixture.createRun("b", { workspace: { name: "ws" } });
  await fixture.assign("b");
  expect(await fixture.untilFinished("b")).toMatchObject({ phase: "Failed", reason: "WorkspaceLost" });
});
