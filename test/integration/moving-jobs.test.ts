/**
 * Moves jobs with real programs and files. `test/simulation/moving-jobs.test.ts` covers the timeouts and the failures.
 */
import { existsSync } from "node:fs";
import { writeFile } from "node:fs/promises";
import { afterAll, beforeAll, expect, test } from "vitest";
import type { JobStatus } from "#api/kinds/workflow-run.ts";
import { annotations } from "#api/labels.ts";
import { persistentWorkspaces, runs, runtimes, workflowRuns } from "#api/resources.ts";
import { persistentVolumeClaims, pods } from "#kube/builtin.ts";
import { ignoreNotFound } from "#kube/ignore-not-found.ts";
import { bashRun, bashRuntime, claim, namespace, TestCluster, workflowRun } from "./support/cluster.ts";
import { krtInProcess } from "./support/krt-in-process.ts";

let cluster: TestCluster;
beforeAll(async () => {
  cluster = await TestCluster.start();
  await cluster.create(persistentVolumeClaims, claim);
  await cluster.create(runtimes, bashRuntime({ saveWorkspaces: true }));
});
afterAll(() => cluster?.stop());

const krt = (...args: string[]) => krtInProcess(`${cluster.directory}/kubeconfig`, args);

test("jobs continue with their files, paths and masks when their Pod is deleted, after their processes have ended", async () => {
  const signal = `${cluster.directory}/continue`;
  const wait = { name: "wait", run: `until [ -e ${signal} ]; do sleep 0.1; done; echo once >> log` };
  const prepare = [
    'mkdir bin; printf "#!/bin/sh\\ncat $PWD/log\\n" > bin/tool; chmod +x bin/tool; ln -s "$PWD/log" ~/link',
    'echo "$PWD/bin" >> "$GITHUB_PATH"; echo "LOG=$PWD/log" >> "$GITHUB_ENV"; echo "log=$PWD/log" >> "$GITHUB_OUTPUT"',
    'echo "::add-mask::hunter2hunter2"; echo kept > "$TMPDIR/file"; echo "KEPT=$TMPDIR/file" >> "$GITHUB_ENV"',
  ].join("\n");
  const check = 'echo hunter2hunter2 $(tool) $(cat ~/link "$LOG" "${{ steps.prepare.outputs.log }}")';
  const jobs = (first: string, last: string) => ({
    build: { "runs-on": "bash", steps: [{ id: "prepare", run: first }, wait, { id: "check", run: last }] },
  });
  await cluster.create(
    workflowRuns,
    workflowRun("native", jobs(prepare, `${check} $(cat "$RUNNER_TEMP/file" "$KEPT")`)),
  );
  const stop = `${cluster.directory}/stop`;
  const serve = `(until [ -e ${stop} ]; do sleep 0.1; done; touch last) > /dev/null 2>&1 &`;
  await cluster.create(workflowRuns, workflowRun("server", jobs(serve, "test -e last")));
  const file = `${cluster.directory}/github.yml`;
  await writeFile(file, JSON.stringify({ on: "push", jobs: jobs(prepare, `${check} $(cat "$TMPDIR/file")`) }));
  const { out, err } = await krt("workflow", "run", "-f", file);
  const github = /github-\w+/.exec(out)?.[0] ?? expect.unreachable(err);
  const isWaiting = ({ steps = [] }: Partial<JobStatus> = {}) =>
    steps.some(({ name, phase }) => name === "prepare" && phase === "Succeeded");
  for (const name of ["native", "server", github])
    await cluster.until(workflowRuns, name, ({ status }) => isWaiting(status?.jobs?.build));

  for (const { metadata } of await cluster.pods("bash")) await cluster.client.of(pods).delete(metadata);
  const { items } = await cluster.client.of(persistentWorkspaces).list({ namespace });
  const hasLeft = async ({ metadata }: (typeof items)[number]) => {
    const current = await ignoreNotFound(cluster.get(persistentWorkspaces, metadata.name));
    return current?.metadata.uid !== metadata.uid || current.status?.phase === "Lost";
  };

  for (const workspace of items) await expect.poll(() => hasLeft(workspace), { timeout: 60_000 }).toBe(true);
  await writeFile(signal, "");

  for (const [name, output] of Object.entries({
    native: "*** once once once once kept kept",
    [github]: "*** once once once once kept",
  })) {
    const { status } = await cluster.workflowFinished(name);
    expect(status?.jobs?.build).toMatchObject({ phase: "Succeeded", moves: [{ reason: "PodDeletion" }] });
    expect((await krt("workflow", "logs", name)).out).toContain(output);
  }

  expect((await krt("workflow", "describe", "native")).out).toMatch(/Moves:\n.*\n +build .* PodDeletion/);
  await cluster.until(workflowRuns, "server", ({ status }) => JSON.stringify(status).includes("background process"));
  await writeFile(stop, "");
  expect((await cluster.workflowFinished("server")).status?.phase).toBe("Succeeded");
});

