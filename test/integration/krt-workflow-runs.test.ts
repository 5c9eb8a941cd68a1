import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import type { WorkflowSpec } from "#api/kinds/workflow.ts";
import { actions, persistentWorkspaces, runtimes, workflowRuns, workflows } from "#api/resources.ts";
import { persistentVolumeClaims } from "#kube/builtin.ts";
import { systemCopies } from "#sdk/sessions/copy-files.ts";
import { bashRuntime, claim, namespace, TestCluster, workflowRun } from "./support/cluster.ts";
import { krtInProcess } from "./support/krt-in-process.ts";

let cluster: TestCluster;
beforeAll(async () => {
  cluster = await TestCluster.start();
  await cluster.create(persistentVolumeClaims, claim);
  // The name differs from the default of --runtime.
  await cluster.create(runtimes, { ...bashRuntime(), metadata: { name: "tools", namespace } });
  await cluster.ready("tools", 1);
});
afterAll(() => cluster.stop());

const krt = (line: string, ...more: string[]) =>
  krtInProcess(cluster.cluster.kubeconfig, [...line.split(" "), ...more], { copies: systemCopies });
const job = (run: string) => ({ "runs-on": "tools", steps: [{ name: "work", run }] });
const deploy = (name: string, spec: WorkflowSpec) => cluster.create(workflows, { metadata: { name, namespace }, spec });

test("WORKFLOW@latest names the latest run, and retry --follow shows only the new attempt", async () => {
  const check = { ...job('echo "checking ${{ inputs.ok }}"; test "${{ inputs.ok }}" = true'), needs: ["build"] };
  await deploy("ci", { inputs: { ok: { type: "boolean" } }, jobs: { build: job("echo building"), check } });
  expect(await krt("workflow get ci@latest")).toMatchObject({ code: 5, err: expect.stringContaining('"ci"') });
  await krt("workflow run ci --name z-first --follow");
  await krt("workflow run ci --name a-second --follow");
  await cluster.create(workflowRuns, workflowRun("other", { a: job("true") }));

  expect((await krt("get @latest -o name")).out).toMatch(/\/other\n$/);
  for (const line of [
    ...["get", "describe", "logs", "wait", "explain", "artifact list", "get workflow"],
    ...["get", "watch", "usage", "retry --dry-run", "stop"].map((verb) => `workflow ${verb}`),
  ]) {
    const { code, err } = await krt(line, "ci@latest");
    expect(err, line).toContain("krt: ci@latest is WorkflowRun a-second\n");
    expect(code, line).toBeLessThan(2);
  }

  expect(await krt("workflow exec workflowrun/ci@latest -- echo inside")).toMatchObject({ code: 0, out: "inside\n" });

  expect(await krt("workflow retry ci@latest --follow")).toMatchObject({
    code: 1,
    out: expect.not.stringContaining("Hint:"),
  });
  const { code, out } = await krt("workflow retry ci@latest --set ok=true --follow");
  expect(code).toBe(0);
  expect(out).toContain("check (attempt 3)/work | checking true\n");
  expect(out).not.toMatch(/checking false|check Failed/);
  for (const flag of ["--no-wait", "--dry-run", "-oname"])
    expect((await krt("workflow retry ci@latest --follow", flag)).code, flag).toBe(2);

  expect((await krt("workflow delete ci@latest")).out).toBe("WorkflowRun a-second deleted\n");

  const spec = { workflowRef: { name: "ci" }, trial: { workflows: { ci: { jobs: { a: job("true") } } } } };
  await cluster.create(workflowRuns, { metadata: { name: "draft", namespace }, spec });
  expect((await krt("get ci@latest -o name")).err).toBe("krt: ci@latest is WorkflowRun draft, which is a trial\n");
});

const deployFix = (name: string) =>
  cluster.client.of(workflows).patch({ name, namespace }, { spec: { env: { FIXED: "true" } } });

