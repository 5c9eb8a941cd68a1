/** What an approver or an operator needs to know before acting on a run. */
import { readFile, writeFile } from "node:fs/promises";
import type { Locator, Page } from "playwright-core";
import { afterAll, afterEach, beforeAll, expect, onTestFinished, test } from "vitest";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { annotations, labels } from "#api/labels.ts";
import { persistentWorkspaces, runs, workflowRuns, workflows } from "#api/resources.ts";
import { bashRun, bashRuntime, namespace, workflowRun } from "#test/integration/support/cluster.ts";
import { plainTriggers } from "#workflows/plain/triggers.ts";
import { ConsoleFixture } from "./console-fixture.ts";
import { chooseRunAgain } from "./run-again.ts";
import { expression, job } from "./sample-workflows.ts";

let fixture: ConsoleFixture;
beforeAll(async () => {
  fixture = await ConsoleFixture.start({}, bashRuntime({ saveWorkspaces: true }));
});
afterAll(() => fixture.stop());
afterEach(() => expect(fixture.pageErrors.splice(0)).toEqual([]));

async function open(path: string): Promise<Page> {
  const page = await fixture.open(`/ns/default/${path}`, { locale: "en-US", timezoneId: "Asia/Tokyo" });
  onTestFinished(() => page.context().close());
  return page;
}

const region = (page: Page, name: string) => page.getByRole("region", { name, exact: true });
const button = (scope: Page | Locator, name: string) => scope.getByRole("button", { name, exact: true });
const succeeded = (name: string) =>
  fixture.cluster.until(workflowRuns, name, ({ status }) => status?.phase === "Succeeded");

