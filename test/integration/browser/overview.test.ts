/** What a user sees at a glance: the list of runs, the job graph and the navigation bar. */
import type { Page } from "playwright-core";
import { afterAll, afterEach, beforeAll, expect, onTestFinished, test } from "vitest";
import type { JobSpec } from "#api/kinds/job.ts";
import { annotations } from "#api/labels.ts";
import { runs, workflowActions, workflowRuns, workflows } from "#api/resources.ts";
import { namespace, workflowRun } from "#test/integration/support/cluster.ts";
import { ConsoleFixture } from "./console-fixture.ts";
import { job } from "./sample-workflows.ts";

const gate = (...needs: string[]) => job(needs, { name: "ask", suspend: { message: "Deploy?" } });
const shards = Array.from({ length: 62 }, (_, index) => `shard-${index}`);
const definitions: Record<string, Record<string, JobSpec>> = {
  // A Workflow has at most 64 jobs, and the matrix makes them 100.
  wide: {
    setup: { ...gate(), strategy: { matrix: { n: Array.from({ length: 37 }, (_, n) => n) } } },
    ...Object.fromEntries(shards.map((id) => [id, gate("setup")])),
    report: gate("shard-61"),
  },
  asks: { db: gate() },
  typo: { build: { ...job([], { run: "true" }), "runs-on": "bahs" } },
};

let fixture: ConsoleFixture;
beforeAll(async () => {
  fixture = await ConsoleFixture.start();
  const { cluster } = fixture;
  for (const [name, jobs] of Object.entries(definitions))
    await cluster.create(workflows, { metadata: { name, namespace }, spec: { jobs } });
  await cluster.create(workflowRuns, {
    metadata: { name: "wide-1", namespace },
    spec: { workflowRef: { name: "wide" } },
  });
  await cluster.create(workflowRuns, workflowRun("release", { prod: { uses: "asks" } }));
  await cluster.create(workflowRuns, workflowRun("lost", { ci: { uses: "typo" } }));
  const quick = job([], { suspend: { duration: "1ms" } });
  await cluster.create(workflowRuns, workflowRun("denied", { quick, a: gate(), b: gate(), c: gate() }));
  await cluster.until(workflowRuns, "denied", ({ status }) =>
    ["a", "b", "c"].every((id) => status?.jobs?.[id]?.phase === "Suspended"),
  );
  await cluster.create(workflowActions, {
    metadata: { name: "no", namespace, annotations: { [annotations.creator]: "ann" } },
    spec: {
      workflowRef: { name: "denied" },
      action: "Stop",
      stop: { nodeFieldSelector: "step=ask", message: "<i>not</i> today" },
    },
  });
});
afterAll(() => fixture.stop());
afterEach(() => expect(fixture.pageErrors.splice(0)).toEqual([]));

const phone = { viewport: { width: 390, height: 800 }, hasTouch: true };
const eventually = <T>(read: () => Promise<T>) => expect.poll(read, { timeout: 30_000 });

async function open(path: string, options?: Parameters<ConsoleFixture["open"]>[1]): Promise<Page> {
  const page = await fixture.open(`/ns/default/${path}`, options);
  onTestFinished(() => page.context().close());
  return page;
}

test("the list shows failed jobs, stuck runs, nested gates and called workflows", async () => {
  const page = await open("workflowruns");
  const row = (name: string) => page.getByRole("row").filter({ has: page.getByRole("link", { name, exact: true }) });
  await row("denied").getByText("1/4, 3 rejected").waitFor();
  await row("release").getByText("Gate: Deploy?").waitFor();
  await page.getByText("called by release").waitFor();
  await row("lost")
    .getByText(/^Stuck: .*there is no Runtime bahs$/)
    .click();
  await page.locator(".run-head").getByText("RuntimeNotFound").waitFor();
});

test("the list of Runs shows why a Run cannot start", async () => {
  const spec = { runtime: "bahs", source: { inline: "true" } };
  await fixture.cluster.create(runs, { metadata: { name: "typo", namespace }, spec });
  const page = await open("runs");
  await page.getByText("Stuck: there is no Runtime bahs in namespace default").waitFor();
});

test("a rejected gate names the user", async () => {
  const page = await open("workflowruns/denied/a/ask");
  await page.getByText("1/4 jobs, 3 rejected").waitFor();
  for (const name of ["Failures", "Job a"])
    await page.getByRole("region", { name }).getByText("rejected by krt-local: <i>not</i> today").first().waitFor();
});

