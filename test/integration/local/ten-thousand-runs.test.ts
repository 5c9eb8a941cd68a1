import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, test } from "vitest";
import type { Run } from "#api/kinds/run.ts";
import type { New } from "#api/meta.ts";
import { runs } from "#api/resources.ts";
import { openDatabase } from "#apiserver/sqlite/database.ts";
import { createSqliteStorage } from "#apiserver/sqlite/sqlite-storage.ts";
import { noReserve } from "#apiserver/sqlite/testing/no-reserve.ts";
import type { Draft } from "#apiserver/types.ts";
import { stateLayout } from "#local/state/layout.ts";
import { pageThrough } from "../support/pages.ts";
import { ServerProcess } from "../support/server-process.ts";

const count = 10_000;
const ended = "2026-01-01T00:00:01.000000Z";

/** Builds a finished Run with the size of a twenty-line script and some outputs. */
function finishedRun(n: number): Draft {
  const text = "the program ended with exit code 0";
  const condition = (type: string) => ({
    type,
    status: "True",
    reason: "Completed",
    message: text,
    lastTransitionTime: ended,
  });
  const id = String(n).padStart(12, "0");
  return {
    apiVersion: "kruntimes.io/v1alpha1",
    kind: "Run",
    metadata: {
      name: `run-${id}`,
      namespace: "default",
      uid: `00000000-0000-4000-8000-${id}`,
      generation: 1,
      creationTimestamp: "2026-01-01T00:00:00Z",
      labels: { "kruntimes.io/runtime": "bash" },
    },
    spec: {
      runtime: "bash",
      mode: { task: {} },
      source: { inline: "echo a line of a script\n".repeat(20) },
      timeout: "5m",
    },
    status: {
      phase: "Succeeded",
      assignedPod: "runtime-bash-00000000-abcde",
      assignedPodUID: "00000000-0000-4000-9000-000000000000",
      assignmentEpoch: 1,
      attempt: 1,
      exitCode: 0,
      duration: "1s",
      observedGeneration: 1,
      startTime: "2026-01-01T00:00:00.000000Z",
      completionTime: ended,
      outputs: { result: "x".repeat(200) },
      conditions: [condition("Succeeded"), condition("Finished")],
    },
  };
}

const directories: string[] = [];
let server: ServerProcess | undefined;
afterAll(async () => {
  await server?.end("SIGKILL");
  for (const directory of directories) await rm(directory, { recursive: true, force: true });
});

test("a cluster with 10,000 Runs starts, lists them during concurrent writes, and uses little memory", async () => {
  const directory = await mkdtemp(join(tmpdir(), "krt-many-"));
  directories.push(directory);
  const storage = createSqliteStorage({
    database: openDatabase(stateLayout(directory).database),
    watchHistory: 1,
    soon: setImmediate,
    reserve: noReserve,
  });
  for (let n = 0; n < count; n++) storage.put("runs.kruntimes.io", finishedRun(n));
  storage.close();

  const begin = performance.now();
  server = await ServerProcess.start(directory);
  const startMs = performance.now() - begin;

  // Other clients keep writing throughout.
  let writing = true;
  let writes = 0;
  const load = (async () => {
    const run: New<Run> = {
      metadata: { name: "", namespace: "default" },
      spec: { runtime: "none", source: { inline: "true" } },
    };
    for (; writing; writes++)
      await server?.client.of(runs).create({ ...run, metadata: { ...run.metadata, name: `new-${writes}` } });
  })();
  const listed = await pageThrough(server.transport, "application/json");
  const tabled = await pageThrough(server.transport, "application/json;as=Table;v=v1;g=meta.k8s.io");
  writing = false;
  await load;
  const { rssBytes } = await server.usage();

  console.log(
    `restart ${Math.round(startMs)} ms (processor ${Math.round(server.atStart.cpuMs)} ms), ` +
      `list ${Math.round(listed.ms)} ms, table ${Math.round(tabled.ms)} ms with ${writes} writes beside, ` +
      `memory ${Math.round(rssBytes / 1e6)} MB`,
  );
  expect(listed.count).toBeGreaterThanOrEqual(count);
  expect(tabled.count).toBeGreaterThanOrEqual(count);
  expect(writes).toBeGreaterThan(0);
  expect(rssBytes).toBeLessThan(400e6);
});
