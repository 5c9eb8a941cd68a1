import { readFile } from "node:fs/promises";
import { createRequire } from "node:module";
import type { AxeResults } from "axe-core";
import type { Browser, Page } from "playwright-core";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { workflowRuns, workflows } from "#api/resources.ts";
import { writeStatus } from "#controllers/workflow-run/status/write.ts";
import { controllerRevisions } from "#kube/builtin.ts";
import { createSummaryClient } from "#kube/client.ts";
import { namespace } from "#test/integration/support/cluster.ts";
import { startChromium } from "./browser.ts";
import { job } from "./sample-workflows.ts";
import {
  failedWith,
  finishedWith,
  type Jobs,
  matrixJob,
  type SeededHistory,
  startSeededHistory,
  succeeded,
} from "./seeded-history.ts";

const cleanup = new AsyncDisposableStack();
let history: SeededHistory;
let browser: Browser;

const eventually = <T>(read: () => T | Promise<T>) => expect.poll(read, { timeout: 30_000 });
const rejected = failedWith("exit 1: <b>connection</b> refused");
const of = (name: string, scheduledTime?: string) => ({
  workflowRef: { name },
  ...(scheduledTime && { scheduledTime }),
});

/** Each job needs the previous job. */
async function createWorkflow(name: string, ids: readonly string[]): Promise<void> {
  const jobs = ids.map((id, index) => [id, job(ids.slice(0, index).slice(-1), { name: "main", run: "true" })]);
  await history.client
    .of(workflows)
    .create({ metadata: { name, namespace }, spec: { jobs: Object.fromEntries(jobs) } });
}

async function seedNightly(): Promise<void> {
  await createWorkflow("nightly", ["pull", "load"]);
  const loading = (regions: Jobs) => finishedWith({ pull: succeeded, ...matrixJob("load", regions) });
  const on = (day: number) => of("nightly", `2026-03-0${day}T12:00:00Z`);
  await history.addArchived("third", on(3), loading({ eu: rejected, us: succeeded }));
  const replaced = await history.addArchived("first", on(1), loading({ eu: rejected, us: rejected }));
  const restoredFrom = { uid: replaced.metadata.uid, originalUid: replaced.metadata.uid };
  await history.addArchived("first", on(1), { ...loading({ eu: succeeded, us: succeeded }), restoredFrom });
  await history.addLive("fourth", on(4), loading({ asia: succeeded, us: succeeded, eu: rejected }));
  // This time is before the third run's time, although it sorts later as a string.
  const removed = { pull: rejected, audit: { ...rejected, continued: true }, load: { phase: "Skipped" } } as const;
  await history.addLive("second", of("nightly", "2026-03-03T13:00:00+14:00"), finishedWith(removed));
  await history.addLive("trial", { ...on(5), trial: {} }, loading({ eu: succeeded }));
}

async function seedLong(): Promise<void> {
  const ids = Array.from({ length: 30 }, (_, index) => `job-${index}`);
  await createWorkflow("long", ids);
  for (let day = 1; day <= 100; day++) {
    const jobs = Object.fromEntries(ids.map((id) => [id, id === "job-20" && day % 10 === 0 ? rejected : succeeded]));
    const spec = of("long", new Date(Date.UTC(2026, 0, day)).toISOString());
    await history.addArchived(`long-${day}`, spec, finishedWith(jobs));
  }
}

beforeAll(async () => {
  history = await startSeededHistory(cleanup);
  browser = cleanup.use(await startChromium());
  await seedNightly();
  await seedLong();
});
afterAll(() => cleanup.disposeAsync());

async function open(path: string, options: Parameters<Browser["newPage"]>[0] = {}): Promise<Page> {
  const page = await browser.newPage({ timezoneId: "UTC", locale: "en-US", ...options });
  const errors: Error[] = [];
  page.on("pageerror", (error) => errors.push(error));
  onTestFinished(async () => {
    await page.context().close();
    expect(errors).toEqual([]);
  });
  await page.clock.install();
  const url = new URL(`/ns/default/${path}`, history.console.link);
  url.hash = new URL(history.console.link).hash;
  await page.goto(url.href);
  return page;
}

/** Returns each row as its heading and the phases of its cells. */
const rowsOf = (page: Page): Promise<string[]> =>
  page.evaluate(`[...document.querySelectorAll(".run-grid tbody tr")].map(({ cells: [head, ...cells] }) =>
    head.textContent.trim() + " | " + cells.map((cell) => cell.textContent || "-").join(" "))`);

const focusedLabel = (page: Page) => page.locator(":focus").getAttribute("title");

