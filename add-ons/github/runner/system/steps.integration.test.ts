import { execFileSync } from "node:child_process";
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { describe, expect, test } from "vitest";
import type { GithubStep } from "#workflows/step-runner/protocol.ts";
import { artifactId } from "../../artifact-names.ts";
import { type TestJob, type TestRun, testJob, writeFiles } from "../testing/job.ts";

const composite = (steps: readonly GithubStep[], rest: object = {}) =>
  JSON.stringify({
    ...rest,
    runs: { using: "composite", steps: steps.map((step) => (step.run ? { shell: "bash", ...step } : step)) },
  });

/** An action whose scripts print their stage, their input and their state. */
function javascript(directory: string, runs: object = {}): Record<string, string> {
  const script = (stage: string) =>
    `console.log("${stage}", process.env["INPUT_MY-NAME"], process.env.STATE_last ?? "-");
    require("fs").appendFileSync(process.env.GITHUB_STATE, "last=${stage}\\n");`;
  const definition = {
    inputs: { "my-name": { default: "${{ runner.os }}" } },
    runs: { using: "node20", main: "main.js", post: "post.js", ...runs },
  };
  const scripts = ["pre", "main", "post"].map((stage) => [`${directory}/${stage}.js`, script(stage)]);
  return { [`${directory}/action.yml`]: JSON.stringify(definition), ...Object.fromEntries(scripts) };
}

/** Returns the log without the titles of inner steps. */
const printed = ({ log }: TestRun): string[] =>
  log.split("\n").filter((line) => line !== "" && !line.startsWith("Run "));

/** Creates a job, and a server that has the repository acme/tools with the tag v1. */
function jobWithServer(files: Record<string, string>): TestJob {
  const github = { server_url: "" };
  const job = testJob({ contexts: { github } });
  github.server_url = `file://${job.root}`;
  writeFiles(`${job.root}/acme/tools`, files);
  const commands =
    "git init -q && git add . && git -c user.name=a -c user.email=a@example.com commit -qm a && git tag v1";
  execFileSync("sh", ["-c", commands], { cwd: `${job.root}/acme/tools` });
  return job;
}

describe("composite actions", () => {
  test("inputs, step IDs and env are local to the action, and its outputs reach the job", async () => {
    const inner = composite(
      [{ id: "a", run: 'echo "out=${{ inputs.x }}/${{ inputs.y }}/$E" >> $GITHUB_OUTPUT; echo G=1 >> $GITHUB_ENV' }],
      {
        inputs: { x: {} },
        outputs: { out: { value: "${{ steps.a.outputs.out }}" } },
      },
    );
    const outer = composite([{ id: "a", uses: "./inner", with: { X: "${{ inputs.y }}!" } }], {
      inputs: { y: { default: "default" } },
      outputs: { result: { value: "${{ steps.a.outputs.out }}" } },
    });
    const job = testJob({ files: { "inner/action.yml": inner, "outer/action.yaml": outer } });
    expect((await job.step({ id: "use", uses: "./outer", env: { E: "env" } })).outputs).toEqual({
      result: "default!//env",
    });
    expect((await job.step({ run: 'echo "$G,$E,${{ steps.a.outcome }},${{ steps.use.outputs.result }}"' })).log).toBe(
      "1,,,default!//env\n",
    );
  });

  test("status functions refer to the action's own steps", async () => {
    const steps = [
      { run: "echo first" },
      { run: "exit 1", "continue-on-error": true },
      { run: "echo second; exit 4" },
      { run: "echo skipped" },
      { run: "echo failed", if: "failure()" },
    ];
    const job = testJob({ files: { "a/action.yml": composite(steps) } });
    const run = await job.step({ uses: "./a", if: "always()" }, { jobStatus: "failure" });
    expect([run.code, printed(run)]).toEqual([4, ["first", "second", "failed"]]);
  });

  test("an artifact of a failed action is handed to the agent in the job's next successful Run", async () => {
    const upload = { if: "failure()", uses: "actions/upload-artifact@v4", with: { name: "logs", path: "a" } };
    const job = testJob({ files: { "a/action.yml": composite([{ run: "exit 1" }, upload]) } });
    await job.step({ uses: "./a" });
    await job.step({ if: "false", run: "true" });
    expect(readdirSync(job.artifacts)).toEqual([]);
    expect((await job.complete()).result.newArtifacts).toEqual([artifactId("logs")]);
    expect(readdirSync(`${job.artifacts}/logs`)).toEqual(["action.yml"]);
  });

  test("an upload with overwrite is not reported as a new artifact", async () => {
    const job = testJob({ files: { file: "" } });
    const { code, result } = await job.step({
      uses: "actions/upload-artifact@v4",
      with: { path: "file", overwrite: true },
    });
    expect([code, readdirSync(job.artifacts), result.newArtifacts]).toEqual([0, ["artifact"], undefined]);
  });

  test("timeout-minutes limits the whole action", async () => {
    const job = testJob({
      files: { "a/action.yml": composite([{ run: "sleep 60" }, { run: "echo late", if: "always()" }]) },
    });
    const run = await job.step({ uses: "./a", "timeout-minutes": 0.005 });
    expect(printed(run)).toEqual(["::error::the step exceeded its timeout-minutes"]);
  });

  test("an action that uses itself fails at once", async () => {
    const again = { uses: "./a", if: "always()" };
    const run = await testJob({ files: { "a/action.yml": composite([again, again, again]) } }).step({ uses: "./a" });
    expect(printed(run)).toEqual([expect.stringContaining("nested more than 10 levels")]);
  });

  test("exponential expansion stops at the limit on steps", async () => {
    const level = (index: number) => composite(Array(200).fill({ uses: `./${index + 1}` }));
    const files = Object.fromEntries(Array.from({ length: 9 }, (_, index) => [`${index}/action.yml`, level(index)]));
    expect((await testJob({ files }).step({ uses: "./0" })).result.error).toContain("more than 1000 steps");
  });
});

