/** A user inspects a failed job, fixes it, and continues it from the failed step. */

import { mkdtemp, readdir, readFile, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { labels } from "#api/labels.ts";
import { runs, runtimes, workflowRuns, workflows } from "#api/resources.ts";
import { recordedExecs } from "#api/workflows/exec-records.ts";
import { hasEnded } from "#api/workflows/phases.ts";
import { persistentVolumeClaims } from "#kube/builtin.ts";
import { readLargeDataRecipe } from "#test/support/large-data-recipe.ts";
import { bashRuntime, claim, namespace, TestCluster, workflowRun } from "./support/cluster.ts";
import { krtInProcess } from "./support/krt-in-process.ts";

let cluster: TestCluster;
beforeAll(async () => {
  cluster = await TestCluster.start();
  await cluster.create(persistentVolumeClaims, claim);
  await cluster.create(runtimes, bashRuntime());
  await cluster.ready("bash", 1);
});
afterAll(() => cluster?.stop());

const krt = (...args: string[]) => krtInProcess(cluster.cluster.kubeconfig, args);
const ended = async (name: string, attempt: number) =>
  (await cluster.until(workflowRuns, name, ({ status }) => hasEnded(status?.phase) && status?.attempt === attempt))
    .status;

test("a job continues with its files, variables and artifacts, and repeats no finished step", async () => {
  const plan = { "runs-on": "bash", steps: [{ name: "plan", run: 'echo ok > "$KRUNTIME_ARTIFACTS_DIR/plan"' }] };
  const steps = [
    {
      name: "reboot",
      run: 'echo rebooted | tee -a log "$KRUNTIME_ARTIFACTS_DIR/log"; echo HOST=db1 >> "$KRUNTIME_ENV"',
    },
    { name: "check", artifacts: [{ from: "jobs.plan.artifacts.plan", path: "plan" }], run: "test -e fixed" },
    { name: "report", run: 'echo "$HOST" $(cat plan) >> log' },
  ];
  await cluster.create(workflowRuns, workflowRun("patch", { plan, host: { "runs-on": "bash", needs: "plan", steps } }));
  expect(await ended("patch", 1)).toMatchObject({ phase: "Failed" });

  const exec = (...args: string[]) => krt("workflow", "exec", "patch", ...args);
  expect(await exec("--", "sh", "-c", 'cat log; echo "$HOST"; touch fixed; exit 7')).toMatchObject({
    code: 7,
    out: "rebooted\ndb1\n",
  });
  for (const flags of [["--dry-run"], []])
    expect((await krt("workflow", "retry", "patch", "--from-failed-step", ...flags)).out).toContain(
      "continues from host/check",
    );
  expect(await ended("patch", 2)).toMatchObject({ phase: "Succeeded", jobs: { host: { artifacts: { log: {} } } } });

  const execs = await cluster.client.of(runs).list({ namespace, labelSelector: labels.exec });
  expect(execs.items).toHaveLength(1);
  for (const { metadata } of execs.items) await cluster.client.of(runs).delete(metadata);
  await cluster.until(workflowRuns, "patch", (run) => recordedExecs(run).length === 1);
  expect((await krt("workflow", "describe", "patch")).out).toMatch(/host +krt-local +exec-\w+ +sh -c cat log/);
  expect((await exec("--", "true")).err).toMatch(/has no failed job.*Use --job/s);
  expect((await exec("--job", "host", "--", "cat", "log")).out).toBe("rebooted\ndb1 ok\n");

  const reboots = async (...flags: string[]) =>
    (await krt("logs", "workflowrun/patch", ...flags)).out.match(/.*rebooted/g) ?? [];
  expect(await reboots()).toEqual(["host (attempt 1)/reboot | rebooted"]);
  expect(await reboots("--attempt", "1")).toHaveLength(1);
  expect(await reboots("--attempt", "2")).toEqual([]);
});

test("logs finds a run by its name, ends with a followed job, and shows the failed steps of any attempt", async () => {
  const steps = [
    { name: "build", run: "echo built" },
    { name: "unit", run: "echo broken; exit 1" },
  ];
  const jobs = {
    test: { "runs-on": "bash", retry: { attempts: 2, maxBackoff: "10ms" }, steps },
    gate: { "runs-on": "bash", needs: "test", if: "always()", steps: [{ name: "approve", suspend: {} }] },
  };
  await cluster.create(workflowRuns, workflowRun("twice", jobs));

  // The run cannot end, because its gate waits.
  const followed = await krt("logs", "twice", "--follow", "--job", "test");
  expect(followed.code).toBe(0);
  expect(followed.out.match(/unit \| broken/g)).toHaveLength(2);

  expect((await krt("logs", "twice")).out).toContain("test (attempt 2)/build | built\n");
  expect((await krt("logs", "twice", "--failed")).out).toBe("test (attempt 2)/unit | broken\n");
  expect((await krt("logs", "twice", "--failed", "--attempt", "1")).out).toBe("test (attempt 1)/unit | broken\n");
  expect(await krt("logs", "twice", "--failed", "--attempt", "3")).toMatchObject({
    code: 0,
    err: "krt: attempt 3 of WorkflowRun twice does not exist; the latest attempt is 2\n",
  });
  expect((await krt("logs", "twice", "--failed", "--job", "gate")).err).toBe("krt: no failed step has a log\n");
  await cluster.client.of(workflowRuns).delete({ name: "twice", namespace });
});

test("the log of a kept step belongs to its own attempt, also while the next attempt is followed", async () => {
  const steps = [
    { name: "probe", "continue-on-error": true, run: "echo unreachable; exit 1" },
    { name: "check", run: "test -e again || { touch again; exit 1; }; echo checked" },
    { name: "approve", suspend: {} },
  ];
  await cluster.create(workflowRuns, workflowRun("probe", { host: { "runs-on": "bash", steps } }));
  await ended("probe", 1);
  await krt("workflow", "retry", "probe", "--from-failed-step");
  await cluster.until(workflowRuns, "probe", ({ status }) => status?.jobs?.host?.phase === "Suspended");

  const followed = krt("logs", "workflowrun/probe", "--attempt", "2", "--follow");
  expect((await krt("logs", "workflowrun/probe", "--failed")).out).toBe("host (attempt 1)/probe | unreachable\n");
  await krt("workflow", "resume", "probe");
  expect((await followed).out).toBe("host (attempt 2)/check | checked\n");
});

test("the files of a failed step's last attempt can be downloaded, but are not artifacts of its job", async () => {
  const write = 'cd "$KRUNTIME_ARTIFACTS_DIR"; echo "$KRUNTIME_ATTEMPT" | tee junit.xml > log; exit 3';
  const steps = [
    { name: "build", run: 'echo built > "$KRUNTIME_ARTIFACTS_DIR/log"' },
    { name: "unit", retry: { attempts: 2, maxBackoff: "10ms" }, run: write },
    { name: "nothing-left", if: "failure()", run: "test ! -e ~/unstored-artifacts" },
  ];
  await cluster.create(workflowRuns, workflowRun("junit", { test: { "runs-on": "bash", steps } }));
  const job = (await ended("junit", 1))?.jobs?.test;
  expect(job?.steps).toMatchObject([{}, { reason: "ExitNonZero", exitCode: 3 }, { phase: "Succeeded" }]);
  expect(Object.keys(job?.artifacts ?? {})).toEqual(["log"]);

  expect((await krt("workflow", "get", "junit")).out).toContain("Files of failed steps: test/unit/junit.xml");
  expect((await krt("artifact", "list", "junit", "-o", "name")).out).toBe(
    "test/log\ntest/unit/junit.xml\ntest/unit/log\n",
  );
  const directory = await mkdtemp(`${tmpdir()}/krt-report-`);
  onTestFinished(() => rm(directory, { recursive: true }));
  for (const [name, content] of Object.entries({ "junit.xml": "2\n", log: "built\n", "test/unit/log": "2\n" })) {
    await krt("artifact", "download", "junit", name, "--to", `${directory}/file`, "--overwrite");
    expect(await readFile(`${directory}/file`, "utf8")).toBe(content);
  }
});

test("the files of a step that fail-fast has cancelled are listed, but are not artifacts of its job", async () => {
  const directory = await mkdtemp(`${tmpdir()}/krt-stopped-`);
  onTestFinished(() => rm(directory, { recursive: true }));
  const run = `
    if [ \${{ matrix.suite }} = slow ]; then touch "$KRUNTIME_ARTIFACTS_DIR/junit.xml" ${directory}/started; sleep 600; fi
    until [ -e ${directory}/started ]; do sleep 0.1; done
    exit 1`;
  const strategy = { "fail-fast": true, matrix: { suite: ["slow", "broken"] } };
  const steps = [{ name: "unit", run }];
  await cluster.create(workflowRuns, workflowRun("stopped", { test: { "runs-on": "bash", strategy, steps } }));
  const jobs = Object.values((await ended("stopped", 1))?.jobs ?? {});
  expect(jobs.map(({ phase }) => phase)).toContain("Cancelled");
  expect(jobs.flatMap(({ artifacts = {} }) => Object.keys(artifacts))).toEqual([]);
  expect((await krt("artifact", "list", "stopped", "-o", "name")).out).toMatch(/^test.*\/unit\/junit.xml\n$/);
});

test("a later step and exec can reach rejected artifacts, and the valid artifacts are stored", async () => {
  const write =
    'cd "$KRUNTIME_ARTIFACTS_DIR"; touch plot; mkdir model; echo 42 > model/v1; ln -s /etc/passwd model/users';
  const steps = [
    { name: "train", run: write },
    { name: "rescue", if: "failure()", run: 'cp -rL ~/unstored-artifacts/* "$KRUNTIME_ARTIFACTS_DIR"' },
  ];
  await cluster.create(workflowRuns, workflowRun("rejected", { a: { "runs-on": "bash", steps } }));
  expect((await ended("rejected", 1))?.jobs?.a?.steps?.[0]).toMatchObject({
    reason: "ArtifactInvalid",
    message: expect.stringContaining("are in ~/unstored-artifacts"),
  });
  expect((await krt("artifact", "list", "rejected", "-o", "name")).out).toBe("a/model\na/train/plot\n");
  const read = await krt("workflow", "exec", "rejected", "--", "sh", "-c", "cat ~/unstored-artifacts/model/v1");
  expect(read.out).toBe("42\n");
});

test("a link inside an artifact arrives as a copy, and the log names it", async () => {
  const build = { run: 'cd "$KRUNTIME_ARTIFACTS_DIR"; mkdir model; echo 42 > model/v1; ln -s v1 model/latest' };
  const artifacts = [{ from: "jobs.a.artifacts.model", path: "model" }];
  const check = { artifacts, run: "test ! -L model/latest; grep 42 model/latest" };
  const jobs = { a: { "runs-on": "bash", steps: [build] }, b: { "runs-on": "bash", needs: ["a"], steps: [check] } };
  await cluster.create(workflowRuns, workflowRun("linked", jobs));
  expect((await ended("linked", 1))?.phase).toBe("Succeeded");
  const { out, err } = await krt("workflow", "logs", "linked");
  expect(out + err).toContain('artifact "model": the symbolic link "latest" is stored as a copy of "v1"');
});

test("a step is retried only for the exit codes that it lists", async () => {
  const retry = { attempts: 5, maxBackoff: "10ms", exitCodes: [1, 2] };
  const steps = [{ name: "fetch", retry, run: 'exit "$KRUNTIME_ATTEMPT"' }];
  await cluster.create(workflowRuns, workflowRun("codes", { a: { "runs-on": "bash", steps } }));
  expect((await ended("codes", 1))?.jobs?.a?.steps).toMatchObject([{ attempt: 3, exitCode: 3 }]);
});

test("--job with --from-failed-step keeps the successful instances of a matrix", async () => {
  const steps = [
    { name: "reboot", run: "echo rebooted ${{ matrix.host }}" },
    { name: "check", run: "test ${{ matrix.host }}-${{ run.attempt }} != b-1" },
  ];
  const strategy = { "fail-fast": false, matrix: { host: ["a", "b"] } };
  await cluster.create(workflowRuns, workflowRun("fleet", { patch: { "runs-on": "bash", strategy, steps } }));
  await ended("fleet", 1);
  await krt("workflow", "retry", "fleet", "--job", "patch", "--from-failed-step");
  expect(await ended("fleet", 2)).toMatchObject({ phase: "Succeeded" });
  const { out } = await krt("logs", "workflowrun/fleet");
  expect(out.match(/rebooted \w/g)?.sort()).toEqual(["rebooted a", "rebooted b"]);
});

test("exec offers only the jobs in which it can run, and names the child run of a call", async () => {
  const gated = { "runs-on": "bash", steps: [{ name: "gate", suspend: {} }] };
  const failing = { "runs-on": "bash", steps: [{ run: "false" }] };
  await cluster.create(workflows, { metadata: { name: "inner", namespace }, spec: { jobs: { failing } } });
  await cluster.create(workflowRuns, workflowRun("outer", { gated, call: { uses: "inner" } }));
  await cluster.create(workflowRuns, workflowRun("waiting", { gated }));
  const { status } = await cluster.until(workflowRuns, "outer", (run) => run.status?.jobs?.call?.phase === "Failed");
  await cluster.until(workflowRuns, "waiting", (run) => run.status?.jobs?.gated?.phase === "Suspended");
  expect((await krt("workflow", "exec", "outer", "--job", "call/failing", "--", "true")).err).toContain(
    `child run, ${status?.jobs?.call?.workflowRunName}`,
  );
  expect((await krt("workflow", "exec", "waiting", "--", "true")).err).toContain("No job has finished yet");
});

test("--ignore-cleanup continues after a step that only collected a report", async () => {
  const steps = [
    { name: "reboot", run: "mkdir once" },
    { name: "check", run: "test -e report" },
    { name: "collect", if: "failure()", run: "touch report" },
  ];
  await cluster.create(workflowRuns, workflowRun("report", { host: { "runs-on": "bash", steps } }));
  await ended("report", 1);
  const retry = (...flags: string[]) => krt("workflow", "retry", "report", ...flags);
  expect((await retry("--from-failed-step")).err).toContain("--ignore-cleanup");
  await retry("--from-failed-step", "--ignore-cleanup");
  expect(await ended("report", 2)).toMatchObject({ phase: "Succeeded" });
});

test("the manual's recipe for a shared claim keeps its folder for a Retry, and removes it after a success", async () => {
  const volume = await mkdtemp(`${tmpdir()}/krt-shared-`);
  onTestFinished(() => rm(volume, { recursive: true }));
  const { run } = await readLargeDataRecipe();
  const jobs = JSON.parse(JSON.stringify(run.spec.jobs).replaceAll("/data/", `${volume}/`));
  jobs.count.steps.push({ run: "test ${{ run.attempt }} = 2" });
  await cluster.create(workflowRuns, workflowRun("shared", jobs));
  await ended("shared", 1);
  expect(await readdir(volume)).toHaveLength(1);
  await krt("workflow", "retry", "shared");
  expect((await ended("shared", 2))?.jobs?.count?.steps?.[0]?.outputs).toEqual({ rows: "1000" });
  expect(await readdir(volume)).toEqual([]);
});
