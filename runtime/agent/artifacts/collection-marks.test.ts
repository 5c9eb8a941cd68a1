import { mkdtemp, readdir, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test } from "vitest";
import { platformCrds } from "#apiserver/crds.ts";
import { createApiServer } from "#apiserver/index.ts";
import { createClient } from "#clients/client.ts";
import { pods } from "#kube/builtin.ts";
import { memoryTransport } from "#kube/in-process-transport.ts";
import { silentLogger, systemClock, systemRandom } from "#system/adapters.ts";
import { timestamp } from "#util/time.ts";
import { collectionMarks } from "./collection-marks.ts";

let directory: string;
beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), "krt-marks-"));
});
afterEach(() => rm(directory, { recursive: true, force: true }));

const id = { runUid: "0b9f", attempt: 2 };
const other = { runUid: "0b9f", attempt: 3 };

/** Simulates an agent that was terminated while storing artifacts, and its successor. */
async function restarted(terminated: { exitCode: number; reason: string }) {
  const api = createApiServer({ crds: platformCrds(), clock: systemClock, random: systemRandom });
  const client = createClient(memoryTransport(api, systemClock));
  const pod = await client.of(pods).create({
    metadata: { name: "runtime-bash-1", namespace: "default" },
    spec: { containers: [{ name: "runtime", image: "bash" }] },
  });
  const self = {
    pod: pod.metadata.name,
    podUid: "u",
    namespace: "default",
    runtime: "bash",
    runtimeUid: "r",
    capacity: {},
  };
  const deps = { client, clock: systemClock, logger: silentLogger, self };
  const before = collectionMarks(deps, directory);
  expect(await before.begin(other)).toBe(true);
  await before.end(other);
  expect(await before.begin(id)).toBe(true);
  const lastState = { terminated: { ...terminated, finishedAt: timestamp(systemClock.now()) } };
  const agent = { name: "runtimed", ready: true, restartCount: 1, lastState };
  await client.of(pods).update({ ...pod, status: { phase: "Running", initContainerStatuses: [agent] } }, "status");
  return collectionMarks(deps, directory);
}

test.each([
  ["killed for its memory", { exitCode: 137, reason: "OOMKilled" }],
  ["that filled its heap", { exitCode: 134, reason: "Error" }],
])("skips only the artifacts that an agent %s was storing", async (_, terminated) => {
  const marks = await restarted(terminated);
  expect(await marks.begin(id)).toBe(false);
  expect(await marks.begin(other)).toBe(true);
});

test("an agent that ended for another reason blocks no Run's upload, and leaves no mark behind", async () => {
  const marks = await restarted({ exitCode: 137, reason: "Error" });
  expect(await marks.begin(id)).toBe(true);
  await marks.end(id);
  expect(await readdir(directory)).toEqual([]);
});

test("a full or missing private directory does not prevent storing artifacts", async () => {
  const marks = await restarted({ exitCode: 137, reason: "Error" });
  await marks.begin(other);
  await rm(directory, { recursive: true });
  expect(await marks.begin(id)).toBe(true);
  await marks.end(id);
});
