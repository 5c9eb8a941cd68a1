/**
 * Builds the explorer for a scratch repository with uncommitted changes to its statecharts, and uses it in Chromium.
 */
import { execFileSync } from "node:child_process";
import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import type { Browser, Page } from "playwright-core";
import { afterAll, afterEach, beforeAll, expect, test } from "vitest";
import { lifecycles } from "#machines/index.ts";
import { writeExplorer } from "../../../scripts/statecharts-view.ts";
import { startChromium } from "./browser.ts";

const root = mkdtempSync(join(tmpdir(), "explorer-"));
const problems: string[] = [];
let browser: Browser;
let page: Page;
let url: string;

function edit(file: string, change: (text: string) => string): void {
  const text = readFileSync(join(root, file), "utf8");
  expect(change(text), file).not.toBe(text);
  writeFileSync(join(root, file), change(text));
}

beforeAll(async () => {
  for (const path of ["machines", "api", "util", "controllers", "test/model", "package.json"]) {
    cpSync(join(import.meta.dirname, "../../..", path), join(root, path), { recursive: true });
  }

  const git = (...args: string[]) => execFileSync("git", ["-C", root, ...args], { stdio: "ignore" });
  git("init");
  git("add", ".");
  git("-c", "user.name=test", "-c", "user.email=test@example.com", "commit", "--message", "Before");
  edit("machines/step-gate/machine.ts", (text) =>
    text
      .replace('target: "Succeeded"', 'target: "Approved"')
      .replace("Succeeded: {", 'Approved: { description: "Text such as </script><!-- stays text." },\nSucceeded: {'),
  );
  edit("machines/run/machine.ts", (text) => text.replace("assignmentEpoch ?? 0) > 0", "assignmentEpoch ?? 0) > 1"));
  edit("machines/workflow-action/machine.ts", (text) =>
    text
      .replace(
        "guards: {",
        'guards: {\n/** The request is late. */\nisLate: ({ event }) => event.type === "APPLY" && event.now > 5,',
      )
      .replace("APPLY: {", 'APPLY: {\nguard: "isLate",'),
  );
  // A reworded description is not marked as a change.
  edit("machines/session/machine.ts", (text) => text.replace('description: "', 'description: "Reworded. '));
  url = pathToFileURL(await writeExplorer(root, join(root, "out"), "HEAD")).href;
  browser = await startChromium();
  page = await browser.newPage({ viewport: { width: 1440, height: 900 } });
  page.on("pageerror", (error) => problems.push(error.message));
  page.on("request", (request) => request.url().startsWith(url) || problems.push(`requested ${request.url()}`));
  await page.goto(url);
});
afterEach(() => expect(problems.splice(0)).toEqual([]));
afterAll(async () => {
  await browser?.close();
  rmSync(root, { recursive: true, force: true });
});

async function open(name: string): Promise<void> {
  await page.locator(`nav a[href="#${name}"]`).click();
  await page.getByRole("img", { name: `The ${name} statechart` }).waitFor();
}

const button = (name: string | RegExp) => page.getByRole("button", { name, exact: true });
const label = (text: string) => page.locator("svg").getByText(text, { exact: true });
const textsOf = (selector: string) => expect.poll(() => page.locator(selector).allTextContents(), { timeout: 30_000 });

test("every statechart opens and accepts an event", async () => {
  for (const { name } of lifecycles) {
    await open(name);
    await page.locator("svg .event.enabled").first().click();
    await textsOf("aside ol li").toEqual([expect.stringMatching(/→|stays in/)]);
  }
});

test("clicking events runs the real machine, with its guards and its context", async () => {
  await open("run");
  await label("ASSIGN [isDue]").click();
  await label("CLAIM").click();
  await button("FAIL [retryAllowed] → Pending").click();
  await textsOf("aside ol li").toEqual(["ASSIGN → Scheduled", "CLAIM → Running", "FAIL → Pending"]);
  await textsOf("aside pre").toEqual([expect.stringContaining('"attempt": 1')]);
  await button("Undo").click();
  await textsOf("svg .current .sc-name").toEqual(["Running"]);
  await button("Restart").click();
  await textsOf("output").toEqual(["Pending"]);
  expect(await button(/RUNTIME_DELETED \[wasScheduled\]/).isDisabled()).toBe(true);
});

test("the priority numbers in the current state have the color of its name", async () => {
  await open("run");
  const colorOf = (part: string) =>
    page.evaluate<string>(`getComputedStyle(document.querySelector(".current > ${part}")).fill`);
  expect(await colorOf(".sc-order")).toBe(await colorOf(".sc-name"));
  expect(await colorOf(".sc-order")).not.toBe(await colorOf("rect"));
});

test("a button first sends the event that makes its guard true", async () => {
  await open("workflow-run");
  await button("START → Running").click();
  await button(/^JOBS, then JOBS_SUCCEEDED/).click();
  await textsOf("aside ol li").toEqual(["START → Running", "JOBS stays in Running", "JOBS_SUCCEEDED → Succeeded"]);
});

test("an event can be edited, and invalid input is explained", async () => {
  await open("session");
  await page.getByText("Send an event with other data").click();
  await page.getByLabel("Event as JSON").fill("{}");
  await button("Send").click();
  await textsOf('[role="alert"]').toEqual(['The event must be a JSON object with a string field "type".']);
  await page.getByLabel("Event as JSON").fill('{ "type": "DRAIN" }');
  await button("Send").click();
  await page.getByLabel("Sample event").selectOption({ index: 1 });
  await button("Send").click();
  await textsOf("aside ol li").toEqual(["DRAIN is ignored", expect.stringContaining("ANNOUNCED → Open")]);
});

