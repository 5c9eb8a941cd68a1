import type { Page } from "playwright-core";
import { afterAll, beforeAll, expect, test } from "vitest";
import { isArchived } from "#api/archive-state.ts";
import { workflowActions, workflowRuns, workflows } from "#api/resources.ts";
import { namespace } from "#test/integration/support/cluster.ts";
import { krtHere } from "#test/integration/support/krt-in-process.ts";
import { leaveCluster } from "#test/support/archived-runs.ts";
import { expression, job } from "./sample-workflows.ts";
import { ConsoleWorld } from "./world.ts";

let world: ConsoleWorld;

beforeAll(async () => {
  world = await ConsoleWorld.start({ storage: "sqlite" });
  const env = { ATTEMPT: expression("run.attempt") };
  const step = { name: "copy", env, run: `[ "$ATTEMPT" != 1 ] || { echo 'disk is full' >&2; exit 1; }` };
  await world.cluster.create(workflows, {
    metadata: { name: "sync", namespace },
    spec: { jobs: { load: job([], step) } },
  });
  const { cluster } = world;
  await fail("done-before", 1);
  await leaveCluster(cluster, "done-before");
  await krtHere(cluster.cluster.kubeconfig, ["workflow", "retry", "done-before"]);
  await cluster.until(workflowRuns, "done-before", (run) => run.status?.attempt === 2 && isArchived(run));
  await leaveCluster(cluster, "done-before");
  await fail("old", 2);
  await leaveCluster(cluster, "old");
  await fail("taken", 3);
  await leaveCluster(cluster, "taken");
});
afterAll(() => world.stop());

async function fail(name: string, day: number): Promise<void> {
  const spec = { workflowRef: { name: "sync" }, scheduledTime: `2026-03-0${day}T00:00:00Z` };
  await world.cluster.create(workflowRuns, { metadata: { name, namespace }, spec });
  await world.cluster.until(workflowRuns, name, isArchived);
}

const attemptOf = async (name: string) => (await world.cluster.get(workflowRuns, name)).status?.attempt;
const resultsIn = (page: Page) => page.getByRole("list", { name: "Results" }).getByRole("listitem").allInnerTexts();

test("each selected run gets its own result, including archived and rejected runs", async () => {
  await Promise.all([fail("new", 4), fail("unselected", 5)]);
  const spec = { workflowRef: { name: "sync" }, suspend: true };
  await world.cluster.create(workflowRuns, { metadata: { name: "taken", namespace }, spec });

  const page = await world.open("/ns/default/workflowruns");
  await page
    .getByRole("row", { name: "old archived" })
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
  expect(world.complaints).toEqual([]);
});

test("an archived run is not retried again if the filters hide its successful Retry", async () => {
  const page = await world.open("/ns/default/workflowruns?q=done-before&phase=Failed");
  await page.getByRole("button", { name: "Retry failed runs" }).click();
  await page.getByLabel("Select all 1").check();
  await page.getByRole("button", { name: "Retry 1 run" }).click();
  await page.getByText("Not sent: this run was already retried").waitFor();
});

test("Escape cancels the remaining retries, and the dialog still shows the results", async () => {
  await Promise.all([fail("pair-1", 6), fail("pair-2", 7)]);
  const page = await world.open("/ns/default/workflows/sync");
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
  const { items } = await world.cluster.client.of(workflowActions).list({ namespace });
  expect(items.map(({ spec }) => spec.workflowRef.name).filter((name) => name.startsWith("pair"))).toEqual(["pair-1"]);
});