test("the grid orders runs by scheduled time, and follows a matrix instance by its values", async () => {
  const page = await open("workflows/nightly");
  await eventually(() => rowsOf(page)).toEqual([
    "pull 1 failed | Succeeded Failed Succeeded Succeeded",
    "load 2 failed | Succeeded Skipped Failed Failed",
    "asia | - - - Succeeded",
    "us | Succeeded - Succeeded Succeeded",
    "eu 2 failed | Succeeded - Failed Failed",
    "audit | - Failed - -",
  ]);
  expect(await page.locator(".run-grid thead small").allInnerTexts()).toEqual(["Mar 1", "Mar 3", "12:00", "Mar 4"]);
  await page.getByText("1 of 4 succeeded. Most failures: load (region: eu), in 2 runs.").waitFor();
  await page
    .getByRole("link", { name: "load (region: eu) in third: Failed after 3s. exit 1: <b>connection</b>" })
    .click();
  await page.getByRole("heading", { name: "third", level: 1 }).waitFor();
  expect(page.url()).toMatch(/workflowruns\/[0-9a-f-]{36}\/load\.0\/main$/);
});

test("lists name the failed job and its error, as text", async () => {
  await history.addLive("invalid", of("absent"), { ...finishedWith({}), phase: "Failed", message: "no such Workflow" });
  const page = await open("workflowruns?phase=Failed");
  const failureOf = (name: string) => page.getByRole("row", { name }).locator(".failure-line").textContent();
  expect(await failureOf("third")).toBe("load (region: eu): exit 1: <b>connection</b> refused");
  expect(await failureOf("second")).toBe("pull: exit 1: <b>connection</b> refused");
  expect(await failureOf("first")).toMatch(/^First of 2: load \(region: eu\): exit 1/);
  expect(await failureOf("invalid")).toBe("no such Workflow");
});

test("a run of release 0.3.0 shows its exception, although its message lacks the start of the traceback", async () => {
  const frame = `File "/workspace/load.py", line 3, in <genexpr>\n    t=sum(float(x['amount']) for x in rows)\n          ^^^^^^^^^^^^^^^^^^\n`;
  const error = "ValueError: could not convert string to float: '12,50'";
  const south = failedWith(`exit code 1: ${Array(7).fill(frame).join("  ")}${error}`);
  await createWorkflow("python", ["load"]);
  await history.addArchived("earlier", of("python"), finishedWith(matrixJob("load", { south })));
  const page = await open("workflows/python");
  expect(await page.locator(".failure-line").textContent()).toBe(`load (region: south): exit code 1: ${error}`);
  await page.getByRole("link", { name: "load (region: south) in earlier" }).focus();
  await page.locator(".focused").getByText(`Failed after 3s. exit code 1: ${error}`).waitFor();
});

test("a large run shows its failed instances, can show all instances, and reports deleted details", async () => {
  await createWorkflow("large", ["a", "b"]);
  const regions = Object.fromEntries(Array.from({ length: 200 }, (_, index) => [`r${index}`, succeeded]));
  const jobs = { ...matrixJob("a", regions), ...matrixJob("b", { ...regions, r150: rejected }) };
  await history.addLive("large", of("large"), finishedWith(jobs));
  const page = await open("workflows/large");
  await eventually(() => rowsOf(page)).toEqual([
    "a | Succeeded",
    "Show all 200 instances of a | -",
    "b 1 failed | Failed",
    "Show all 200 instances of b | -",
    "r150 1 failed | Failed",
  ]);
  await page.getByRole("button", { name: "instances of a" }).click();
  await page.getByRole("link", { name: "a (region: r199) in large: Succeeded" }).waitFor();

  const stored = await createSummaryClient(history.client.transport).of(workflowRuns).get({ name: "large", namespace });
  await history.client.of(controllerRevisions).delete({ name: stored.status?.jobDetails?.pages[0] ?? "", namespace });
  await page.reload();
  await page.getByText("Could not load all jobs of 1 run. large: only a summary of the jobs remains").waitFor();
  expect(await rowsOf(page)).toContain("b.150 1 failed | Failed");
});

test("100 runs take a few requests, and only a run that changes is loaded again", async () => {
  const page = await open("workflows/nightly");
  await page.getByText("Most failures").waitFor();
  const requests: URL[] = [];
  page.on("request", (request) => requests.push(new URL(request.url())));
  const sentTo = (route: string) => requests.filter(({ pathname }) => pathname.startsWith(`/api/${route}`));
  const loadedRuns = () => sentTo("job-results").flatMap(({ searchParams }) => searchParams.getAll("run"));
  await page.getByRole("link", { name: "Workflows of default" }).click();
  await page.getByRole("link", { name: "long", exact: true }).click();
  await page.getByText("Most failures: job-20, in 3 runs.").waitFor();
  await page.getByLabel("Number of runs").selectOption("100");
  await page.getByText("Most failures: job-20, in 10 runs.").waitFor();
  expect(await page.locator(".run-grid td a").count()).toBe(3000);
  expect(loadedRuns()).toHaveLength(100);
  expect(sentTo("job-results").length).toBeLessThan(10);

  requests.length = 0;
  await page.clock.fastForward(60_000);
  const run = await history.addLive("live", of("long"), { phase: "Running", jobs: { "job-0": { phase: "Running" } } });
  await page.locator('[aria-label="job-0 in live: Running"]').waitFor();
  await writeStatus(history.client, run, finishedWith({ "job-0": succeeded }));
  await page.locator('[aria-label^="job-0 in live: Succeeded"]').waitFor();
  expect(new Set(loadedRuns())).toEqual(new Set(["live"]));
  expect(sentTo("archive")).toEqual([]);
});

