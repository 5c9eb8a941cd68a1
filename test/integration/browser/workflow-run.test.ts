import { readFile } from "node:fs/promises";
import { gzipSync } from "node:zlib";
import type { Locator, Page } from "playwright-core";
import { afterAll, afterEach, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import type { JobSpec } from "#api/kinds/job.ts";
import { actions, runs, workflowRuns, workflows } from "#api/resources.ts";
import { createClient } from "#clients/client.ts";
import { serveSingleUserConsole } from "#console/server/single-user-console.ts";
import { httpTransport } from "#kube/http-transport.ts";
import { systemClock, systemRandom } from "#system/adapters.ts";
import { silentLogger } from "#system/silent-logger.ts";
import { bashRun, namespace, workflowRun } from "#test/integration/support/cluster.ts";
import { krtInProcess } from "#test/integration/support/krt-in-process.ts";
import { ConsoleFixture } from "./console-fixture.ts";
import { proxyTo } from "./proxy.ts";
import { ci, deploy, expression, job } from "./sample-workflows.ts";

let fixture: ConsoleFixture;
beforeAll(async () => {
  fixture = await ConsoleFixture.start();
  for (const workflow of [deploy, ci]) await fixture.cluster.create(workflows, workflow);
  const spec = { workflowRef: { name: "ci" }, inputs: { branch: "main" } };
  await fixture.cluster.create(workflowRuns, { metadata: { name: "ci-1", namespace }, spec });
  await fixture.cluster.workflowFinished("ci-1", 100_000);
});
afterAll(() => fixture.stop());
afterEach(() => expect(fixture.pageErrors.splice(0)).toEqual([]));

const laptop = { width: 1366, height: 768 };
const phone = { width: 375, height: 700 };
const testError = "src/cart.test.ts:42: expected the total to be 30, but it was 29.99";
const migrationError = 'psql: relation "users" already exists';
const eventually = <T>(read: () => Promise<T>) => expect.poll(read, { timeout: 30_000 });

async function open(path: string, viewport = laptop): Promise<Page> {
  const page = await fixture.open(`/ns/default/workflowruns/${path}`, { viewport });
  onTestFinished(() => page.context().close());
  return page;
}

async function finished(name: string, jobs: Record<string, JobSpec>): Promise<void> {
  await fixture.cluster.create(workflowRuns, workflowRun(name, jobs));
  await fixture.cluster.workflowFinished(name);
}

const region = (page: Page, name: string) => page.getByRole("region", { name, exact: true });
const navigation = (page: Page, name: string) => page.getByRole("navigation", { name, exact: true });
const logLine = (page: Page, text: string) => page.getByRole("log").getByText(text);
const lineNumber = (page: Page, number: number) =>
  page.getByRole("log").getByRole("button", { name: `${number}`, exact: true });
const focusedText = (page: Page) => page.evaluate<string>("document.activeElement.innerText");

/** Waits until the element is on the screen, and is neither covered nor scrolled out of its container. */
async function expectOnScreen(locator: Locator): Promise<void> {
  const isOnScreen = async () => {
    const { x = -1, y = -1, height = 0 } = (await locator.boundingBox()) ?? {};
    const hit = await locator.page().evaluateHandle(`document.elementFromPoint(${x + 2}, ${y + height - 2})`);
    return locator.evaluate((element, other) => element.contains(other), hit);
  };

  await eventually(isOnScreen).toBe(true);
}

async function confirm(scope: Page | Locator, label: string): Promise<void> {
  await scope.getByRole("button", { name: label, exact: true }).click();
  await scope.getByRole("dialog").getByRole("button", { name: label, exact: true }).click();
}

test("a long list of jobs starts with its failures, and a graph with four columns fits on a laptop", async () => {
  const quick = (...needs: string[]) => ({ "runs-on": "bash", needs, steps: [{ suspend: { duration: "1ms" } }] });
  const builds = Object.fromEntries(Array.from({ length: 14 }, (_, index) => [`build-${index}`, quick("setup")]));
  const unit = { ...quick("setup"), steps: [{ run: "exit 1" }] };
  await finished("long", { setup: quick(), ...builds, unit, publish: quick("unit"), notify: quick("publish") });
  const page = await open("long");
  await eventually(() => navigation(page, "Jobs").locator(".name").first().textContent()).toBe("unit");
  const graph = navigation(page, "Job graph");
  for (const name of ["setup", "unit", "notify"]) await expectOnScreen(graph.getByText(name, { exact: true }));
  await eventually(() => graph.evaluate((element) => element.scrollWidth - element.clientWidth)).toBe(0);
});

test("the log of a retried Run marks where each attempt starts", async () => {
  await fixture.cluster.create(
    runs,
    bashRun("twice", "echo hi; exit 1", { retryPolicy: { maxAttempts: 2, backoff: "1ms" } }),
  );
  await fixture.cluster.finished("twice");
  const page = await fixture.open("/ns/default/runs/twice", { viewport: laptop });
  onTestFinished(() => page.context().close());
  await eventually(() => page.locator(".attempt-start").allTextContents()).toEqual(["Attempt 1", "Attempt 2"]);
});

describe("a run with 35 jobs, a matrix, a called Workflow and two failures", () => {
  test.each(Object.entries({ laptop, phone }))(
    "on a %s, each error is visible at once and one click from its log line",
    async (_, viewport) => {
      const page = await open("ci-1", viewport);
      await page.getByText("33/35 jobs, 2 failed").waitFor();
      const failures = region(page, "Failures");
      for (const error of [testError, migrationError]) await expectOnScreen(failures.getByText(error, { exact: true }));
      expect(await failures.getByRole("listitem").count()).toBe(2);
      expect(await failures.textContent()).toContain("staging › migrate › Apply migrations");
      expect(await page.locator("main").textContent()).not.toContain("did not succeed");
      expect(await page.evaluate("document.documentElement.scrollWidth")).toBe(viewport.width);
      for (const error of [testError, migrationError]) {
        await failures.getByText(error).click();
        await expectOnScreen(page.locator(".line.current").getByText(error));
        expect(await page.evaluate("document.documentElement.scrollWidth")).toBe(viewport.width);
      }
    },
  );

  test("krt ends its summary with the same errors", async () => {
    const { out } = await krtInProcess(fixture.cluster.cluster.kubeconfig, ["workflow", "watch", "ci-1"]);
    expect(out.split("\n\n").at(-2)?.split("\n")).toEqual(
      expect.arrayContaining([
        `test.18/unit (node: 22, os: windows, shard: 4) failed: ${testError}`,
        expect.stringMatching(/^staging\/migrate\/apply failed: exit code \d+$/),
        `  end of stderr: ${migrationError}`,
      ]),
    );
    expect(out).not.toContain("PASS");
  });

  test("the overview has the run-name, the inputs with their defaults, annotations and summaries", async () => {
    const page = await open("ci-1");
    await page.getByRole("heading", { name: "Test main ci-1" }).waitFor();
    const inputs = page.getByRole("list", { name: "Inputs" }).getByRole("listitem");
    await eventually(() => inputs.allInnerTexts()).toEqual(["coverage false", "branch main"]);
    await region(page, "Summary of build › Compile main").getByRole("cell", { name: "96 kB" }).waitFor();
    // The link is in a separate paragraph only if the log has kept the blank line after the table.
    await page.locator(".markdown > p").getByRole("link", { name: "size budget" }).waitFor();
    await region(page, "Annotations").getByText("src/db.ts:7: connect() is deprecated").click();
    await page.getByRole("heading", { name: "build › Compile main" }).waitFor();
  });

  test("a matrix lists its instances with their values, failures first", async () => {
    const page = await open("ci-1/test");
    const instances = navigation(page, "Matrix instances").getByRole("link");
    await eventually(() => instances.count()).toBe(30);
    expect(await instances.first().textContent()).toMatch(/Failed.*node: 22, os: windows, shard: 4/);
    await instances.first().click();
    await expectOnScreen(logLine(page, testError));
    const { y = 0, height = 0 } = (await page.getByRole("log").boundingBox()) ?? {};
    expect(laptop.height - (y + height), "the space below the log").toSatisfy((gap: number) => gap >= 0 && gap < 32);
    await navigation(page, "Jobs").getByRole("link", { name: "29 succeeded" }).waitFor();
  });

  test("a called Workflow shows its jobs, and its page refers to the parent instead of offering a Retry", async () => {
    const page = await open("ci-1/staging");
    await navigation(page, "Called jobs")
      .getByRole("link", { name: /Failed migrate/ })
      .waitFor();
    const staging = navigation(page, "Jobs").getByRole("listitem").filter({ hasText: "staging" });
    await staging
      .getByRole("listitem")
      .getByRole("link", { name: /^Succeeded backup/ })
      .waitFor();
    await page.getByRole("button", { name: "Retry" }).waitFor();
    const permissions = page.waitForResponse(/\/api\/rights\//);
    await page.getByRole("link", { name: /^ci-1-staging/ }).click();
    await permissions;
    await page.getByText("To run it again, retry ci-1.").waitFor();
    await region(page, "Failures").getByText(migrationError, { exact: true }).waitFor();
    expect(await page.getByRole("button", { name: /Retry|Re-run/ }).count()).toBe(0);
  });

  test("the timeline separates waiting from running, and marks the critical path", async () => {
    const page = await open("ci-1");
    const row = (name: string) => region(page, "Timeline").locator(`a[title^="${name}: waited"]`);
    const isCritical = async (name: string) => (await row(name).textContent())?.includes("on the critical path");
    for (const name of ["build", "build › Compile main", "notify"]) expect(await isCritical(name), name).toBe(true);
    const parallel = await Promise.all(["lint", "docs", "test", "staging"].map(isCritical));
    expect(parallel.filter(Boolean)).toHaveLength(1);
    for (const kind of ["waiting", "running"])
      await row("build").locator(`.is-${kind}`).first().waitFor({ state: "attached" });
    expect(await row("lint › Lint").count()).toBe(0);
    await page.getByLabel("Show all steps").check();
    await row("lint › Lint").waitFor();
  });

  test("the graph and the timeline show the same duration", async () => {
    const page = await open("ci-1");
    const box = navigation(page, "Job graph")
      .getByRole("link")
      .filter({ has: page.getByText("staging", { exact: true }) });
    const row = region(page, "Timeline").locator('a[title^="staging: waited"]');
    expect(await row.locator(".time").textContent()).toBe(await box.locator(".time").textContent());
  });

  test("the job list and the log are one Tab stop each, and navigation keeps the focus and the scroll position", async () => {
    const page = await open("ci-1/test", { width: 1366, height: 500 });
    await navigation(page, "Matrix instances").getByRole("link").last().waitFor();
    await navigation(page, "Jobs").locator("[aria-current]").focus();
    await page.evaluate("scrollTo(0, 100)");
    await page.keyboard.press("ArrowDown");
    await page.keyboard.press("Enter");
    await logLine(page, testError).waitFor();
    expect(await focusedText(page)).toContain("22, windows, 4");
    expect(await page.evaluate("scrollY")).toBe(100);
    await page.getByRole("button", { name: "Skip job" }).waitFor();
    const stops: string[] = [];
    for (let count = 0; count < 8; count++) {
      await page.keyboard.press("Tab");
      stops.push(await page.evaluate<string>("document.activeElement.ariaLabel ?? document.activeElement.innerText"));
    }

    const output = expect.stringMatching(/^Output/);
    expect(stops).toEqual([
      "view Run",
      "Show script",
      "Skip job",
      "Re-run job",
      "Search the log",
      "Timestamps",
      output,
      expect.stringMatching(/^Statechart/),
    ]);
    for (const key of ["Shift+Tab", "ArrowDown", "Enter"]) await page.keyboard.press(key);
    await page.waitForURL(/line=157$/);
  });

  test("the first page is under 250 kB compressed", async () => {
    const page = await open("ci-1/lint");
    await logLine(page, "no problems").waitFor();
    const urls = await page.evaluate<string[]>("performance.getEntriesByType('resource').map(({ name }) => name)");
    const assets = [page.url(), ...urls.filter((url) => url.includes("/assets/"))];
    const sizes = await Promise.all(assets.map(async (url) => gzipSync(await (await fetch(url)).bytes()).length));
    expect(assets.some((url) => url.endsWith(".js"))).toBe(true);
    expect(sizes.reduce((sum, size) => sum + size)).toBeLessThan(250_000);
  });
});

test("a log folds groups, shows timestamps, wraps lines and can be downloaded", async () => {
  const long = "x".repeat(600);
  const run = `echo ::group::Setup; echo hidden; echo ::endgroup::; echo ::group::Tests; echo ::error::broken; echo ::endgroup::; echo ${long}`;
  await finished("tools", { one: job([], { name: "print", run }) });
  const page = await open("tools");
  const log = page.getByRole("log");
  await logLine(page, "Error: broken").waitFor();
  await logLine(page, long).waitFor();
  expect(await logLine(page, "hidden").count()).toBe(0);
  await log.getByRole("button", { name: "Setup" }).click();
  await logLine(page, "hidden").waitFor();
  await log.getByRole("button", { name: "Setup" }).click();
  await page.getByLabel("Search the log").fill("hidden");
  await logLine(page, "hidden").waitFor();

  const overflows = () => log.evaluate(({ scrollWidth, clientWidth }) => scrollWidth > clientWidth);
  expect(await overflows()).toBe(false);
  await page.getByRole("button", { name: "Wrap" }).click();
  await eventually(overflows).toBe(true);

  const [download] = await Promise.all([
    page.waitForEvent("download"),
    page.getByRole("button", { name: "Download" }).click(),
  ]);
  expect(await readFile(await download.path(), "utf8")).toMatch(/^::group::Setup\nhidden\n.*\nx{600}\n$/s);
  await page.getByRole("button", { name: "Timestamps" }).click();
  expect(await log.locator("time").first().textContent()).toMatch(/^\d\d:\d\d:\d\d\.\d{3}$/);
});

test("a failed log without annotations opens at the line that looks like an error", async () => {
  await finished("plain", {
    one: job([], { name: "check", run: "seq 200; echo 'TypeError: no cart'; seq 200; exit 1" }),
  });
  const page = await open("plain");
  await region(page, "Failures").getByText("TypeError: no cart").waitFor();
  await expectOnScreen(logLine(page, "TypeError: no cart"));
});

test("an error and its link open a line that arrives late, and a search scrolls to each match in a long line", async () => {
  const padding = "$(printf %06000d 0)";
  const run = `echo "${padding} Needle ${padding} NEEDLE"; seq 1500; echo 'KeyError: price'; exit 1`;
  await finished("late", { load: job([], { name: "rows", run }) });
  const page = await open("late?view=overview", phone);
  await region(page, "Failures").locator("[href*='line=1502']").click();
  await expectOnScreen(logLine(page, "KeyError: price"));
  await page.reload();
  await expectOnScreen(logLine(page, "KeyError: price"));
  // An error has no line until the server has read its log.
  await page.goto(page.url().replace("&line=1502", ""));
  await expectOnScreen(logLine(page, "KeyError: price"));

  const search = page.getByLabel("Search the log");
  const match = (text: RegExp) => page.locator("mark.current", { hasText: text });
  await search.fill("needle");
  await expectOnScreen(match(/Needle/));
  await page.getByRole("button", { name: "Wrap" }).click();
  await search.press("Enter");
  await expectOnScreen(match(/NEEDLE/));
});

test("a failed job leads with its final error, labels a guess, and skips a tolerated step", async () => {
  const lint = { name: "lint", run: "echo 'Error: style nit'; exit 1", "continue-on-error": true };
  const pack = { name: "pack", run: "echo 'ERROR: cache not found' >&2; seq 200 >&2; cp missing-file out" };
  await finished("misleading", { one: job([], lint, pack) });
  const page = await open("misleading");
  await eventually(() => region(page, "Failures").getByRole("link").allTextContents()).toEqual([
    expect.stringMatching(/end of stderr.*cp: .*missing-file/),
    expect.stringMatching(/possible cause.*cache not found/),
  ]);
  await expectOnScreen(page.locator(".line").getByText(/cp: .*missing-file/));
});

test("a failed matrix shows each cause once", async () => {
  const run = `[ ${expression("matrix.n")} = 3 ] && echo 'duplicate key' >&2 || echo 'warehouse is down' >&2; exit 1`;
  const strategy = { "fail-fast": false, matrix: { n: [1, 2, 3, 4] } };
  await finished("grouped", { load: { ...job([], { name: "copy", run }), strategy } });
  const page = await open("grouped");
  await eventually(async () => (await region(page, "Failures").getByRole("listitem").allTextContents()).sort()).toEqual(
    [expect.stringContaining("duplicate key"), expect.stringMatching(/warehouse is down.*2 more failed like this/)],
  );
});

test("errors that differ in a name with a digit, or only before their last line, are all shown", async () => {
  const n = expression("matrix.n");
  const run = `[ ${n} = 5 ] && echo 'no module psycopg2' >&2 || echo 'no module s3fs' >&2; echo 'make: *** Error 1' >&2; exit 2`;
  const strategy = { "fail-fast": false, matrix: { n: [1, 2, 5] } };
  await finished("two-causes", { shard: { ...job([], { name: "work", run }), strategy } });
  const page = await open("two-causes");
  const failures = region(page, "Failures").getByRole("listitem");
  await failures.filter({ hasText: "psycopg2" }).waitFor();
  await failures.filter({ hasText: /s3fs.*1 more failed like this/ }).waitFor();
  expect(await failures.count()).toBe(2);
});

test("a summary cannot run scripts, load images or add forms", async () => {
  const markdown = `<img src=x onerror=alert(1)><script>alert(1)</script><form><input name=token></form>\n\n[run](javascript:alert(1)) <b onclick=alert(1) style=color:red>safe</b>`;
  await finished("hostile", {
    one: job([], { name: "write", run: `cat >$GITHUB_STEP_SUMMARY <<'END'\n${markdown}\nEND` }),
  });
  const page = await open("hostile");
  const summary = region(page, "Summary").locator(".markdown");
  await summary.getByText("safe").waitFor();
  const note =
    '<span class="dim missing-image">Cannot show "image": x is not a PNG, JPEG, GIF, WebP or SVG file</span>';
  expect((await summary.innerHTML()).replaceAll("\n", "")).toBe(`<p>${note}</p><p></p><p>run <b>safe</b></p>`);
});

test("a link to a line opens the same log after a Retry, and earlier attempts can be selected", async () => {
  const counter = `${fixture.cluster.directory}/attempts`;
  const count = {
    name: "count",
    run: `echo >>${counter}; n=$(wc -l <${counter}); echo "output of attempt $n"; [ $n -gt 1 ]`,
  };
  await fixture.cluster.create(actions, {
    metadata: { name: "counted", namespace },
    spec: { steps: [{ name: "first", run: "echo first" }, count] },
  });
  const jobs = { inner: job([], { name: "use", uses: "counted" }) };
  await fixture.cluster.create(workflows, { metadata: { name: "flaky", namespace }, spec: { jobs } });
  await finished("retried", { call: { uses: "flaky" } });
  const page = await open("retried/call%2Finner");
  await lineNumber(page, 1).click();
  const link = page.url();
  await confirm(page, "Retry");
  await logLine(page, "output of attempt 2").waitFor();
  await page.goto(link);
  await page.locator(".line.current").getByText("output of attempt 1").waitFor();
  await page.goto(link.replace(/\?.*/, "?attempt=1"));
  await logLine(page, "output of attempt 1").waitFor();
});

test("one job or all jobs can be re-run, and each attempt keeps its log", async () => {
  const say = job([], { name: "say", run: `echo "attempt ${expression("run.attempt")}"` });
  await finished("again", { a: say, b: say });
  const attemptsAfter = async (attempt: number) => {
    const { status } = await fixture.cluster.until(
      workflowRuns,
      "again",
      (run) => run.status?.attempt === attempt && run.status.phase === "Succeeded",
    );
    return [status?.jobs?.a?.attempt, status?.jobs?.b?.attempt];
  };

  const page = await open("again/a");
  await lineNumber(page, 1).click();
  const link = page.url();
  await page.getByRole("button", { name: "Re-run job", exact: true }).click();
  await page
    .getByRole("dialog")
    .getByText(/Cleanup jobs.*also run again/)
    .waitFor();
  await page.getByRole("dialog").getByRole("button", { name: "Re-run job", exact: true }).click();
  expect(await attemptsAfter(2)).toEqual([2, 1]);
  await logLine(page, "attempt 2").waitFor();
  await confirm(page, "Re-run all jobs");
  expect(await attemptsAfter(3)).toEqual([3, 2]);
  await logLine(page, "attempt 3").waitFor();
  await navigation(page, "Attempts").getByRole("link", { name: "2" }).click();
  await logLine(page, "attempt 2").waitFor();
  await page.goto(link);
  await page.locator(".line.current").getByText("attempt 1").waitFor();
});

test("each attempt of a retried step has a separate log", async () => {
  const flag = `${fixture.cluster.directory}/tried`;
  const run = `if [ -e ${flag} ]; then echo second try; else touch ${flag}; echo first try; exit 1; fi`;
  await finished("step-retry", { one: job([], { name: "flaky", run, retry: { attempts: 2, backoff: "10ms" } }) });
  const page = await open("step-retry");
  await logLine(page, "second try").waitFor();
  await navigation(page, "Step attempts").getByRole("link", { name: "1" }).click();
  await logLine(page, "first try").waitFor();
  expect(await logLine(page, "second try").count()).toBe(0);
});

test("a gate in a called Workflow is visible on its parent on a phone, selects no answer, and can be rejected", async () => {
  const suspend = { message: "Drop the old table?", outputs: { drop: { options: ["yes", "no"] } } };
  const jobs = { cleanup: job([], { name: "ask", suspend }) };
  await fixture.cluster.create(workflows, { metadata: { name: "asks", namespace }, spec: { jobs } });
  await fixture.cluster.create(workflowRuns, workflowRun("parent", { prod: { uses: "asks" } }));
  const page = await open("parent", phone);
  const gate = region(page, "Gate prod › cleanup › ask");
  expect(await gate.getByLabel("drop").inputValue()).toBe("");
  await expectOnScreen(gate.getByRole("button", { name: "Approve" }));
  expect(await page.evaluate("document.documentElement.scrollWidth")).toBe(phone.width);
  await gate.getByRole("button", { name: "Approve" }).click();
  await gate.locator("select:user-invalid").waitFor();
  await gate.getByRole("button", { name: "Reject" }).click();
  await gate.getByLabel("Reason").fill("still in use");
  await gate.getByRole("dialog").getByRole("button", { name: "Reject" }).click();
  await region(page, "Failures").getByText("still in use").waitFor();
  expect((await fixture.cluster.workflowFinished("parent")).status?.phase).toBe("Failed");
});

test("while the cluster is unreachable, the page does not claim that a run is running or live, and it recovers", async () => {
  const proxy = await proxyTo(fixture.cluster.cluster.url);
  const ports = { clock: systemClock, random: systemRandom };
  const credentials = async () => ({ headers: { authorization: `Bearer ${await fixture.cluster.token()}` } });
  const transport = httpTransport({ ...ports, server: proxy.url, credentials, logger: silentLogger });
  const served = await serveSingleUserConsole(
    { ...ports, client: createClient(transport), server: proxy.url, namespace },
    0,
    false,
  );
  const context = await fixture.browser.newContext();
  onTestFinished(async () => {
    await context.close();
    await served.close();
    await transport.close();
    proxy.close();
  });
  await fixture.cluster.create(
    workflowRuns,
    workflowRun("outage", { one: job([], { name: "wait", run: "echo up; sleep 600" }) }),
  );
  const page = await context.newPage();
  await page.goto(served.link);
  await page.getByRole("link", { name: "outage", exact: true }).click();
  await page.getByText("1 line · live").waitFor();
  const phase = () => page.locator(".facts .phase").textContent();

  proxy.cut();
  await page.getByText("The cluster is not responding.").waitFor();
  expect(await phase()).toMatch(/Unknown \(was Running\)$/);
  expect(await page.getByText("· live").or(page.locator(".spin")).count()).toBe(0);
  const second = await context.newPage();
  await second.goto(page.url());
  await second.getByText("Cannot reach the cluster").waitFor();

  proxy.restore();
  await eventually(phase).toMatch(/Running$/);
  await logLine(second, "up").waitFor();
});
