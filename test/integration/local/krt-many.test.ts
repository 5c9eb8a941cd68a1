import { execFile } from "node:child_process";
import { readFileSync } from "node:fs";
import { mkdtemp, readFile, rm } from "node:fs/promises";
import { join } from "node:path";
import { promisify } from "node:util";
import { afterAll, beforeAll, expect, test } from "vitest";
import { openDatabase, soon } from "#apiserver/sqlite/database.ts";
import { createSqliteStorage } from "#apiserver/sqlite/sqlite-storage.ts";
import { noReserve } from "#apiserver/sqlite/testing/no-reserve.ts";
import { runningCluster } from "#local/state/endpoint.ts";
import { stateLayout } from "#local/state/layout.ts";
import { root } from "../support/krt.ts";
import { krtInProcess } from "../support/krt-in-process.ts";

const count = 10_000;

/** The server's memory limit. Times are only printed, because they depend on the machine. */
const memoryBytes = 400 * 1024 * 1024;

let directory: string;
beforeAll(async () => {
  directory = await mkdtemp("/tmp/km-");
  const storage = createSqliteStorage({
    database: openDatabase(stateLayout(directory).database),
    watchHistory: 1000,
    soon,
    reserve: noReserve,
  });
  for (let n = 0; n < count; n++) {
    storage.put("runs.kruntimes.io", endedRun(`run-${n}`) as Parameters<typeof storage.put>[1]);
  }

  storage.close();
});
afterAll(async () => {
  await krtInProcess("", ["local", "down", "--force", "--state-dir", directory]);
  await rm(directory, { recursive: true, force: true });
});

/** Builds a finished Run as the platform would leave it. */
function endedRun(name: string) {
  const time = "2026-01-01T00:00:00.000000Z";
  const condition = (type: string) => ({
    type,
    status: "True",
    reason: "Succeeded",
    message: "",
    lastTransitionTime: time,
  });
  return {
    apiVersion: "kruntimes.io/v1alpha1",
    kind: "Run",
    metadata: {
      name,
      namespace: "default",
      uid: `uid-${name}`,
      creationTimestamp: "2026-01-01T00:00:00Z",
      generation: 1,
    },
    spec: { runtime: "bash", mode: { task: { args: ["echo", "hello"] } } },
    status: {
      phase: "Succeeded",
      observedGeneration: 1,
      assignedPod: "runtime-bash-1a2b3c4d-abcde",
      assignedPodUID: "3d6a3b0e-6f0c-4d0f-9d53-2a6f4f1d2c11",
      assignmentEpoch: 1,
      attempt: 1,
      startTime: time,
      completionTime: time,
      duration: "52ms",
      exitCode: 0,
      conditions: [condition("Succeeded"), condition("Finished")],
    },
  };
}

/** Returns a process's CPU time so far, in milliseconds. The kernel counts in hundredths of a second. */
function processorMs(pid: number): number {
  const fields = readFileSync(`/proc/${pid}/stat`, "utf8").split(") ")[1]?.split(" ") ?? [];
  return (Number(fields[11]) + Number(fields[12])) * 10;
}

function serverPid(): number {
  const { pid } = runningCluster(directory) ?? {};
  if (typeof pid !== "number") throw new Error("it is not known which process serves");
  return pid;
}

interface Cost {
  readonly wallMs: number;
  readonly processorMs: number;
}

/** Runs `krt` and measures its cost in the client and in the server. */
async function list(args: readonly string[]): Promise<Cost & { readonly out: string }> {
  const before = processorMs(serverPid());
  const command = [process.execPath, join(root, "bin/krt.mjs"), "list", ...args, "--kubeconfig"];
  const startedAt = performance.now();
  // Only the shell can report the CPU time of an exited process. It prints it on the last line.
  const { stdout, stderr } = await promisify(execFile)(
    "bash",
    ["-c", 'TIMEFORMAT="%U %S"; time "$0" "$@"', ...command, join(directory, "kubeconfig")],
    { maxBuffer: 64 * 1024 * 1024 },
  );
  const wallMs = performance.now() - startedAt;
  const [user = Number.NaN, system = Number.NaN] = stderr.trim().split("\n").at(-1)?.split(" ").map(Number) ?? [];
  return { out: stdout, wallMs, processorMs: (user + system) * 1000 + processorMs(serverPid()) - before };
}

test("a cluster with 10,000 Runs starts, lists them, and stays below 400 MiB", async () => {
  const startedAt = performance.now();
  expect(await krtInProcess("", ["local", "up", "--detach", "--state-dir", directory])).toMatchObject({ code: 0 });
  const start = { wallMs: performance.now() - startedAt, processorMs: processorMs(serverPid()) };
  const listed = await list([]);
  expect(listed.out.split("\n")).toHaveLength(count + 2);
  const filtered = await list(["--phase", "Failed"]);
  expect(filtered.out).toBe("");
  const memory = /^VmHWM:\s+(\d+) kB$/m.exec(await readFile(`/proc/${serverPid()}/status`, "utf8"));
  const bytes = Number(memory?.[1]) * 1024;
  expect(await krtInProcess("", ["local", "down", "--state-dir", directory])).toMatchObject({ code: 0 });
  const formatCost = ({ wallMs, processorMs }: Cost) =>
    `${Math.round(wallMs)} ms (processor ${Math.round(processorMs)} ms)`;
  console.log(
    `start ${formatCost(start)}; list ${formatCost(listed)}, by phase ${formatCost(filtered)}; server ${Math.round(bytes / 2 ** 20)} MiB at most`,
  );
  expect(bytes).toBeLessThan(memoryBytes);
});
