import { mkdir, mkdtemp, readdir, rm, symlink } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { PassThrough } from "node:stream";
import { expect, onTestFinished, test } from "vitest";
import { commandOf, SessionFixture } from "#add-ons/sessions/testing/session-fixture.ts";
import type { SessionFile } from "#api/sessions/api.ts";
import { type MessageSocket, TransportError } from "#kube/transport.ts";
import { seededRandom } from "#system/testing/seeded-random.ts";
import { ConnectedSession } from "./connected.ts";
import { SessionConnection } from "./connection.ts";
import { systemCopies } from "./copy-files.ts";
import { downloadFolder } from "./folders.ts";

/** Connects a client to an agent that the test can restart. */
async function connected() {
  const fixture = new SessionFixture();
  let agent = await fixture.open();
  let cut = () => {};
  const socket = (from: PassThrough, to: PassThrough): MessageSocket => ({
    protocol: "",
    messages: () => from,
    send: async (bytes) => void to.write(bytes),
    close: () => void to.end(),
  });
  const random = seededRandom(1);
  const connection = new SessionConnection({
    clock: fixture.clock,
    random,
    getEndReason: async () => undefined,
    async open() {
      const up = new PassThrough({ objectMode: true });
      const down = new PassThrough({ objectMode: true });
      cut = () => {
        up.destroy();
        down.destroy(new TransportError("cut"));
      };

      void agent.connect(socket(up, down));
      return socket(down, up);
    },
  });
  onTestFinished(() => connection.close());
  await connection.connected;
  async function settled<T>(promise: Promise<T>): Promise<T> {
    promise.catch(() => {});
    await fixture.clock.elapse(1000);
    return promise;
  }

  async function restartAgent() {
    agent = await fixture.open();
    cut();
  }

  const session = new ConnectedSession(connection, random, async () => {});
  return { fixture, session, settled, restartAgent, cut: () => cut() };
}

test("a watch misses nothing after a reconnect, and reports dropped events after the agent restarts", async () => {
  const { fixture, session, settled, restartAgent, cut } = await connected();
  const watch = await settled(session.watch());
  const events = watch[Symbol.asyncIterator]();
  const next = async () => (await settled(events.next())).value;
  cut();
  await fixture.files.writeFile("/w/a", Buffer.from("1"));
  expect(await next()).toEqual({ type: "Created", path: "a", kind: "File" });
  await restartAgent();
  expect(await next()).toEqual({ type: "Dropped", path: ".", kind: "Directory" });
  await fixture.files.remove("/w/a");
  expect(await next()).toEqual({ type: "Removed", path: "a", kind: "File" });
  const waiting = events.next();
  watch.close();
  expect(await waiting).toMatchObject({ done: true });
});

test("a watch fails when its directory is removed", async () => {
  const { fixture, session, settled } = await connected();
  await fixture.files.makeDirectory("/w/d");
  const watch = await settled(session.watch("d"));
  await fixture.files.remove("/w/d");
  await expect(settled(Array.fromAsync(watch))).rejects.toMatchObject({ reason: "NotFound" });
});

test("attaching to a command of the same client does not disturb it, and a malformed ID fails alone", async () => {
  const { session, settled } = await connected();
  const first = session.spawn(commandOf({ durationMs: 500 }).command?.shell ?? "", { id: "a" });
  await expect(session.attach("not an ID").result).rejects.toMatchObject({ reason: "Invalid" });
  const results = Promise.all([first.result, session.attach("a").result]);
  expect(await settled(results)).toEqual([{ exitCode: 0 }, { exitCode: 0 }]);
});

test("a signal fails with a reason for a queued command, and on a server without signals", async () => {
  const { session, settled } = await connected();
  for (const id of ["running", "queued"]) session.spawn(commandOf({ durationMs: 1e9 }).command?.shell ?? "", { id });
  expect(await settled(session.listProcesses())).toMatchObject([{ id: "running", background: false }]);
  await expect(settled(session.signal("queued"))).rejects.toThrow("is still queued");
  await expect(settled(session.signal("running"))).rejects.toThrow("cannot send SIGTERM");
});

test("a download writes nothing outside its folder, whichever names a compromised Pod reports", async () => {
  const root = await mkdtemp(join(tmpdir(), "download-"));
  onTestFinished(() => rm(root, { recursive: true }));
  await mkdir(join(root, "target"));
  await symlink("..", join(root, "target/up"));
  const entry = (name: string, kind: SessionFile["kind"]) => ({
    name,
    kind,
    sizeBytes: 1,
    mode: 0o644,
    modifiedAt: "",
  });
  const hostile = [
    entry("../a", "File"),
    entry(`${root}/b`, "File"),
    entry("..", "Directory"),
    entry("up", "Directory"),
  ];
  const session = {
    async *listFiles(path?: string) {
      yield* [...(path === "." ? hostile : []), entry("good", "File")];
    },
    async *readStream() {
      yield Buffer.from("x");
    },
    makeDirectory: async () => {},
    writeFile: async () => {},
  };
  await expect(downloadFolder({ files: systemCopies, session }, ".", join(root, "target"), {})).rejects.toThrow(
    "could not copy 4 of the entries",
  );
  expect([await readdir(root), await readdir(join(root, "target"))]).toEqual([["target"], ["good", "up"]]);
});
