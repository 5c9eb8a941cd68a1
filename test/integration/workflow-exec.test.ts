/** `krt workflow exec` imitates the failed step, as a task or in a session. */
import { PassThrough } from "node:stream";
import { afterAll, beforeAll, expect, test } from "vitest";
import type { JobSpec } from "#api/kinds/job.ts";
import { actions, persistentWorkspaces, runs, runtimes, workflowRuns } from "#api/resources.ts";
import { fakeFiles } from "#cli/testing/fake-environment.ts";
import { persistentVolumeClaims, secrets } from "#kube/builtin.ts";
import { strictestConfinement } from "#runtime/testing/landlock.ts";
import { connect } from "#sdk/index.ts";
import { bashRuntime, claim, namespace, TestCluster, workflowRun } from "./support/cluster.ts";
import { krtInProcess } from "./support/krt-in-process.ts";

const named = (name: string) => ({ metadata: { name, namespace } });

let cluster: TestCluster;
beforeAll(async () => {
  cluster = await TestCluster.start();
  await cluster.create(secrets, { ...named("db"), stringData: { password: "correct-horse" } });
  await cluster.create(secrets, { ...named("workflow-secrets"), stringData: { TOKEN: "battery-staple" } });
  await cluster.create(persistentVolumeClaims, claim);
  await cluster.create(
    runtimes,
    bashRuntime({ secrets: ["db", "workflow-secrets"], confinement: strictestConfinement }),
  );
  await cluster.ready("bash", 1);
});
afterAll(() => cluster?.stop());

const krt = (...args: string[]) => krtInProcess(cluster.cluster.kubeconfig, args);
const exec = (name: string, script: string, ...flags: string[]) =>
  krt("workflow", "exec", name, ...flags, "--", "sh", "-c", script);

/** Starts a shell that reads its commands from a pipe. */
function pipedShell(name: string, ...flags: string[]) {
  const bytes = new PassThrough();
  const input = { isTerminal: false, open: () => ({ bytes, close: () => void bytes.destroy() }) };
  return {
    input: bytes,
    ended: krtInProcess(cluster.cluster.kubeconfig, ["workflow", "exec", name, "-i", ...flags], { input }),
  };
}

function runPiped(name: string, script: string) {
  const { input, ended } = pipedShell(name);
  input.end(script);
  return ended;
}

async function finishedJob(name: string, job: Omit<JobSpec, "runs-on">) {
  await cluster.create(workflowRuns, workflowRun(name, { a: { "runs-on": "bash", ...job } }));
  return (await cluster.workflowFinished(name)).status?.jobs?.a;
}

const password = (key = "password") => ({ valueFrom: { secretKeyRef: { name: "db", key } } });

test("a task and a session get the failed step's variables and directory, and only the task is masked", async () => {
  const job = await finishedJob("load", {
    env: { JOB: "job", PASSWORD: password() },
    steps: [
      { run: 'mkdir src; printf "EXPORTED=yes\\nSTEP=exported\\n" >> "$KRUNTIME_ENV"' },
      { "continue-on-error": true, env: { STEP: "tolerated" }, run: "false" },
      { name: "load", env: { STEP: "own" }, "working-directory": "src", run: "false" },
      { if: "always()", env: { STEP: "cleanup" }, run: "true" },
    ],
  });
  const script = 'touch "$TMPDIR/x" && echo $JOB $EXPORTED $STEP $PASSWORD ${PWD##*/}';

  expect(await exec("load", script)).toEqual({ code: 0, out: "job yes own *** src\n", err: "" });
  expect(await exec("load", "ls", "--directory", ".")).toEqual({ code: 0, out: "src\n", err: "" });
  expect(await runPiped("load", `${script}; exit 7`)).toEqual({
    code: 7,
    out: "job yes own correct-horse src\n",
    err: expect.stringMatching(/step "load" of job "a".*not masked/s),
  });
  expect(JSON.stringify(await cluster.client.of(runs).list({ namespace }))).not.toContain("correct-horse");
  expect((await krt("workflow", "describe", "load")).out).toMatch(/a +krt-local +exec-\w+ +\(interactive session\)/);

  await cluster.client.of(runs).delete({ name: job?.steps?.[2]?.runName ?? "", namespace });
  expect(await exec("load", "echo $STEP")).toMatchObject({
    out: "tolerated\n",
    err: expect.stringContaining('the Run of step "load" was deleted'),
  });
});

test("the failed step can be in an Action of a matrix instance", async () => {
  const steps = [{ name: "inner", env: { INNER: "inner" }, run: 'test "$SHARD" = 1' }, { run: "true" }];
  await cluster.create(actions, { ...named("check"), spec: { steps } });
  await finishedJob("shards", {
    strategy: { "fail-fast": false, matrix: { shard: [1, 2] } },
    steps: [{ uses: "check", env: { SHARD: "${{ matrix.shard }}" } }],
  });

  expect(await exec("shards", "echo $SHARD $INNER; false")).toEqual({
    code: 1,
    out: "2 inner\n",
    err: expect.not.stringContaining("--directory"),
  });
  expect((await exec("shards", "echo $SHARD $INNER", "--job", "a.0")).out).toBe("1\n");
});

test.each([
  ["directory", { "working-directory": "missing" }, "could not start"],
  ["secret", { env: { MISSING: password("missing") } }, "could not get its credentials"],
])("a missing %s, which made the step fail, does not prevent the command", async (name, step, warning) => {
  await finishedJob(name, { env: { JOB: "job" }, steps: [{ ...step, run: "true" }] });

  expect(await exec(name, "echo $JOB")).toEqual({ code: 0, out: "job\n", err: expect.stringContaining(warning) });
});

