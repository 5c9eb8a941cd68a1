import { existsSync, realpathSync, rmSync, symlinkSync } from "node:fs";
import { expect, onTestFinished, test } from "vitest";
import { VirtualClock } from "#system/testing/virtual-clock.ts";
import { folderOf } from "#test/support/folders.ts";
import { nodeLayout } from "./layout.ts";
import { openSocketRoot, SocketRootError } from "./socket-root.ts";

const clock = new VirtualClock();
const name = "d".repeat(120);
const longDirectory = async () => `${await folderOf({ [`${name}/lock`]: "" })}/${name}`;

test("a short directory needs no link", () => {
  expect(openSocketRoot("/state", "secret", clock).path).toBe("/state");
});

test("a long directory gets a link that fits every socket, is reused after a crash, and is removed at the end", async () => {
  const directory = await longDirectory();
  const { path } = openSocketRoot(directory, "secret", clock);
  const restarted = openSocketRoot(directory, "secret", clock);
  expect([restarted.path, realpathSync(path)]).toEqual([path, realpathSync(directory)]);
  const { serviceSocket, executorSocket, podVolume } = nodeLayout(directory, path);
  const uid = crypto.randomUUID();
  for (const socket of [serviceSocket, executorSocket]) expect(socket(uid).length).toBeLessThan(105);
  expect(`${podVolume(uid, "socket")}/executor.sock`).toBe(executorSocket(uid));
  expect(podVolume(uid, "workspace")).toBe(`${directory}/pods/${uid}/workspace`);
  restarted.close();
  expect([existsSync(path), existsSync(`${directory}/lock`)]).toEqual([false, true]);
});

test("a link to another directory is never used", async () => {
  const directory = await longDirectory();
  const { path, close } = openSocketRoot(directory, "secret", clock);
  close();
  symlinkSync(await folderOf({}), path);
  onTestFinished(() => rmSync(path));
  expect(() => openSocketRoot(directory, "secret", clock)).toThrow(SocketRootError);
});