test("the diagram zooms, and a parent state collapses and expands", async () => {
  await open("attempt");
  const size = async () => (await page.locator("svg").boundingBox()) ?? { width: 0, height: 0 };
  const { width } = await size();
  await button("Zoom in").click();
  await expect.poll(async () => (await size()).width).toBe(Math.floor(width * 1.25));
  await button("Fit").click();
  await expect.poll(async () => (await size()).height).toBeLessThan(900);

  await page.locator("svg .sc-parent .sc-name").first().click();
  await page.locator("svg .sc-collapsed").waitFor();
  expect(await page.locator('[data-state="Executing"]').count()).toBe(0);
  await label("[isKnown]").click();
  await textsOf("output").toEqual(["Executing"]);
  await page.locator("svg .sc-collapsed.current").waitFor();
  await page.getByRole("checkbox", { checked: true }).click();
  await textsOf("svg .current .sc-name").toEqual(["Executing"]);
});

test("an event leads to its observer", async () => {
  await open("run");
  await label("ASSIGN [isDue]").click();
  await button(/^controllers\/scheduler\//)
    .first()
    .click();
  await textsOf("dialog mark").toEqual([expect.stringContaining("ASSIGN")]);
  await button("Close").click();
});

test("a transition leads to its source line and to its tests", async () => {
  await open("run");
  await label("TAKE_BACK").click();
  await button(/^machines\/run\/machine\.ts:\d+$/).click();
  await textsOf("dialog mark").toEqual([expect.stringContaining("TAKE_BACK: {")]);
  await button("Close").click();
  await button("machines/run/machine.test.ts").click();
  await textsOf("dialog mark").toEqual([expect.stringContaining('"TAKE_BACK"')]);
  await page.keyboard.press("Escape");
});

test("a changed guard shows the difference in its code, and leads to its source line", async () => {
  await open("run");
  await page
    .getByLabel("Transition", { exact: true })
    .selectOption({ label: "(changed) Pending: RUNTIME_DELETED [wasScheduled] → Failed" });
  await textsOf(".code-diff .removed").toEqual([expect.stringContaining("> 0")]);
  await textsOf(".code-diff .added").toEqual([expect.stringContaining("> 1")]);
  await page.getByRole("figure", { name: "Code of wasScheduled" }).getByRole("button").click();
  await textsOf("dialog mark").toEqual([expect.stringContaining("wasScheduled: (")]);
  await button("Close").click();
});

/** Expects that a part of the page is visible without scrolling. */
async function expectInView(selector: string, panel: string): Promise<void> {
  const isInView = async () => {
    const [part, view] = [await page.locator(selector).first().boundingBox(), await page.locator(panel).boundingBox()];
    if (!part || !view) return false;

    const [x, y] = [part.x + part.width / 2 - view.x, part.y + part.height / 2 - view.y];
    return x > 0 && x < view.width && y > 0 && y < view.height;
  };

  await expect.poll(isInView, { message: selector }).toBe(true);
}

test("a changed statechart opens at its first change, with the code of the new guard", async () => {
  await open("workflow-action");
  await expectInView("svg .event.changed", ".viewport");
  await textsOf(".code-diff .added").toEqual(["+ /** The request is late. */", expect.stringContaining("now > 5")]);
  await expectInView(".code-diff", "aside");
});

test("the diagram follows the current state", async () => {
  await open("job");
  for (const [event, state] of [
    ["INPUTS_RESOLVED → Queued", "Queued"],
    ["DUE → Running", "Running"],
    ["TIME_OUT → Stopping", "Stopping"],
    ["Restart", "Waiting"],
  ] as const) {
    await button(event).click();
    await textsOf("output").toEqual([expect.stringContaining(state)]);
    await expectInView("svg .current > .sc-name", ".viewport");
  }
});

test("switching the revision replays the same events on the other machine", async () => {
  // A retried job restores its gates, and a run that cannot reuse ends them, so both use the changed code too.
  await textsOf("nav a:has(.changed)").toEqual([
    "run changed",
    "workflow-run changed",
    "job changed",
    "job-workflow changed",
    "step-gate changed",
    "workflow-action changed",
  ]);
  await open("step-gate");
  await label("[hasNoDefaultAnswer]").click();
  await label("RESUME").click();
  await textsOf("output").toEqual(["Approved"]);
  await textsOf("svg .added .sc-name").toEqual(["Approved"]);
  await textsOf("svg .event.changed").toEqual(["RESUME"]);
  await page.getByText("target: Succeeded → Approved").waitFor();
  await page.getByText("Text such as </script><!-- stays text.").waitFor();

  await page.getByRole("radio", { name: "Before HEAD" }).check();
  await textsOf("output").toEqual(["Succeeded"]);
  expect(await page.locator('[data-state="Approved"]').count()).toBe(0);
  await button(/^machines\/step-gate\/machine\.ts:\d+$/).click();
  await textsOf("dialog li:has(mark) + li").toEqual([expect.stringContaining('target: "Succeeded"')]);
  await button("Close").click();
  await page.getByRole("radio", { name: "After working tree" }).check();
});

test("the page exports the same JSON as the command", async () => {
  await open("run");
  const href = await page.getByRole("link", { name: "Export for Stately" }).getAttribute("href");
  const exported = await (await fetch(href ?? "")).json();
  expect(exported).toEqual(JSON.parse(readFileSync(join(root, "out/run.json"), "utf8")));
  expect(exported).toMatchObject({ id: "run", initial: "Pending", states: { serving: { initial: "Ready" } } });
});

test("a ref that does not exist is reported", async () => {
  await expect(writeExplorer(root, join(root, "other"), "missing")).rejects.toThrow('"missing" is not a commit');
});
