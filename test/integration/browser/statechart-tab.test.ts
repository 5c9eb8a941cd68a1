import type { Page } from "playwright-core";
import { afterAll, afterEach, beforeAll, expect, test } from "vitest";
import { runs, workflowRuns } from "#api/resources.ts";
import { bashRun, workflowRun } from "#test/integration/support/cluster.ts";
import { ConsoleFixture } from "./console-fixture.ts";

let fixture: ConsoleFixture;
beforeAll(async () => {
  fixture = await ConsoleFixture.start();
});
afterAll(() => fixture.stop());
afterEach(() => expect(fixture.pageErrors.splice(0)).toEqual([]));

const historyOf = (page: Page) => page.getByRole("list", { name: "History" });

async function expectPhases(page: Page, phases: readonly string[]): Promise<void> {
  await expect.poll(() => historyOf(page).locator("strong").allTextContents(), { timeout: 60_000 }).toEqual(phases);
}

/** Returns the text in the diagram that matches a selector, sorted. */
const marked = async (page: Page, selector: string) =>
  (await page.locator(`svg.statechart ${selector}`).allTextContents()).sort();

async function act(page: Page, action: string): Promise<void> {
  await page.getByRole("button", { name: action, exact: true }).click();
  await page.getByRole("dialog").getByRole("button", { name: action, exact: true }).click();
}

test("a workflow that is stopped and retried shows its true history, linked to the diagram", async () => {
  const jobs = { one: { "runs-on": "bash", steps: [{ name: "sleep", run: "echo begun; sleep 600" }] } };
  await fixture.cluster.create(workflowRuns, workflowRun("retried", jobs));
  const page = await fixture.open("/ns/default/workflowruns/retried?show=workflow+run");
  await page.getByRole("log").getByText("begun").waitFor();
  await act(page, "Stop");
  await expectPhases(page, ["Pending", "Running", "Stopping", "Failed"]);
  await act(page, "Retry");
  const phases = ["Pending", "Running", "Stopping", "Failed", "Running"];
  await expectPhases(page, phases);

  // The history comes from the object, not from what this page happened to observe.
  await page.reload();
  await expectPhases(page, phases);
  const entries = historyOf(page).getByRole("button");
  expect(await entries.allTextContents()).toEqual(
    [
      /Pending created for <?\d/,
      /Running START by the controller for \d/,
      /Stopping STOP .* for \d/,
      /Failed JOBS_ENDED .* for \d/,
      /Running RETRY by the controller $/,
    ].map((pattern) => expect.stringMatching(new RegExp(`^\\d+:\\d\\d:\\d\\d.*${pattern.source}`))),
  );
  const times = await Promise.all((await entries.locator("time").all()).map((time) => time.getAttribute("datetime")));
  const { metadata, status } = await fixture.cluster.get(workflowRuns, "retried");
  expect([times[0], times[4]]).toEqual([metadata.creationTimestamp, status?.startTime]);

  expect(await marked(page, ".current .sc-name")).toEqual(["Running"]);
  expect(await marked(page, ".visited .sc-name")).toEqual(["Failed", "Pending", "Running", "Stopping"]);
  expect(await marked(page, ".sc-event.visited")).toEqual(["JOBS_ENDED", "RETRY", "START [else]", "STOP"]);

  await entries.nth(2).click();
  await expect.poll(() => marked(page, ".sc-event.selected")).toEqual(["STOP"]);
  expect(await marked(page, ".selected .sc-name")).toEqual(["Stopping"]);

  await page.locator('[data-state="Running"]').click();
  const pressed = historyOf(page).getByRole("button", { pressed: true }).locator("strong");
  await expect.poll(() => pressed.allTextContents()).toEqual(["Running", "Running"]);

  // A job has no recorded history, and the tab does not invent one.
  await page.getByRole("link", { name: /^Statechart of the job/ }).click();
  await page.getByRole("img", { name: /^The job statechart/ }).waitFor();
  expect(await marked(page, ".current .sc-name")).toHaveLength(1);
  expect(await marked(page, ".visited")).toEqual([]);
  await page.context().close();
});

test("a Run shows its history, and the diagram draws the parent state", async () => {
  await fixture.cluster.create(runs, bashRun("short", "true"));
  const page = await fixture.open("/ns/default/runs/short?show=Run");
  await expectPhases(page, ["Pending", "Scheduled", "Running", "Succeeded"]);
  expect(await marked(page, ".sc-parent .sc-name")).toEqual(["serving"]);
  await page.context().close();
});