describe("JavaScript actions", () => {
  test("post scripts run once, in reverse order, with the inputs and the state of their steps", async () => {
    const both = composite([
      { uses: "./js", with: { "my-name": "${{ inputs.name }}" } },
      { uses: "./js", if: "false" },
      { uses: "./js" },
    ]);
    const job = testJob({ files: { ...javascript("js"), "both/action.yml": both } });
    const step = { id: "a", uses: "./both", with: { name: "inner" } };
    await job.step({ uses: "./js", with: { "MY-NAME": "outer" } });
    await job.step(step);
    expect(printed(await job.task({ phase: "post", key: "a", step }))).toEqual(["post Linux main", "post inner main"]);
    expect(printed(await job.complete())).toEqual(["post outer main"]);
    expect((await job.task({ phase: "post", key: "a", step })).result).toEqual({ skipped: true });
  });

  test("post-if sees the job's status, and an undeclared variable is empty", async () => {
    const job = testJob({ files: javascript("js", { "post-if": "success() || env.TIDY == 'yes'" }) });
    const step = { id: "a", uses: "./js" };
    await job.step(step);
    expect((await job.task({ phase: "post", key: "a", step }, { jobStatus: "failure" })).result).toEqual({
      skipped: true,
    });
  });

  test("post-if sees the inputs of the action", async () => {
    const job = testJob({ files: javascript("js", { "post-if": "${{ inputs.my-name == 'yes' }}" }) });
    for (const name of ["yes", "no"]) await job.step({ uses: "./js", with: { "my-name": name } });
    expect(printed(await job.complete())).toEqual(["post yes main"]);
  });

  test("a pre script runs once, either in its phase or before the main script", async () => {
    const job = jobWithServer(javascript("js", { pre: "pre.js" }));
    const step = { id: "a", uses: "acme/tools/js@v1" };
    expect(printed(await job.task({ phase: "pre", key: "a", step }))).toEqual(["pre Linux -"]);
    expect(printed(await job.step(step))).toEqual(["main Linux pre"]);
    expect(printed(await job.step({ uses: step.uses }))).toEqual(["pre Linux -", "main Linux pre"]);
  });
});