test("a run stays in the grid after it has left the cluster", async () => {
  await createWorkflow("leaving", ["only"]);
  const run = await history.addLive("leaves", of("leaving"), finishedWith({ only: succeeded }));
  const page = await open("workflows");
  await Promise.all([page.waitForResponse("**/api/archive?*"), page.getByRole("link", { name: "leaving" }).click()]);
  await eventually(() => rowsOf(page)).toEqual(["only | Succeeded"]);
  await history.moveToArchive(run);
  await page.getByText("This Workflow has no runs.").or(page.getByText("archived")).waitFor();
  await page.clock.fastForward(10_000);
  await page.getByRole("link", { name: /^leaves: Succeeded.*archived/ }).waitFor();
  expect(await rowsOf(page)).toEqual(["only | Succeeded"]);
});

test("the grid reports a failed request, and loads the jobs when the server has recovered", async () => {
  const page = await open("workflows");
  await page.route("**/api/job-results/**", (route) => route.abort());
  await page.getByRole("link", { name: "nightly", exact: true }).click();
  await page.getByText("Could not load all jobs of 4 runs.").waitFor();
  await page.unrouteAll();
  await page.clock.fastForward(10_000);
  await page.getByText("Most failures: load (region: eu), in 2 runs.").waitFor();
});

test("the grid is one Tab stop, in which the arrow keys move between cells", async () => {
  const page = await open("workflows/nightly");
  await page.getByText("Most failures: load (region: eu), in 2 runs.").waitFor();
  await page.getByLabel("Number of runs").press("Tab");
  expect(await focusedLabel(page)).toMatch(/^fourth: Failed after 1m 0s, scheduled for 2026-03-04T/);
  for (const key of ["ArrowLeft", "PageDown", "ArrowUp"]) await page.keyboard.press(key);
  await page.locator(".focused").getByText("load (region: eu) in third: Failed").waitFor();
  await page.keyboard.press("Tab");
  expect(await page.locator(".run-grid :focus").count()).toBe(0);
  for (const key of ["Shift+Tab", "Home"]) await page.keyboard.press(key);
  expect(await focusedLabel(page)).toBe("load (region: eu)");
  for (const key of ["End", "Enter"]) await page.keyboard.press(key);
  await page.waitForURL("**/workflowruns/fourth/load.2/main");
});

test("on a phone, the latest run is in view, and the headers never cover the focus", async () => {
  const page = await open("workflows/long", { viewport: { width: 390, height: 700 } });
  await page.getByText("Most failures: job-20, in 3 runs.").waitFor();
  expect(await page.evaluate("document.documentElement.scrollWidth")).toBe(390);
  expect((await page.locator(".run-grid thead a").last().boundingBox())?.x).toBeLessThan(390);
  await page.getByLabel("Number of runs").press("Tab");
  const keys = [...Array(3).fill("PageDown"), "PageUp", "PageUp", ...Array(12).fill("ArrowLeft")];
  for (const key of keys) await page.keyboard.press(key);
  const isUncovered = `(({ x, y }) => document.activeElement.contains(document.elementFromPoint(x + 4, y + 4)))(
    document.activeElement.getBoundingClientRect())`;
  expect(await page.evaluate(isUncovered)).toBe(true);
});

test("the grid and the retry dialog have no accessibility violations", async () => {
  const page = await open("workflows/nightly", { bypassCSP: true });
  await page.getByText("Most failures: load (region: eu), in 2 runs.").waitFor();
  await page.evaluate(await readFile(createRequire(import.meta.url).resolve("axe-core/axe.min.js"), "utf8"));
  const violations = async () => {
    const found = await page.evaluate<AxeResults>(
      'axe.run({ runOnly: ["wcag2a", "wcag2aa", "wcag21a", "wcag21aa", "wcag22aa", "best-practice"] })',
    );
    return found.violations.map(({ help, nodes }) => [help, ...nodes.slice(0, 3).map(({ html }) => html)]);
  };

  expect(await violations()).toEqual([]);
  await page.emulateMedia({ colorScheme: "dark" });
  expect(await violations()).toEqual([]);
  await page.getByRole("button", { name: "Retry failed runs" }).click();
  await page.getByLabel("Select all").waitFor();
  expect(await violations()).toEqual([]);
});
