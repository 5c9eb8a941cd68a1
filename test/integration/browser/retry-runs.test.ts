import type { Page } from "playwright-core";
import { afterAll, beforeAll, expect, test } from "vitest";
import { isArchived } from "#api/archive/state.ts";
import { workflowActions, workflowRuns, workflows } from "#api/resources.ts";
import { ignoreNotFound } from "#kube/ignore-not-found.ts";
import { namespace } from "#test/integration/support/cluster.ts";
import { krtInProcess } from "#test/integration/support/krt-in-process.ts";
import { leaveCluster } from "#test/support/archived-runs.ts";
import { ConsoleFixture } from "./console-fixture.ts";
import { expression, job } from "./sample-workflows.ts";

let fixture: ConsoleFixture;

beforeAll(async () => {
  fixture = await ConsoleFixture.start({ storage: "sqlite" });
  const env = { ATTEMPT: expression("run.attempt") };
  const step = { name: "copy", env, run: `[ "$ATTEMPT" != 1 ] || { echo 'disk is full' >&2; exit 1; }` };
  await fixture.cluster.create(workflows, {
    metadata: { name: "sync", namespace },
    spec: { jobs: { load: job([], step) } },
  });
  const { cluster } = fixture;
  await fail("done-before");
  await leaveCluster(cluster, "done-before");
  await krtInProcess(cluster.cluster.kubeconfig, ["workflow", "retry", "done-before"]);
  await cluster.until(workflowRuns, "done-before", (run) => run.status?.attempt === 2 && isArchived(run));
  await leaveCluster(cluster, "done-before");
  await fail("old", 2);
  await leaveCluster(cluster, "old");
  await fail("taken", 3);
  await leaveCluster(cluster, "taken");
});
afterAll(() => fixture.stop());

async function fail(name: string, day?: number, workflow = "sync"): Promise<void> {
  const spec = { workflowRef: { name: workflow }, ...(day && { scheduledTime: `2026-03-0${day}T12:00:00Z` }) };
  await fixture.cluster.create(workflowRuns, { metadata: { name, namespace }, spec });
  await fixture.cluster.until(workflowRuns, name, isArchived);
}

const attemptOf = async (name: string) => (await fixture.cluster.get(workflowRuns, name)).status?.attempt;
const resultsIn = (page: Page) => page.getByRole("list", { name: "Results" }).getByRole("listitem").allInnerTexts();

test("each selected run gets its own result, including archived and rejected runs", async () => {
  await Promise.all([fail("new", 4), fail("unselected", 5)]);
  const spec = { workflowRef: { name: "sync" }, suspend: true };
  await fixture.cluster.create(workflowRuns, { metadata: { name: "taken", namespace }, spec });

  const page = await fixture.open("/ns/default/workflowruns");
  await page
    .getByRole("row", { name: "old scheduled for 2026-03-02 12:00 archived" })
    .getByText(/^load: .*disk is full/)
    .waitFor();
  await page.getByRole("button", { name: "Retry failed runs" }).click();
  const dialog = page.getByRole("dialog");
  expect(await dialog.getByRole("button", { name: "Retry 0 runs" }).isDisabled()).toBe(true);
  await dialog.getByLabel("Select all 4").check();
  await dialog.getByLabel("unselected").uncheck();
  await dialog.getByRole("button", { name: "Retry 3 runs" }).click();
  await dialog.getByRole("status").getByText("Retried: 2. Rejected: 1.").waitFor();
  expect(await resultsIn(page)).toEqual([
    expect.stringMatching(/old\nRetried/),
    expect.stringMatching(/taken\nRejected: .*name/),
    expect.stringMatching(/new\nRetried/),
  ]);
  expect(await Promise.all(["old", "new", "unselected"].map(attemptOf))).toEqual([2, 2, 1]);
  await page.keyboard.press("Enter");
  await dialog.waitFor({ state: "detached" });
  expect(await page.locator(":focus").textContent()).toBe("Retry failed runs…");
  expect(fixture.pageErrors).toEqual([]);
});

