import { mkdtemp, readFile, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test } from "vitest";
import type { Run } from "#api/kinds/run.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { runs, runtimes, workflowActions, workflowRuns } from "#api/resources.ts";
import { lockState, StateInUseError } from "#apiserver/sqlite/lock.ts";
import { persistentVolumeClaims, pods } from "#kube/builtin.ts";
import { bashRun, bashRuntime, claim, namespace } from "#test/integration/support/cluster.ts";
import { ServerProcess } from "#test/integration/support/server-process.ts";
import { until } from "#test/integration/support/until.ts";

let directory: string;
let server: ServerProcess;
beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), "krt-restart-"));
  server = await ServerProcess.start(directory);
  await server.client.of(persistentVolumeClaims).create(claim);
  await server.client.of(runtimes).create(bashRuntime());
});
afterEach(async () => {
  await server.end("stop");
  await rm(directory, { recursive: true, force: true });
});

const reach = (name: string, holds: (run: Run) => boolean) =>
  until(server.client, runs, { name, namespace }, holds, 60_000);
const ended = (run: Run) => run.status?.completionTime !== undefined;

/** Reads the lines that a script wrote outside the cluster. */
const lines = async (file: string) => (await readFile(file, "utf8").catch(() => "")).split("\n").filter(Boolean);

test("after kill -9 and a restart, finished Runs are unchanged, others continue, and no attempt runs twice", async () => {
  const file = join(directory, "started");
  const script = `echo $KRUNTIME_ATTEMPT >> ${file}; test $KRUNTIME_ATTEMPT -gt 1 || sleep 60`;
  const retryPolicy = { maxAttempts: 3, backoff: "100ms" };
  await server.client.of(runs).create(bashRun("early", "exit 3"));
  await server.client.of(runs).create(bashRun("lost", script, { retryPolicy }));
  await expect.poll(() => lines(file)).toEqual(["1"]);
  const early = await reach("early", ended);
  const before = await reach("lost", (run) => run.status?.phase === "Running");
  expect(() => lockState(directory), "nobody else may use the directory meanwhile").toThrow(StateInUseError);
  await server.end("SIGKILL");

  server = await ServerProcess.start(directory);
  expect(await server.client.of(runs).get({ name: "early", namespace })).toEqual(early);
  const run = await reach("lost", ended);
  expect(run.metadata.uid).toBe(before.metadata.uid);
  expect(run.status).toMatchObject({
    phase: "Succeeded",
    attempt: 2,
    attempts: [{ number: 1, reason: "AttemptLost" }],
  });
  expect(await lines(file)).toEqual(["1", "2"]);
  const left = await server.client.of(pods).list({ namespace });
  expect(left.items, "the Pod stays, as on a machine that restarts").toMatchObject([
    { metadata: { uid: before.status?.assignedPodUID }, status: { phase: "Running" } },
  ]);
  await server.client.of(runs).create(bashRun("late", "true"));
  expect((await reach("late", ended)).status?.phase).toBe("Succeeded");
});

test.each(["stop", "SIGKILL"] as const)(
  "a job that waits at a gate resumes with its files after %s and a restart",
  async (how) => {
    const { client } = server;
    const steps = [
      { name: "build", run: "echo built > result" },
      { name: "approve", suspend: {} },
      { name: "release", run: 'echo "what=$(cat result)" >> "$KRUNTIME_OUTPUTS"' },
    ];
    const jobs = { a: { "runs-on": "bash", outputs: { what: "${{ steps.release.outputs.what }}" }, steps } };
    await client.of(workflowRuns).create({ metadata: { name: "gated", namespace }, spec: { jobs } });
    const job = ({ status }: WorkflowRun) => status?.jobs?.a;
    const at = { name: "gated", namespace };
    await until(client, workflowRuns, at, (run) => job(run)?.phase === "Suspended", 60_000);
    await server.end(how);

    server = await ServerProcess.start(directory);
    const spec = { workflowRef: { name: "gated" }, action: "Resume" } as const;
    await server.client.of(workflowActions).create({ metadata: { name: "go", namespace }, spec });
    const ended = await until(
      server.client,
      workflowRuns,
      at,
      ({ status }) => status?.completionTime !== undefined,
      60_000,
    );
    expect(job(ended)).toMatchObject({ phase: "Succeeded", outputs: { what: "built" } });
  },
);
