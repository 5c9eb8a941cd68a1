/** A click does what the user saw, and a dialog names what is lost. */
import type { Locator, Page } from "playwright-core";
import { afterAll, afterEach, beforeAll, expect, onTestFinished, test } from "vitest";
import { runs, workflowActions, workflowRuns, workflows } from "#api/resources.ts";
import { namespace, workflowRun } from "#test/integration/support/cluster.ts";
import { ConsoleFixture } from "./console-fixture.ts";
import { png, store } from "./sample-artifacts.ts";
import { expression, job } from "./sample-workflows.ts";

let fixture: ConsoleFixture;
beforeAll(async () => {
  fixture = await ConsoleFixture.start();
});
afterAll(() => fixture.stop());
afterEach(() => expect(fixture.pageErrors.splice(0)).toEqual([]));

async function open(path: string): Promise<Page> {
  const page = await fixture.open(`/ns/default/${path}`);
  onTestFinished(() => page.context().close());
  return page;
}

const button = (scope: Page | Locator, name: string) => scope.getByRole("button", { name, exact: true });

test("a double click approves only one gate, even after an outage of the permissions and the images", async () => {
  const message = `Deploy to ${expression("matrix.stage")}?\nFirst line\nSecond line`;
  const deploy = job(["draw"], { name: "ask", suspend: { message, duration: "1h" } });
  const jobs = {
    draw: job([], { run: store("plot.png", png(30, 30)) }),
    deploy: { ...deploy, strategy: { matrix: { stage: ["staging", "production"] } } },
  };
  await fixture.cluster.create(workflowRuns, workflowRun("two-gates", jobs));
  const page = await open("workflowruns");
  await page.route(/api\/(rights|artifact-previews)/, (route) => route.abort());
  await page.getByRole("link", { name: "two-gates" }).click();
  await page.getByText('Cannot show "draw/plot.png": the console did not respond').first().waitFor();
  await page.unrouteAll();
  await page.getByRole("img", { name: "draw/plot.png" }).waitFor();
  const [card] = await page.locator(".gate").allInnerTexts();
  expect(card).toMatch(/First line\nSecond line\s+This gate fails on/);

  // The page's time stands still, so that the second click is quick on any machine.
  const approve = button(page, "Approve").first();
  await approve.hover();
  await page.clock.pauseAt(Date.now() + 60_000);
  await approve.click();
  await expect.poll(() => page.clock.runFor(1).then(() => page.locator(".gate").count())).toBe(1);
  await approve.click({ force: true });
  expect(await approve.isDisabled()).toBe(true);
  await page.clock.runFor(1000);
  await expect.poll(() => approve.isEnabled()).toBe(true);

  // A dialog can open under the pointer too.
  await page.clock.resume();
  await button(page, "Reject").click();
  const { x = 0, y = 0 } = (await button(page.getByRole("dialog"), "Reject").boundingBox()) ?? {};
  await page.evaluate(`for (const target of [document.body, document.querySelector("dialog .primary")])
    target.dispatchEvent(new MouseEvent("click", { bubbles: true, cancelable: true, detail: 1, clientX: ${x}, clientY: ${y} }))`);
  await button(page.getByRole("dialog"), "Cancel").click();
  expect((await fixture.cluster.client.of(workflowActions).list({ namespace })).items).toHaveLength(1);
});

test("a confirmation holds for the plan that it showed", async () => {
  const { cluster } = fixture;
  const metadata = { name: "orders", namespace };
  const jobs = { load: job([], { name: "copy", run: "true" }), report: job(["load"], { name: "sum", run: "false" }) };
  const deploy = (spec: object) => cluster.client.of(workflows).patch(metadata, { spec });
  await cluster.create(workflows, { metadata, spec: { inputs: { day: {} }, jobs } });
  await cluster.create(workflowRuns, { metadata, spec: { workflowRef: { name: "orders" }, inputs: { day: "1" } } });
  await cluster.workflowFinished("orders");
  await deploy({ inputs: { day: null, date: { type: "number", required: true } } });

  const page = await open("workflowruns/orders");
  const dialog = page.getByRole("dialog");
  const confirm = button(dialog, "Continue with current code");
  await button(page, "Continue with current code").click();
  await dialog.getByText('requires input "date"').waitFor();
  expect(await confirm.isDisabled()).toBe(true);
  await dialog.getByLabel("date").fill("2");
  await dialog.getByText("Keep load").waitFor();

  await deploy({ jobs: { load: { steps: [{ name: "copy", run: "echo changed" }] } } });
  await confirm.click();
  await dialog.getByText("The plan has changed").waitFor();
  await dialog.getByText("Run load").waitFor();

  const response = Promise.withResolvers<void>();
  await page.route("**/api/start/**", (route) => response.promise.then(() => route.continue()));
  await confirm.click();
  await page.keyboard.press("Escape");
  expect(await button(dialog, "Cancel").isDisabled()).toBe(true);
  response.resolve();
  await page.getByRole("region", { name: "Plan" }).getByText("Run load").waitFor();
  const later = await cluster.workflowFinished(new URL(page.url()).pathname.split("/").at(-1) ?? "");
  expect(later.spec.inputs).toEqual({ date: 2 });

  const list = await open("workflows/orders");
  await button(list, "Retry failed runs…").click();
  await list.getByText("Left out 1 run that a later run has already continued").waitFor();
  await list.getByLabel("Select all 1").waitFor();
});

test("dialogs name the files of a paused session and the entry of a schedule, and a form marks a wrong value", async () => {
  const { cluster } = fixture;
  const metadata = { name: "lab", namespace };
  await cluster.create(runs, { metadata, spec: { runtime: "bash", mode: { session: {} } } });
  await cluster.until(runs, "lab", ({ status }) => status?.phase === "Ready");
  await cluster.client.of(runs).patch(metadata, { spec: { paused: true } });
  await cluster.until(runs, "lab", ({ status }) => status?.phase === "Paused");
  const session = await open("runs/lab");
  await button(session, "Cancel Run").click();
  await session.getByRole("dialog").getByText("Its saved files are deleted").waitFor();

  const schedule = [1, 2].map((shop) => ({ cron: "0 3 29 2 *", inputs: { shop } }));
  const spec = {
    on: { schedule },
    inputs: { shop: { type: "number" as const } },
    jobs: { one: job([], { run: "true" }) },
  };
  await cluster.create(workflows, { metadata, spec });
  const page = await open("workflows/lab");
  await page.getByLabel("shop").fill("1234567890123456789");
  await button(page, "Run lab").click();
  await page.locator(":focus[aria-invalid] + [role=alert]").getByText("would be rounded").waitFor();
  await button(page, "Pause").last().click();
  await page.getByRole("dialog").getByText("entry 1, UTC, shop=2").waitFor();

  await page.keyboard.press("Escape");
  await cluster.client
    .of(workflows)
    .patch(metadata, { spec: { on: null, inputs: { rows: { type: "artifact", required: true } } } });
  await page.getByText("krt workflow run lab -n default --upload rows=PATH").waitFor();
});