/** Opens a page with 100 jobs, and returns ways to measure its graph. */
async function openGraph(path: string, options?: Parameters<typeof open>[1]) {
  const page = await open(path, options);
  const view = page.getByRole("region", { name: "Graph view" });
  await view.getByText("report", { exact: true }).waitFor();
  await view.scrollIntoViewIfNeeded();
  return {
    page,
    view,
    overflow: () => view.evaluate((one) => one.scrollWidth - one.clientWidth + one.scrollHeight - one.clientHeight),
    left: () => view.evaluate((one) => one.scrollLeft),
  };
}

test.each(["workflowruns/wide-1", "workflows/wide"])(
  "the graph of %s fits, and the mouse zooms and pans it",
  async (path) => {
    const { page, view, overflow, left } = await openGraph(path);
    await eventually(overflow).toBe(0);
    const target = view.getByText("shard-32");
    const { x = 0, y = 0 } = (await target.boundingBox()) ?? {};
    await page.mouse.move(x, y);
    await page.keyboard.down("Control");
    for (let count = 0; count < 3; count++) await page.mouse.wheel(0, -100);
    await page.keyboard.up("Control");
    await eventually(left).toBeGreaterThan(300);
    expect(await target.boundingBox()).toMatchObject({ x: expect.closeTo(x, -1), y: expect.closeTo(y, -1) });
    await page.mouse.down();
    const start = await left();
    await page.mouse.move(x + 100, y, { steps: 4 });
    await page.mouse.up();
    expect(await left()).toBeCloseTo(start - 100, -1);
    expect(page.url()).toMatch(new RegExp(`${path}$`));
    await page.getByRole("button", { name: "Fit" }).click();
    await eventually(overflow).toBe(0);
    await page.setViewportSize({ width: 800, height: 400 });
    await eventually(overflow).toBe(0);
    expect((await view.boundingBox())?.height).toBeLessThan(400);
  },
);

test("the keyboard zooms and pans the graph, and a click still opens a job", async () => {
  const { page, view, overflow, left } = await openGraph("workflowruns/wide-1");
  for (let count = 0; count < 3; count++) await view.press("+");
  await eventually(left).toBeGreaterThan(300);
  const start = await left();
  await view.press("ArrowLeft");
  await eventually(left).toBeLessThan(start);
  await view.press("0");
  await eventually(overflow).toBe(0);
  await view.getByText("shard-50").click();
  await page.getByRole("region", { name: "Job shard-50" }).waitFor();
});

test("on a phone, the graph starts readable, can be fitted, two fingers zoom it and one finger pans it", async () => {
  const { page, view, overflow, left } = await openGraph("workflowruns/wide-1", phone);
  expect((await view.getByText("report", { exact: true }).boundingBox())?.height).toBeGreaterThan(15);
  await page.getByRole("button", { name: "Fit" }).click();
  await eventually(overflow).toBe(0);
  await view.scrollIntoViewIfNeeded();
  const { x = 0, y = 0, width = 0, height = 0 } = (await view.boundingBox()) ?? {};
  const center = { x: x + width / 2, y: y + height / 2 };
  const session = await page.context().newCDPSession(page);
  async function touch(...moves: number[][]): Promise<void> {
    for (const [index, offsets] of [...moves, []].entries()) {
      const type = index === 0 ? "touchStart" : offsets.length > 0 ? "touchMove" : "touchEnd";
      const touchPoints = offsets.map((offset, id) => ({ id, x: center.x + offset, y: center.y }));
      await session.send("Input.dispatchTouchEvent", { type, touchPoints });
    }
  }

  await touch([-30, 30], [-60, 60], [-120, 120]);
  await eventually(left).toBeGreaterThan(300);
  const start = await left();
  await touch([0], [40], [80]);
  await eventually(left).toBeLessThan(start);
  expect(await page.evaluate("[visualViewport.scale, document.documentElement.scrollWidth]")).toEqual([1, 390]);
});

test("on a phone, the navigation takes one row and reaches every list", async () => {
  const page = await open("workflowruns", phone);
  expect((await page.getByRole("banner").boundingBox())?.height).toBeLessThan(56);
  await page.getByRole("combobox", { name: "View", exact: true }).selectOption("Workspaces");
  await page.getByLabel("Namespace").fill("other");
  await page.keyboard.press("Enter");
  await page.waitForURL("**/ns/other/persistentworkspaces");
});