test("a command restores a failed job on a Pod of the job's size, where a Retry finds its changes", async () => {
  const autoscaling = { maxReplicas: 4, maxResources: { cpu: 4 } };
  const runtime = await cluster.create(runtimes, bashRuntime({ saveWorkspaces: true, autoscaling }, "sized"));
  const steps = [
    { run: 'echo once >> log; cp log "$TMPDIR"; echo "COPY=$TMPDIR/log" >> "$KRUNTIME_ENV"' },
    { run: 'test -e fixed && echo once | cmp - log && cmp log "$COPY"' },
  ];
  const job = { "runs-on": "sized", resources: { requests: { cpu: 2 } }, steps };
  await cluster.create(workflowRuns, workflowRun("failing", { build: job }));
  expect((await cluster.workflowFinished("failing")).status?.phase).toBe("Failed");

  const { items } = await cluster.client.of(persistentWorkspaces).list({ namespace });
  const name = items.find(({ spec }) => spec.runtime === "sized")?.metadata.name ?? "";
  const template = { metadata: { annotations: { restarted: "true" } } };
  await cluster.client.of(runtimes).patch(runtime.metadata, { spec: { template } });
  await cluster.until(persistentWorkspaces, name, ({ status }) => status?.phase === "Lost");

  const command = await krt("workflow", "exec", "failing", "--", "sh", "-c", "cat log; touch fixed");
  expect(command).toMatchObject({ code: 0, out: "once\n" });
  expect(await krt("workflow", "retry", "failing", "--from-failed-step")).toMatchObject({ code: 0 });
  const retried = await cluster.until(workflowRuns, "failing", ({ status }) => status?.phase === "Succeeded");
  expect(retried.status?.jobs?.build?.attempt).toBe(2);
});

test("krt restores only a workspace that is saved", async () => {
  const { metadata } = await cluster.create(persistentWorkspaces, {
    metadata: { name: "old", namespace },
    spec: { runtime: "bash", cleanupPolicy: "Retain" },
  });
  await cluster.create(runs, bashRun("write", "echo kept > file", { workspace: { name: "old" } }));
  await cluster.finished("write");
  expect((await krt("workspace", "restore", "old", "new")).err).toContain("workspace old is not saved");
  await cluster.client.of(persistentWorkspaces).patch(metadata, { spec: { save: true } });
  expect(await krt("workspace", "restore", "old", "new")).toMatchObject({ code: 0 });
  expect((await cluster.get(persistentWorkspaces, "new")).spec.cleanupPolicy).toBe("Retain");
  await cluster.create(runs, bashRun("read", "grep kept file", { workspace: { name: "new" } }));
  expect((await cluster.finished("read")).status?.phase).toBe("Succeeded");
});

test("a step that outlasts a drain is not repeated without its server, but its cleanup gets the files", async () => {
  await cluster.create(runtimes, bashRuntime({ saveWorkspaces: true, drain: { timeout: "0s" } }, "brief"));
  const started = `${cluster.directory}/started`;
  const steps = [
    { name: "serve", run: "sleep 600 > /dev/null 2>&1 &" },
    { name: "long", run: `echo once >> log; touch ${started}; sleep 600`, retry: { attempts: 2 } },
    { name: "clean", if: "always()", run: "echo once | cmp - log" },
  ];
  await cluster.create(workflowRuns, workflowRun("outlasting", { build: { "runs-on": "brief", steps } }));
  const gated = [
    { name: "serve", run: "sleep 600 > /dev/null 2>&1 &" },
    { name: "gate", suspend: {} },
    { run: "true" },
  ];
  await cluster.create(workflowRuns, workflowRun("serving", { build: { "runs-on": "brief", steps: gated } }));
  await cluster.until(workflowRuns, "serving", ({ status }) => status?.jobs?.build?.phase === "Suspended");
  await expect.poll(() => existsSync(started), { timeout: 60_000 }).toBe(true);
  for (const { metadata } of await cluster.pods("brief")) await cluster.client.of(pods).delete(metadata);
  expect((await cluster.workflowFinished("outlasting")).status?.jobs?.build?.steps).toMatchObject([
    { phase: "Succeeded" },
    { phase: "Failed", reason: "PodDeleted", message: expect.stringContaining("background processes") },
    { phase: "Succeeded" },
  ]);
  await krt("workflow", "resume", "serving");
  expect((await cluster.workflowFinished("serving")).status?.jobs?.build).toMatchObject({
    reason: "WorkspaceLost",
    message: expect.stringContaining("background process"),
  });
});

test.each([
  [{ [annotations.saveTmp]: "true" }, true],
  [{}, false],
])(
  "a workspace with the annotations %j saves its TMPDIR: %s, and never the files next to it",
  async (marks, isSaved) => {
    const name = `tmp-${isSaved}`;
    await cluster.create(persistentWorkspaces, {
      metadata: { name, namespace, annotations: marks },
      spec: { runtime: "bash" },
    });
    const runIn = async (workspace: string, script: string) => {
      await cluster.create(
        runs,
        bashRun(workspace, script, { workspace: { name: workspace }, mode: { task: { shared: {} } } }),
      );
      return (await cluster.finished(workspace)).status;
    };

    expect(await runIn(name, 'touch "$TMPDIR/token" "$TMPDIR/../service"')).toMatchObject({ phase: "Succeeded" });
    await cluster.client.of(persistentWorkspaces).patch({ name, namespace }, { spec: { save: true } });
    await cluster.until(persistentWorkspaces, name, ({ status }) => status?.save?.archive !== undefined);
    expect(await krt("workspace", "restore", name, `${name}-copy`)).toMatchObject({ code: 0 });

    const status = await runIn(
      `${name}-copy`,
      'echo "files=$(find "$TMPDIR/.." ~/.. -name token -o -name service | wc -l)" >> "$KRUNTIME_OUTPUTS"',
    );
    expect(status?.outputs).toEqual({ files: isSaved ? "1" : "0" });
  },
);