test("a Retry that fails without a deployed fix ends with the command for a new run", async () => {
  await deploy("manual", { inputs: { note: {} }, jobs: { load: job('test -n "$FIXED"') } });
  await krt("workflow run manual --name unfixed --follow --set", "note=a b");
  await deployFix("manual");
  const { code, out } = await krt("workflow retry unfixed --follow");
  expect(code).toBe(1);
  expect(out.trimEnd().split("\n").slice(-3)).toEqual([
    "Hint: Workflow manual has changed, but the run keeps its original version.",
    "To continue with the current code, use:",
    expect.stringContaining(`  krt workflow run --reuse unfixed -n ${namespace}`),
  ]);
});

test("for a scheduled time, a failed Retry offers a new run that has the fix and the same time", async () => {
  const load = {
    ...job('test -n "$FIXED" || { echo "::error::no rows"; exit 1; }'),
    strategy: { matrix: { region: ["south"] } },
  };
  const schedule = ["0 0 * * *", "30 0 * * *"].map((cron) => ({ cron, suspend: true }));
  await deploy("sales", { on: { schedule }, jobs: { load } });
  const backfill = await krt("workflow backfill sales --entry 1 --from 2025-06-01 --to 2025-06-01");
  expect(backfill.code).toBe(1);
  expect(backfill.out).toContain(" failed:\n  load.0/work (region: south) failed: no rows\n");

  await deployFix("sales");
  const { out } = await krt("workflow retry sales@latest --follow");
  const [, command = ""] = /current code, use:\n {2}krt (.+)\n$/.exec(out) ?? [];
  expect(await krt(`${command} --name continued --follow`)).toMatchObject({ code: 0 });
  const { spec } = await cluster.client.of(workflowRuns).get({ name: "continued", namespace });
  expect(spec.scheduledTime).toBe("2025-06-01T00:30:00Z");
});

test("get shows the inputs and the approvers that the run has saved, and a command that rejects a gate", async () => {
  const gated = (users: string[]) => ({
    ask: { "runs-on": "tools", steps: [{ name: "ok", suspend: { approvers: { users, groups: ["sre"] } } }] },
  });
  await deploy("inner", { jobs: gated(["ann"]) });
  const inputs = { note: {}, region: { default: "eu" }, dry: { type: "boolean" as const } };
  await deploy("release", { inputs, jobs: { call: { uses: "inner" } } });
  await krt("workflow run release --name gated --set", "note=a\u001b[2J\nb");
  await expect.poll(async () => (await krt("workflow get gated")).out).toContain("is waiting for approval");
  await cluster.client.of(workflows).patch({ name: "inner", namespace }, { spec: { jobs: gated(["bob"]) } });
  const changed = { spec: { inputs: { region: { default: "us" } } } };
  await cluster.client.of(workflows).patch({ name: "release", namespace }, changed);

  const { out } = await krt("workflow get gated");
  expect(out).toContain("\nInputs:\n");
  for (const line of ["note = a\\u001b[2J\\nb", "region = eu (default)", "dry = false (default)"])
    expect(out).toContain(`\n  ${line}\n`);
  expect(out).toContain("\n  Approvers: user ann, group sre\n");
  const [, reject = ""] = /To reject it, run:\n +krt (.*)\n/.exec(out) ?? [];
  expect((await krt(reject)).code).toBe(0);
  expect(await krt("workflow watch gated")).toMatchObject({
    code: 1,
    out: expect.stringMatching(/ was rejected by .*To ask for approval again/s),
  });
  const { out: details } = await krt("workflow describe gated");
  expect(details).toContain("To ask for approval again");
  expect(details).not.toMatch(/To see the errors|After you fix/);
  expect(await krt(reject)).toMatchObject({ code: 1, err: expect.stringContaining("no waiting gate") });
  expect((await krt("workflow list")).out).toContain("1 rejected");
  expect((await krt("describe workflow/release")).out).toMatch(
    /\nInputs:\n.*region +string +no +us.*\nJob definitions:\n/s,
  );
});