test("an archived run is not retried again if the filters hide its successful Retry", async () => {
  const page = await fixture.open("/ns/default/workflowruns?q=done-before&phase=Failed");
  await page.getByRole("button", { name: "Retry failed runs" }).click();
  await page.getByLabel("Select all 1").check();
  await page.getByRole("button", { name: "Retry 1 run" }).click();
  await page.getByText("Not sent: this run was already retried").waitFor();
});

test("Escape cancels the remaining retries, and the dialog still shows the results", async () => {
  await Promise.all([fail("pair-1", 6), fail("pair-2", 7)]);
  const page = await fixture.open("/ns/default/workflows/sync");
  const cancelled = Promise.withResolvers<void>();
  await page.route("**/api/actions/**", (route) => cancelled.promise.then(() => route.continue()));
  await page.getByRole("button", { name: "Retry failed runs" }).click();
  for (const name of ["pair-1", "pair-2"]) await page.getByRole("checkbox", { name }).check();
  await Promise.all([
    page.waitForRequest("**/api/actions/**"),
    page.getByRole("button", { name: "Retry 2 runs" }).click(),
  ]);
  await page.getByRole("button", { name: "Cancel the rest" }).press("Escape");
  cancelled.resolve();
  await page.getByText("Retried: 1. Not sent: 1.").waitFor();
  const { items } = await fixture.cluster.client.of(workflowActions).list({ namespace });
  expect(items.map(({ spec }) => spec.workflowRef.name).filter((name) => name.startsWith("pair"))).toEqual(["pair-1"]);
});

test("the dialog shows dates and exceptions, leaves out superseded runs, and warns of a fix before a Retry", async () => {
  const { cluster } = fixture;
  const step = {
    name: "sum",
    run: `python3 -c 'import json; json.loads("1.5", parse_float=lambda _: float("12,50"))'`,
  };
  const load = { ...job([], step), strategy: { matrix: { region: ["south"] } } };
  await cluster.create(workflows, { metadata: { name: "sales", namespace }, spec: { jobs: { load } } });
  await Promise.all([
    fail("sales-replaced", 1, "sales"),
    fail("sales-archived", 2, "sales"),
    fail("sales-live", 3, "sales"),
  ]);
  const fixed = { jobs: { load: { steps: [{ name: "sum", run: "true" }] } } };
  await cluster.client.of(workflows).patch({ name: "sales", namespace }, { spec: fixed });
  const spec = { workflowRef: { name: "sales" }, scheduledTime: "2026-03-01T12:00:00Z" };
  await cluster.create(workflowRuns, { metadata: { name: "sales-fixed", namespace }, spec });
  await cluster.until(workflowRuns, "sales-fixed", isArchived);
  const liveRuns = cluster.client.of(workflowRuns);
  for (const name of ["sales-fixed", "sales-archived"]) {
    await liveRuns.delete({ name, namespace });
    await expect.poll(() => ignoreNotFound(liveRuns.get({ name, namespace }))).toBeUndefined();
  }

  // The filter hides the run that succeeded.
  const page = await fixture.open("/ns/default/workflowruns?workflow=sales&phase=Failed");
  const error = "load (region: south): exit code 1: ValueError: could not convert string to float: '12,50'";
  expect(await page.getByRole("row", { name: "sales-archived" }).locator(".failure-line").textContent()).toBe(error);
  await page.getByRole("button", { name: "Retry failed runs" }).click();
  const dialog = page.getByRole("dialog");
  await dialog.getByText("Left out 1 run, because a later run exists").waitFor();
  await dialog.getByText(/The definition of 2 runs has changed.*krt workflow backfill/).waitFor();
  const details = `\n${error}\nChanged since this run started: Workflow sales`;
  const rows = await dialog.getByRole("listitem").allInnerTexts();
  expect(rows.map((row) => row.trim().replace(/^Scheduled for .*2026.* (?=sales-)/, "DATE "))).toEqual([
    `DATE sales-archived${details}`,
    `DATE sales-live${details}`,
  ]);

  await page.keyboard.press("Escape");
  await page.route("**/api/superseded-runs/**", (route) => route.abort());
  await page.getByRole("button", { name: "Retry failed runs" }).click();
  await dialog.getByText("Left out 3 runs, because the check for later runs failed").waitFor();
  expect(await dialog.getByRole("checkbox").count()).toBe(0);
});