describe("finding actions", () => {
  test("$/ refers to the repository of the action that contains the step", async () => {
    const job = jobWithServer({
      "action.yml": composite([{ uses: "$/other" }]),
      "other/action.yml": composite([
        { run: "${{ github.action_path }}/tool $GITHUB_ACTION_REPOSITORY ${{ github.action_ref }}" },
      ]),
      "other/tool": '#!/bin/sh\necho "$@"',
    });
    expect(printed(await job.step({ uses: "acme/tools@v1" }))).toEqual(["acme/tools v1"]);
    expect(printed(await job.step({ uses: "$/other" }, { origin: { repository: "acme/tools", ref: "v1" } }))).toEqual([
      "acme/tools v1",
    ]);
    expect((await job.step({ uses: "acme/tools@v2" })).result.error).toContain("cannot download v2 of file://");
  });

  test.each([
    ["docker://alpine", "docker://alpine is a container action"],
    ["./docker", "./docker is a container action"],
    ["./missing", "run actions/checkout before this step"],
    ["./no-shell", "runs.steps[0] has run, so it must also have shell"],
    ["./broken", "is not valid YAML"],
    ["acme/tools/../..@v1", "is not a valid action"],
    ["acme/tools@--upload-pack=x", "is not a valid action"],
  ])("%s fails only when its step is reached", async (uses, message) => {
    const files = {
      "docker/action.yml": "runs: {using: docker, image: Dockerfile}",
      "no-shell/action.yml": "runs: {using: composite, steps: [{run: x}]}",
      "broken/action.yml": "runs: [",
    };
    const job = testJob({ files });
    expect(await job.task({ phase: "pre", key: "a", step: { uses } })).toMatchObject({
      code: 0,
      result: { skipped: true },
    });
    expect((await job.step({ uses, if: "false" })).code).toBe(0);
    expect(await job.step({ uses })).toMatchObject({ code: 1, result: { error: expect.stringContaining(message) } });
  });
});

test("the next Run finishes the cleanup of nested composite actions that were cancelled, and repeats no step", async () => {
  const when = (condition: string): GithubStep => ({ if: condition, run: `echo '${condition}'` });
  const inner = [
    { id: "lock", if: "always()", run: "echo locked; echo id=7 >> $GITHUB_OUTPUT" },
    { id: "work", name: "work", if: "always()", run: "touch started; exec sleep 60" },
    ...["true", "failure()", "!cancelled()", "cancelled()"].map(when),
    { if: "always()", run: "exit 3" },
    { if: "always()", run: "echo unlock ${{ steps.lock.outputs.id }} ${{ steps.work.outcome }} $OUTER" },
  ];
  const files = {
    "inner/action.yml": composite(inner),
    "outer/action.yml": composite([{ uses: "./inner" }, { uses: "./tidy" }, { if: "always()", uses: "./tidy" }]),
    "tidy/action.yml": composite([{ run: "echo tidy" }]),
  };
  const job = testJob({ files });
  const interrupted = { key: "a", step: { uses: "./outer", env: { OUTER: "env" } } };
  const stop = new AbortController();
  const running = job.task({ phase: "main", ...interrupted }, {}, stop.signal);
  await expect.poll(() => existsSync(`${job.workspace}/started`), { timeout: 10_000 }).toBe(true);
  stop.abort();
  await running;
  const next = () => job.step(when("always()"), { interrupted, jobStatus: "cancelled" });
  const run = await next();
  expect(printed(run).filter((line) => !line.startsWith("::"))).toEqual([
    "cancelled()",
    "unlock 7 cancelled env",
    "tidy",
    "always()",
  ]);
  const warnings = [expect.stringContaining('"work" was cancelled'), expect.stringMatching(/"exit 3" .* failed/)];
  expect(run).toMatchObject({ code: 0, result: { warnings } });
  expect(printed(await next())).toEqual(["always()"]);
});

test("a cancellation that is reported after the exit that it caused does not start the cleanup steps early", async () => {
  const steps = [
    { run: "echo $$ > pid.new; mv pid.new pid; exec sleep 60" },
    { if: "failure()", run: "echo failed" },
    { if: "always()", run: "echo unlock" },
  ];
  const job = testJob({ files: { "locked/action.yml": composite(steps) } });
  const interrupted = { key: "a", step: { uses: "./locked" } };
  const stop = new AbortController();
  process.once("SIGUSR2", () => stop.abort());
  const running = job.task({ phase: "main", ...interrupted }, {}, stop.signal);
  await expect.poll(() => existsSync(`${job.workspace}/pid`), { timeout: 10_000 }).toBe(true);
  const pid = Number(readFileSync(`${job.workspace}/pid`, "utf8"));
  // While the event loop is blocked, the program's exit is queued before the signal for the runner.
  process.kill(pid, "SIGTERM");
  while (!readFileSync(`/proc/${pid}/stat`, "utf8").includes(") Z "));
  process.kill(process.pid, "SIGUSR2");
  expect((await running).log).not.toContain("Run echo failed");
  const next = await job.task({ phase: "complete", outputs: {} }, { interrupted, jobStatus: "cancelled" });
  expect(printed(next)).toEqual(["unlock"]);
});