test("the step runner evaluates the variables and the directory of a GitHub step", async () => {
  const files = fakeFiles({
    "/src/ci.yml": `on: push
env: {TOP: top}
jobs:
  test:
    runs-on: bash
    steps:
      - id: first
        run: mkdir src; echo EXPORTED=yes >> $GITHUB_ENV; echo "word=it's" >> $GITHUB_OUTPUT
      - run: "false"
        working-directory: src
        env: {OWN: "\${{ steps.first.outputs.word }}", TOKEN: "\${{ secrets.TOKEN }}"}`,
  });
  await krtInProcess(cluster.cluster.kubeconfig, ["workflow", "run", "-f", "/src/ci.yml", "--name", "github"], {
    files,
  });
  await cluster.workflowFinished("github");
  const script = 'touch "$TMPDIR/x" && echo $TOP $EXPORTED $OWN $TOKEN $GITHUB_JOB ${PWD#$GITHUB_WORKSPACE}';

  expect(await exec("github", script)).toEqual({ code: 0, out: "top yes it's *** test /src\n", err: "" });
  expect((await runPiped("github", script)).out).toBe("top yes it's battery-staple test /src\n");
  expect((await exec("github", "ls", "--directory", ".")).out).toBe("src\n");
  expect((await krt("workflow", "describe", "github")).out).toContain("sh -c ls");
});

test("a command starts in the repository of a GitHub job, and --directory reaches the top of the workspace", async () => {
  const files = fakeFiles({
    "/src/top.yml": 'on: push\njobs: {test: {runs-on: bash, steps: [{run: "touch made; false"}]}}',
  });
  await krtInProcess(cluster.cluster.kubeconfig, ["workflow", "run", "-f", "/src/top.yml", "--name", "top"], { files });
  await cluster.workflowFinished("top");

  expect(await exec("top", "ls made")).toEqual({ code: 0, out: "made\n", err: "" });
  expect(await exec("top", "ls src/src/made", "--directory", "../..")).toMatchObject({ code: 0, err: "" });
});

test("a shell needs a terminal, and is closed when it is idle or times out", async () => {
  await finishedJob("idle", { steps: [{ run: "false" }] });
  expect(await krt("workflow", "exec", "idle")).toMatchObject({ code: 2, err: expect.stringContaining("a terminal") });

  const { code, err } = await pipedShell("idle", "--idle-timeout", "1s").ended;
  expect({ code, err }).toEqual({ code: 3, err: expect.stringContaining("no input or output for 1s") });
  expect((await krt("session", "list")).out).not.toContain("exec-");
  expect(await pipedShell("idle", "--timeout", "2s").ended).toMatchObject({ code: 124 });
});

test("a Retry from the failed step is rejected until the shell has exited, and then finds its changes", async () => {
  await finishedJob("fix", { steps: [{ run: "test -e fixed" }] });
  const { input, ended } = pipedShell("fix");
  await expect.poll(async () => (await krt("session", "list")).out).toMatch(/exec-\w+ +Ready/);
  const retry = (...flags: string[]) => krt("workflow", "retry", "fix", "--from-failed-step", ...flags);

  for (const flags of [["--dry-run"], []]) expect((await retry(...flags)).err).toMatch(/session exec-\w+ is open/);
  input.end("touch fixed");
  await ended;
  expect(await retry("--follow")).toMatchObject({ code: 0 });
});

test("a session in a workspace keeps its settings after an agent restart, and cannot be paused or saved", async () => {
  await cluster.create(persistentWorkspaces, {
    ...named("files"),
    spec: { runtime: "bash", ttlSecondsAfterUnused: 600 },
  });
  const spec = { workspace: { name: "files" }, mode: { session: { shared: {}, workingDir: "/" } } };
  await using client = await connect({ kubeconfig: cluster.cluster.kubeconfig });
  await using session = await client.openSession({ runtime: "bash", spec });
  await session.exec('sleep 600 > /dev/null 2>&1 & echo $! > "$KRUNTIME_WORKSPACE/pid"');

  // The working directory of commands must not widen what the agent reads for a client.
  expect((await Array.fromAsync(session.listFiles("."))).map(({ name }) => name)).toEqual(["pid"]);
  expect((await krt("session", "pause", session.name)).err).toContain("cannot be paused");
  await expect(session.snapshot()).rejects.toThrow("cannot take snapshots");

  const [pod] = await cluster.pods("bash");
  cluster.cluster.node.crash({ name: pod?.metadata.name ?? "", namespace }, "runtimed");
  expect((await session.exec('kill -0 $(cat "$KRUNTIME_WORKSPACE/pid") && pwd')).stdout).toBe("/\n");
});

test("the error for an adopted job names the run that has its files", async () => {
  const job = (run: string): JobSpec => ({ "runs-on": "bash", steps: [{ run }] });
  const jobs = { a: job("true"), b: { ...job("false"), needs: "a" } };
  await cluster.create(workflowRuns, workflowRun("first", jobs));
  await cluster.workflowFinished("first");
  await cluster.create(workflowRuns, { ...named("second"), spec: { jobs, reuse: { name: "first" } } });
  await cluster.workflowFinished("second");

  const { err } = await exec("second", "true", "--job", "a");
  expect(err).toContain('cannot run a command in job "a", because it ran in WorkflowRun first');
});