test("a failed run continues with the deployed fix, and the new run shows what it has kept", async () => {
  const { cluster } = fixture;
  const jobs = (script: string) => ({
    load: job([], { name: "copy", run: "echo copied the rows" }),
    verify: { uses: "checks", needs: ["load"] },
    report: job(["verify"], { name: "render", run: script }),
  });
  const checks = { jobs: { lint: job([], { name: "lint", run: "echo the rows are valid" }) } };
  await cluster.create(workflows, { metadata: { name: "checks", namespace }, spec: checks });
  await cluster.create(workflows, { metadata: { name: "orders", namespace }, spec: { jobs: jobs("exit 3") } });
  await fail("orders-1", 6, "orders");

  // The default follows a fix that is deployed while the page is open.
  const page = await fixture.open("/ns/default/workflowruns/orders-1");
  const label = "Continue with current code";
  const buttons = () => page.locator(".run-head").getByRole("button").allTextContents();
  await expect.poll(buttons).toEqual(["Retry", ""]);
  await cluster.client.of(workflows).patch({ name: "orders", namespace }, { spec: { jobs: jobs("true") } });
  await expect.poll(buttons).toEqual([label, ""]);

  await page.getByRole("button", { name: "More ways to run again" }).press("Enter");
  await expect.poll(() => page.locator(":focus").textContent()).toContain(label);
  await page.keyboard.press("ArrowDown");
  await page.keyboard.press("Enter");
  await page.getByRole("dialog").getByText("krt workflow run --reuse orders-1 -n default").waitFor();
  await page.getByRole("button", { name: "Cancel" }).click();
  await expect.poll(() => page.locator(":focus").getAttribute("aria-label")).toBe("More ways to run again");

  const plan = [
    "Keep load it succeeded in orders-1",
    "Keep verify it succeeded in orders-1",
    "Run report it failed in orders-1",
  ];
  await page.getByRole("button", { name: label }).click();
  await expect.poll(() => page.getByRole("dialog").getByRole("listitem").allTextContents()).toEqual(plan);
  await page.getByRole("dialog").getByRole("button", { name: label }).click();

  const decisions = () => page.getByRole("region", { name: "Plan" }).getByRole("listitem").allTextContents();
  await expect.poll(decisions).toEqual(plan);
  const name = new URL(page.url()).pathname.split("/").at(-1) ?? "";
  expect(await cluster.workflowFinished(name)).toMatchObject({
    spec: { scheduledTime: "2026-03-06T12:00:00Z" },
    status: { phase: "Succeeded" },
  });

  // The called run belongs to the earlier run.
  const sidebar = page.getByRole("navigation", { name: "Jobs" });
  await sidebar.getByRole("link", { name: /lint/ }).click();
  await page.getByRole("log").getByText("the rows are valid").waitFor();

  await sidebar.getByRole("link", { name: /load.*kept/ }).click();
  const pane = page.getByRole("region", { name: "Job load" });
  await pane.getByText("copied the rows").waitFor();
  await pane.getByRole("link", { name: "orders-1" }).click();
  await page.waitForURL("**/workflowruns/orders-1/load");
  await page.getByText(`WorkflowRun ${name} (Succeeded) has already continued this run.`).waitFor();
  expect(fixture.pageErrors).toEqual([]);
});