test("a step without a name is displayed with its first line, and keeps its generated name", async () => {
  const action = { spec: { steps: [{ run: "echo 'in an Action'" }] }, metadata: { name: "greet", namespace } };
  await cluster.create(actions, action);
  const line = 'echo "${{ inputs.token }}" >&2; exit 3';
  const steps = [{ uses: "greet" }, { run: `#!/bin/sh\n\n${line}\ntrue` }, { run: "echo \u001b[2J\u202e never" }];
  await deploy("unnamed", { inputs: { token: { default: "hunter2" } }, jobs: { a: { "runs-on": "tools", steps } } });
  const { out } = await krt("workflow run unnamed --name unnamed-1 --follow");
  expect(out).toMatch(/^a\/greet\/echo 'in an Action' Succeeded/m);
  expect(out).toContain(`\na/${line} | hunter2\n`);
  expect(out).toContain(`✖ ${line}  Failed`);
  expect(out).toContain(`\na/${line} failed: exit code 3`);
  expect(out).toContain(`\na/echo  [2J\\u202e never Skipped\n`);
  expect((await krt("workflow logs unnamed-1 --failed")).err).toBe(`a/${line} | hunter2\n`);
  const { status } = await cluster.client.of(workflowRuns).get({ name: "unnamed-1", namespace });
  expect(status?.jobs?.a?.steps?.[1]).toMatchObject({ name: "bin-sh", title: line });
});

test("artifact download without an artifact downloads all of them, and continues after an error", async () => {
  const store = (script: string) => job(`cd "$KRUNTIME_ARTIFACTS_DIR"; ${script}`);
  const jobs = {
    a: store("echo one > data; mkdir site; echo x > site/index; echo other > site.tar.gz"),
    b: store("echo two > data; exit 1"),
  };
  await cluster.create(workflowRuns, workflowRun("files", jobs));
  await krt("workflow wait files");
  const directory = join(cluster.directory, "all", "files");
  const first = await krt("artifact download files --overwrite --to", directory);
  expect(first.out).toBe(["a/data", "a/site.tar.gz", "b/work/data"].map((file) => `${directory}/${file}\n`).join(""));
  expect(first).toMatchObject({ code: 1, err: expect.stringContaining("another artifact has the path a/site.tar.gz") });
  expect(await readFile(join(directory, "b/work/data"), "utf8")).toBe("two\n");

  await writeFile(join(directory, "a/data"), "mine");
  const second = await krt("artifact download files --to", directory);
  expect(second).toMatchObject({ code: 1, err: expect.stringMatching(/a\/data already exists\n.*--overwrite/) });
  expect(await readFile(join(directory, "a/data"), "utf8")).toBe("mine");
});

test("cancel names the command that stops a WorkflowRun", async () => {
  await cluster.create(workflowRuns, workflowRun("not-a-run", { a: job("true") }));
  expect(await krt("cancel not-a-run")).toMatchObject({
    code: 5,
    err:
      'krt: cannot cancel "not-a-run", because it is a WorkflowRun\n' +
      "     To stop it, run `krt workflow stop not-a-run`.\n",
  });
});

test("run --workspace uses the files and the Runtime of a workspace", async () => {
  const spec = { runtime: "tools", mode: "RuntimePodLocal" as const };
  await cluster.create(persistentWorkspaces, { metadata: { name: "data", namespace }, spec });
  expect((await krt("run --workspace data -- sh -c", "echo kept > note")).code).toBe(0);
  expect(await krt("run --workspace data -- cat note")).toMatchObject({ code: 0, out: "kept\n" });
  expect(await krt("run --workspace data -r bash -- true")).toMatchObject({
    code: 2,
    err: expect.stringContaining('belongs to Runtime "tools"'),
  });
  expect(await krt("run --workspace dta -- true")).toMatchObject({ code: 5, err: expect.stringContaining('"dta"') });
  expect((await krt("run --workspace data --isolated -- true")).code).toBe(2);
});