test("a gate states what happens at its deadline, and cannot be approved before its values appear", async () => {
  const gate = (ticket: object) => job([], { name: "ask", suspend: { duration: "72h", outputs: { ticket } } });
  const optional = gate({ default: "none" });
  await fixture.cluster.create(
    workflowRuns,
    workflowRun("gates", { required: gate({}), optional, limited: { ...optional, timeout: "1h" } }),
  );
  const page = await open("workflowruns/gates");
  const card = (id: string) => region(page, `Gate ${id} › ask`);
  await card("required")
    .getByText(/fails on \w+ \d+, \d{4}, .* GMT\+9, unless someone approves it/)
    .waitFor();
  await card("optional").getByText("opens automatically").waitFor();
  await card("limited").getByText("times out on").waitFor();

  const failure = Promise.withResolvers<void>();
  await page.route(/\/api\/plan\//, (route) => failure.promise.then(() => route.abort()));
  await page.reload();
  expect(await button(card("optional"), "Approve").isDisabled()).toBe(true);
  expect(await page.getByText("opens automatically").count()).toBe(0);
  await card("optional").getByText("waits until").waitFor();
  failure.resolve();
  await button(card("optional"), "Approve with defaults").click();
  await button(page.getByRole("dialog"), "Approve with defaults").click();
  await region(page, "Activity").getByText("optional/ask approved by").waitFor();
});

test("a run shows who started it, who approved its gate, and when its job moved", async () => {
  const { cluster } = fixture;
  const ship = job(
    [],
    { name: "write", run: "touch file" },
    { name: "ask", suspend: {} },
    { name: "read", run: "ls file" },
  );
  await cluster.create(workflowRuns, workflowRun("moved", { ship }));
  const { metadata } = await cluster.until(
    workflowRuns,
    "moved",
    ({ status }) => status?.jobs?.ship?.phase === "Suspended",
  );
  const user = metadata.annotations?.[annotations.submitter];
  const workspaces = cluster.client.of(persistentWorkspaces);
  const { items } = await workspaces.list({ namespace, labelSelector: `${labels.workflowRun}=moved` });
  for (const workspace of items) await workspaces.patch(workspace.metadata, { spec: { save: true } });

  const page = await open("workflowruns/moved/ship/ask");
  await page.getByText(`ago by ${user}`).waitFor();
  await region(page, "Moves").getByText("saved its files and left its Pod").waitFor();
  await button(page, "Approve").click();
  await region(page, "Job ship").getByText(`approved by ${user}`).waitFor();
  await page.getByRole("link", { name: "Overview" }).click();
  await region(page, "Activity").getByText("ship: The job requested a new Pod.").waitFor();
});

test("a Retry names the jobs that it repeats, and can continue from the failed step", async () => {
  const count = `${fixture.cluster.directory}/count`;
  const fixed = `${fixture.cluster.directory}/fixed`;
  const script = `# <b>${expression("run.attempt")}</b>\ntest -e ${fixed}`;
  const load = job([], { name: "prepare", run: `echo once >>${count}` }, { name: "put", run: script });
  await fixture.cluster.create(
    workflowRuns,
    workflowRun("etl", { load, other: job([], { run: "true" }), report: job(["load"], { run: "true" }) }),
  );
  await fixture.cluster.workflowFinished("etl");
  await writeFile(fixed, "");
  const page = await open("workflowruns/etl/load");
  await button(page, "Show script").click();
  expect(await region(page, "Script").textContent()).toBe(script);

  await button(page, "Retry").click();
  const dialog = page.getByRole("dialog");
  await dialog.getByText("2 jobs will run again (load and report)").waitFor();
  await dialog.getByLabel("Continue from the failed step").check();
  await dialog.getByText("continues from load/put").waitFor();
  await button(dialog, "Retry").click();
  await dialog.waitFor({ state: "detached" });
  await succeeded("etl");
  expect(await readFile(count, "utf8")).toBe("once\n");
  await page.getByRole("link", { name: "Overview" }).click();
  await region(page, "Activity").getByText("Retry from the failed step by").waitFor();
});

test("a Retry after a cleanup job explains the risk, and offers to ignore the cleanup", async () => {
  const copy = job(["freeze"], { run: `test ${expression("run.attempt")} = 2` });
  const thaw = { ...job(["copy"], { run: "true" }), if: "always()" };
  await fixture.cluster.create(workflowRuns, workflowRun("backup", { freeze: job([], { run: "true" }), copy, thaw }));
  await fixture.cluster.workflowFinished("backup");
  const page = await open("workflowruns/backup");
  await button(page, "Retry").click();

  const dialog = page.getByRole("dialog");
  await dialog.getByText("cleanup in thaw has already run").waitFor();
  await dialog.getByLabel("Ignore cleanup").check();
  await dialog.getByText("2 jobs will run again").waitFor();
  await button(dialog, "Retry").click();
  await succeeded("backup");
});

test("a Resume of a suspended run opens only the gates that the user has selected", async () => {
  const { cluster } = fixture;
  const gated = job([], { name: "ask", suspend: {} });
  await cluster.create(workflowRuns, workflowRun("held", { staging: gated, prod: gated }));
  const phases = ({ status }: WorkflowRun) =>
    [status?.phase, status?.jobs?.staging?.phase, status?.jobs?.prod?.phase].join();
  await cluster.until(workflowRuns, "held", (run) => phases(run) === "Running,Suspended,Suspended");
  const page = await open("workflowruns/held");
  const dialog = page.getByRole("dialog");
  await button(page, "Suspend").click();
  await button(dialog, "Suspend").click();

  await button(page, "Resume").click();
  await dialog.getByLabel("Also approve the gate staging/ask").check();
  expect(await dialog.getByLabel("Also approve the gate prod/ask").isChecked()).toBe(false);
  await button(dialog, "Resume").click();
  await cluster.until(workflowRuns, "held", (run) => phases(run) === "Running,Succeeded,Suspended");
});

test("a failed call is skipped with the outputs that its Workflow declares", async () => {
  const { cluster } = fixture;
  const spec = { outputs: { rows: { value: "0" } }, jobs: { pull: job([], { run: "false" }) } };
  await cluster.create(workflows, { metadata: { name: "fetch", namespace }, spec });
  const report = job(["fetch"], { run: `test ${expression("needs.fetch.outputs.rows")} = 42` });
  await cluster.create(workflowRuns, workflowRun("manual", { fetch: { uses: "fetch" }, report }));
  const page = await open("workflowruns/manual/fetch%2Fpull");
  await button(page, "Skip fetch").click();
  const dialog = page.getByRole("dialog");
  await dialog.getByText(/If you skip fetch, .*\(report\)/).waitFor();
  await dialog.getByLabel("Reason").fill("fetched by hand");
  await dialog.getByLabel("Output rows").fill("42");
  await button(dialog, "Skip fetch").click();
  await dialog.waitFor({ state: "detached" });
  await succeeded("manual");
  await region(page, "Job fetch")
    .getByText(/skipped by .*: fetched by hand/)
    .waitFor();
  await page.getByRole("link", { name: "Overview" }).click();
  await region(page, "Activity").getByText("fetch skipped by").waitFor();
});

test("a stopped run names itself in its advice, and its cancelled and skipped jobs look different", async () => {
  await fixture.cluster.create(
    workflowRuns,
    workflowRun("halted", { ask: job([], { suspend: {} }), next: job(["ask"], { run: "true" }) }),
  );
  const page = await open("workflowruns/halted");
  await region(page, "Waiting gates").waitFor();
  await button(page, "Stop").click();
  await button(page.getByRole("dialog"), "Stop").click();
  await page.getByText("run krt workflow retry halted").waitFor();
  const shape = (name: string) => page.getByRole("img", { name }).first().locator("path").getAttribute("d");
  expect(await shape("Cancelled")).not.toBe(await shape("Skipped"));
});

test("the last line of a log stays in view when the log shrinks, and the statechart leaves space for its text", async () => {
  await fixture.cluster.create(
    workflowRuns,
    workflowRun("red", { unit: job([], { run: "seq 80; echo ::error::wrong total; exit 1" }) }),
  );
  await fixture.cluster.workflowFinished("red");
  const page = await open("workflowruns/red");
  await region(page, "Failures").getByText("wrong total", { exact: true }).click();
  const edges = async (selector: string) => {
    const {
      x = Number.NaN,
      y = Number.NaN,
      width = 0,
      height = 0,
    } = (await page.locator(selector).boundingBox()) ?? {};
    return { left: x, right: x + width, bottom: y + height };
  };

  for (const size of [
    { width: 390, height: 500 },
    { width: 1280, height: 700 },
  ]) {
    await page.locator(".line.current").waitFor();
    await page.setViewportSize(size);
    const overflow = async () =>
      (await edges(".line.current")).bottom - Math.min(size.height, (await edges(".lines")).bottom);
    await expect.poll(overflow).toBeLessThan(1);
  }

  await button(page, "Timestamps").click();
  await page.getByText("Times in GMT+9").waitFor();
  await page.getByRole("link", { name: "Statechart of the job" }).click();
  expect((await edges("table.next")).right).toBeLessThan((await edges(".statechart")).left);
});

test("a run starts again with edited inputs, and keeps its other inputs, its files and its scheduled time", async () => {
  const { cluster } = fixture;
  await cluster.create(runs, bashRun("export", 'echo 1 >"$KRUNTIME_ARTIFACTS_DIR/rows.csv"'));
  const rows = (await cluster.finished("export")).status?.artifactRefs?.[0];
  const inputs = {
    table: {},
    rows: { type: "artifact" as const, required: true },
    suffix: { default: "-beta" },
    dry: { type: "boolean" as const, default: true },
  };
  await cluster.create(workflows, {
    metadata: { name: "copy", namespace },
    spec: { inputs, jobs: { copy: job([], { run: "true" }) } },
  });
  const spec = {
    workflowRef: { name: "copy" },
    scheduledTime: "2026-03-01T00:00:00Z",
    inputs: { table: "users", rows, suffix: "", dry: false },
  };
  await cluster.create(workflowRuns, {
    metadata: { name: "first", namespace, labels: { [labels.backfill]: "a" } },
    spec,
  });
  const page = await open("workflowruns/first");
  await page.getByText(/by a backfill \(.+\), scheduled for Mar 1, 2026, 9:00/).waitFor();
  await chooseRunAgain(page, "Edit inputs and run again");
  await page.getByLabel("table").fill("orders");
  await button(page, "Run copy").click();
  await page.waitForURL(/workflowruns\/copy-/);
  const started = await succeeded(page.url().split("/").at(-1) ?? "");
  expect(started.spec).toEqual({ ...spec, inputs: { ...spec.inputs, table: "orders" } });
});

test.each(["on", "true"])(
  "one entry of a schedule under the key %s is paused and resumed, unless the Workflow has changed",
  async (key) => {
    const metadata = { name: `leap-${key}`, namespace };
    const schedule = [{ cron: "0 3 29 2 *" }, { cron: "0 4 29 2 *", timeZone: "Europe/Berlin" }];
    await fixture.cluster.create(workflows, {
      metadata,
      spec: { [key]: { schedule }, jobs: { one: job([], { run: "true" }) } },
    });
    const client = fixture.cluster.client.of(workflows);
    const suspended = async () =>
      plainTriggers((await client.get(metadata)).spec).schedule.map(({ suspend }) => suspend);
    const page = await open(`workflows/${metadata.name}`);
    const dialog = page.getByRole("dialog");
    for (const label of ["Pause", "Resume"]) {
      await button(page, label).last().click();
      await button(dialog, label).click();
      await dialog.waitFor({ state: "detached" });
      expect(await suspended()).toEqual([undefined, label === "Pause"]);
    }

    await button(page, "Pause").first().click();
    await client.patch(metadata, { spec: { [key]: { schedule: schedule.toReversed() } } });
    await button(dialog, "Pause").click();
    await dialog.getByText("has changed").waitFor();
    expect(await suspended()).toEqual([undefined, undefined]);
  },
);

test("the report of a failed step can be downloaded from the run's page", async () => {
  const step = { name: "unit", run: 'echo red > "$KRUNTIME_ARTIFACTS_DIR/junit.xml"; exit 1' };
  await fixture.cluster.create(workflowRuns, workflowRun("junit", { test: job([], step) }));
  const page = await open("workflowruns/junit");
  const download = page.waitForEvent("download");
  await region(page, "Files of the failed step test › unit").getByRole("link", { name: "junit.xml" }).click();
  expect(await readFile(await (await download).path(), "utf8")).toBe("red\n");
});
