/** The lists, the Workflow page and the Run page, in `krt console` and in the shared console. */
import { readFile } from "node:fs/promises";
import { createRequire } from "node:module";
import type { AxeResults } from "axe-core";
import type { Page } from "playwright-core";
import { afterAll, afterEach, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { WebSocket } from "ws";
import { gatewayAddress } from "#api/gateway/api.ts";
import type { Run } from "#api/kinds/run.ts";
import type { WorkflowSpec } from "#api/kinds/workflow.ts";
import { runs, workflowRuns, workflows } from "#api/resources.ts";
import { page as pageFiles } from "#console/assets/page.ts";
import { intentHeader } from "#console/protocol.ts";
import { assetsOf } from "#console/server/assets.ts";
import type { Console } from "#console/server/server.ts";
import { serveSingleUserConsole } from "#console/server/single-user-console.ts";
import { type Connection, currentSearchContext, openConnection } from "#sdk/cluster/connection.ts";
import { type Cluster, connect } from "#sdk/index.ts";
import { performAction } from "#sdk/workflows/action-request.ts";
import { systemClock as clock, systemRandom as random } from "#system/adapters.ts";
import { bashRun, namespace, workflowRun } from "#test/integration/support/cluster.ts";
import { ConsoleFixture } from "./console-fixture.ts";
import { certificate, SkippingClock, startSharedConsole, type Tokens } from "./shared-console.ts";

let fixture: ConsoleFixture;
let connection: Connection;
let sdk: Cluster;
let shared: Console;
const tokens: Tokens = new Map();
const sharedClock = new SkippingClock();

const job = (run: string) => ({ "runs-on": "bash", steps: [{ name: "say", run }] });
const gate = (message: string) => ({ "runs-on": "bash", steps: [{ name: "ask", suspend: { message } }] });
const question = "Deploy this release to all production clusters in every region now?";
const definitions: Record<string, WorkflowSpec> = {
  ci: {
    on: { schedule: [{ cron: "0 3 29 2 *" }] },
    inputs: { branch: { default: "main" }, shards: { type: "number", default: 2 } },
    jobs: { build: job("true"), lint: job("true"), test: { ...job("true"), needs: ["build"] } },
  },
  "ci-docs": {
    name: "Documentation",
    "run-name": "Check links",
    inputs: { branch: { default: "main" } },
    jobs: { docs: job("true") },
  },
  approve: { jobs: { approve: gate(question) } },
};
const handler = `
def handle(event, context):
  if event.get("fail"): raise ValueError("no such customer")
  if event.get("large"): return "x" * 300000
  text = "<img src=x onerror=alert(1)> token: " + str(context.headers.get("authorization"))
  return context.response(text, status=401, headers={"content-type": "text/html", "set-cookie": "stolen=1"})
`;

beforeAll(async () => {
  fixture = await ConsoleFixture.start();
  const { cluster } = fixture;
  const { kubeconfig } = cluster.cluster;
  connection = openConnection({ kubeconfig }, currentSearchContext());
  sdk = await connect({ kubeconfig });
  await fixture.console.close();
  fixture.console = await serveSingleUserConsole({ ...connection, clock, random }, 0, false);
  shared = await startSharedConsole(cluster.transport, tokens, {
    assets: assetsOf(await pageFiles()),
    clock: sharedClock,
  });

  for (const [name, spec] of Object.entries(definitions)) {
    await cluster.create(workflows, { metadata: { name, namespace }, spec });
  }

  for (const [name, workflow, branch] of [
    ["ci-1", "ci", "main"],
    ["ci-10", "ci", "maintenance"],
    ["ci-docs-1", "ci-docs", "docs"],
  ] as const) {
    await sdk.createWorkflowRun({ workflowRef: { name: workflow }, inputs: { branch } }, { name });
  }

  await cluster.create(workflowRuns, workflowRun("release", { ship: { uses: "approve" } }));
  await cluster.create(workflowRuns, workflowRun("halted", { ask: gate("Continue?") }));
  await cluster.until(workflowRuns, "halted", ({ status }) => status?.jobs?.ask?.phase === "Suspended");
  await performAction({ namespace, name: "halted", action: "Stop" }, { client: cluster.client, clock, random });
  const source = { inline: handler, inlinePath: "main.py" };
  await sdk.deployFunction("lookup", { runtime: "bash", source, mode: { function: { handler: "main.handle" } } });
  (await sdk.openSession({ runtime: "bash", name: "lab" })).disconnect();
  await Promise.all(["ci-1", "ci-10", "ci-docs-1", "halted"].map((name) => cluster.workflowFinished(name)));
});
afterAll(async () => {
  await Promise.all([shared.close(), sdk.close(), connection.close()]);
  await fixture.stop();
});
afterEach(() => expect(fixture.pageErrors.splice(0)).toEqual([]));

const phone = { viewport: { width: 360, height: 700 } };
const eventually = <T>(read: () => Promise<T>) => expect.poll(read, { timeout: 30_000 });
const region = (page: Page, name: string) => page.getByRole("region", { name, exact: true });
const button = (page: Page, name: string) => page.getByRole("button", { name, exact: true });
const names = async (page: Page) => (await page.locator("tbody th > a:first-child").allInnerTexts()).sort();
const focusedText = (page: Page) => page.evaluate<string>("document.activeElement.innerText");

async function open(path: string, options?: Parameters<ConsoleFixture["open"]>[1]): Promise<Page> {
  const page = await fixture.open(`/ns/default/${path}`, options);
  onTestFinished(() => page.context().close());
  return page;
}

/** Logs in to the shared console as a user who has access to the default namespace. */
async function openShared(path: string, token: string): Promise<Page> {
  tokens.set(token, [namespace, gatewayAddress.namespace]);
  const page = await (await fixture.browser.newContext({ ignoreHTTPSErrors: true })).newPage();
  onTestFinished(() => page.context().close());
  await page.goto(`https://localhost:${shared.port}/ns/default/${path}`);
  await page.getByLabel("Token").fill(token);
  await button(page, "Log in").click();
  await button(page, "Log out").waitFor();
  return page;
}

async function openTerminal(page: Page): Promise<void> {
  await button(page, "Open terminal").click();
  await region(page, "Terminal").getByText("Connected").waitFor();
}

const terminalText = (page: Page, text: string | RegExp) => page.locator(".xterm-rows").getByText(text);
const type = (page: Page, command: string) => page.keyboard.type(`${command}\n`);

describe("lists", () => {
  test("runs are found by name, input and date, and the URL keeps the filters", async () => {
    const page = await open("workflowruns", { timezoneId: "UTC" });
    await page.getByLabel("Search").fill("ci-1");
    await eventually(() => names(page)).toEqual(["ci-1", "ci-10"]);
    await page.getByLabel("Input").fill("branch=main");
    await eventually(() => names(page)).toEqual(["ci-1"]);
    const created = (await fixture.cluster.get(workflowRuns, "ci-1")).metadata.creationTimestamp ?? "";
    const day = (offset: number) => new Date(Date.parse(created) + offset * 86_400_000).toISOString().slice(0, 10);
    for (const [label, offset] of [
      ["From", 1],
      ["To", -1],
    ] as const) {
      await page.getByLabel(label, { exact: true }).fill(day(offset));
      await page.getByText("No results match the filters.").waitFor();
      await page.getByLabel(label, { exact: true }).fill("");
    }

    for (const label of ["From", "To"]) await page.getByLabel(label, { exact: true }).fill(day(0));
    await eventually(() => names(page)).toEqual(["ci-1"]);
    expect(new URL(page.url()).search).toBe(`?q=ci-1&input=branch%3Dmain&from=${day(0)}&to=${day(0)}`);
    await page.reload();
    await eventually(() => names(page)).toEqual(["ci-1"]);
  });

  test("a run with a run-name is found by the name in its Workflow's spec", async () => {
    const page = await open("workflowruns?q=documentation");
    await eventually(() => names(page)).toEqual(["Check links"]);
  });

  test("a stopped run reads Stopped, and does not count as failed", async () => {
    const page = await open("workflowruns?phase=Stopped");
    await page.getByRole("row", { name: /^Stopped halted/ }).waitFor();
    await page.getByLabel("Phase").selectOption("Failed");
    await page.getByText("No results match the filters.").waitFor();
  });

  test("on a phone, Waiting for me shows the gate of a called workflow on its caller", async () => {
    const page = await open("workflowruns", phone);
    await page.getByLabel("Waiting for me").check();
    await eventually(() => names(page)).toEqual(["release"]);
    await page.getByRole("link", { name: `Gate: ${question}` }).click();
    await region(page, "Waiting gates").getByText(question).waitFor();
  });

  test("Waiting for me omits the runs that the user may not resume", async () => {
    const page = await openShared("workflowruns", "viewer");
    await page.getByRole("link", { name: "release", exact: true }).waitFor();
    tokens.set("viewer", []);
    await page.getByLabel("Waiting for me").check();
    await page.getByText("No results match the filters.").waitFor();
  });

  test("the Runs of ci-1 do not include the Runs of ci-10", async () => {
    const page = await open("runs?workflowRun=ci-1");
    await eventually(() => page.getByRole("cell", { name: /^ci-/ }).allInnerTexts()).toEqual(["ci-1", "ci-1", "ci-1"]);
  });

  test("a long table is one Tab stop, and keeps its focus and scroll position", async () => {
    const waitingRun = (name: string) => fixture.cluster.create(runs, bashRun(name, "true", { runtime: "absent" }));
    for (let index = 100; index < 250; index++) await waitingRun(`row-${index}`);
    const page = await open("runs?q=row-");
    await page.getByText(/^150 of/).waitFor();
    await page.getByLabel("To", { exact: true }).focus();
    while ((await page.locator("tbody :focus").count()) === 0) await page.keyboard.press("Tab");
    await page.keyboard.press("ArrowRight");
    expect(await focusedText(page)).toBe("absent");
    expect(await page.locator("tbody a:not([tabindex='-1'])").count()).toBe(1);
    const focusedRow = page.locator("tr:focus-within");
    for (const [key, index] of [
      ["End", "151"],
      ["PageUp", "141"],
      ["ArrowUp", "140"],
    ] as const) {
      await page.keyboard.press(key);
      await eventually(() => focusedRow.getAttribute("aria-rowindex")).toBe(index);
    }

    const position = async () => [await focusedText(page), Math.round((await focusedRow.boundingBox())?.y ?? 0)];
    const before = await position();

    await waitingRun("row-000");
    await page.getByText(/^151 of/).waitFor();
    await eventually(position).toEqual(before);
    await page.keyboard.press("Enter");
    await page.getByRole("heading", { name: String(before[0]) }).waitFor();
    await page.goBack();
    await eventually(position).toEqual(before);

    await page.evaluate("scrollTo(0, 0)");
    await page.locator("tr[aria-rowindex='2']").waitFor();
    expect(await focusedText(page)).toBe(before[0]);
  });
});

describe("the page of a Workflow", () => {
  test("it shows the graph, the next scheduled times, and only this Workflow's runs", async () => {
    const page = await open("workflows/ci");
    await eventually(() => names(page)).toEqual(["ci-1", "ci-10"]);
    await region(page, "Jobs").getByText("1 step, needs build").waitFor({ state: "attached" });
    expect(await page.locator(".outline .edge").count()).toBe(1);
    await page.getByText(/Last result:.*Succeeded.*Last success: .* ago/).waitFor();
    const times = await region(page, "Schedule").locator("time").all();
    const upcoming = await Promise.all(times.map((time) => time.getAttribute("datetime")));
    expect(upcoming).toEqual(Array(5).fill(expect.stringMatching(/-02-29T03:00/)));
    await page.getByRole("link", { name: "View all runs" }).click();
    await page.getByRole("heading", { name: "Workflow runs" }).waitFor();
    await eventually(() => names(page)).toEqual(["ci-1", "ci-10"]);
    await button(page, "Remove the filter Workflow: ci").click();
    await eventually(() => names(page)).toContain("Check links");
  });

  test("the form starts a run with the values that it shows, and never with a hidden default", async () => {
    const inputs: WorkflowSpec["inputs"] = {
      suffix: { default: "-beta" },
      shards: { type: "number", default: 2 },
      target: { type: "choice", options: ["production", "staging"] },
      notes: { default: "one\ntwo" },
      dry: { type: "boolean", default: "yes" },
    };
    const spec = { inputs, jobs: { one: job("true") } };
    await fixture.cluster.create(workflows, { metadata: { name: "form", namespace }, spec });
    const page = await open("workflows/form");
    await page.getByLabel("suffix").fill("");
    await page.getByLabel("shards").fill("");
    await button(page, "Run form").click();
    expect(await page.locator("[name=shards]:invalid, [name=target]:invalid").count()).toBe(2);
    await page.getByLabel("shards").fill("3");
    await page.getByLabel("target").selectOption("staging");
    await button(page, "Run form").click();
    await page.waitForURL(/workflowruns\/form-/);
    const started = await fixture.cluster.get(workflowRuns, new URL(page.url()).pathname.split("/")[4] ?? "");
    expect(started.spec.inputs).toEqual({ suffix: "", shards: 3, target: "staging", notes: "one\ntwo", dry: true });
  });
});

describe("the page of a Run", () => {
  test("a Run is cancelled after a confirmation", async () => {
    await fixture.cluster.create<Run>(runs, bashRun("slow", "sleep 600"));
    const page = await open("runs/slow");
    await button(page, "Cancel Run").click();
    await button(page, "Keep running").click();
    expect(await focusedText(page)).toBe("Cancel Run");
    await page.keyboard.press("Enter");
    await page.getByLabel("Reason").fill("wrong input");
    await page.keyboard.press("Enter");
    const { status } = await fixture.cluster.finished("slow");
    expect(status).toMatchObject({ phase: "Cancelled", message: expect.stringContaining("wrong input") });
    await button(page, "Cancel Run").waitFor({ state: "hidden" });
  });

  test("a confirmation opens again before the browser has reported the end of the previous one", async () => {
    await fixture.cluster.create<Run>(runs, bashRun("reopened", "sleep 600"));
    const page = await open("runs/reopened");
    await button(page, "Cancel Run").click();
    await page.getByLabel("Reason").waitFor();

    await page.evaluate("document.querySelector('dialog[open]').close(); document.activeElement.click()");
    await page.getByLabel("Reason").fill("second thoughts");
    await page.keyboard.press("Enter");

    const { status } = await fixture.cluster.finished("reopened");
    expect(status?.message).toContain("second thoughts");
  });

  test("a terminal loads on request, has colors and a size, and stops its shell when it is closed", async () => {
    const page = await open("runs/lab");
    await button(page, "Open terminal").waitFor();
    const loaded = () =>
      page.evaluate<string>("performance.getEntriesByType('resource').map((one) => one.name).join()");
    expect(await loaded()).not.toContain("/assets/terminal-");
    await openTerminal(page);
    expect(await loaded()).toContain("/assets/terminal-");
    await type(page, String.raw`printf '\033[31m%s\033[38;2;1;200;3m%s\033[0m<b>ä%s</b>\n' R$? G$? $?`);
    await terminalText(page, "<b>ä0</b>").waitFor();
    // The prompt has a random directory name, which can contain the same two characters.
    const color = (text: RegExp) =>
      terminalText(page, text).evaluate((span) => span.computedStyleMap().get("color")?.toString());
    expect([await color(/^R0$/), await color(/^G0$/)]).toEqual(["rgb(204, 0, 0)", "rgb(1, 200, 3)"]);

    await type(page, "clear; while sleep 0.1; do echo columns $(stty size | cut -d' ' -f2); done");
    await terminalText(page, /columns 1\d\d/)
      .first()
      .waitFor();
    await page.setViewportSize(phone.viewport);
    await terminalText(page, /columns [34]\d\b/)
      .first()
      .waitFor();

    await page.keyboard.press("Escape");
    await page.keyboard.press("Shift+Tab");
    expect(await focusedText(page)).toBe("Close terminal");
    await page.keyboard.press("Enter");
    const session = await sdk.session("lab");
    onTestFinished(() => session.disconnect());
    await eventually(async () => (await session.operations()).filter(({ state }) => state !== "Done")).toEqual([]);
  });

  test("a terminal resumes on another connection, and ends when the user's permission is revoked", async () => {
    const page = await openShared("runs/lab", "ann");
    await openTerminal(page);
    await type(page, "x=41; echo before $x");
    await terminalText(page, "before 41").waitFor();
    await page.evaluate(`{
      const send = WebSocket.prototype.send;
      WebSocket.prototype.send = function () { WebSocket.prototype.send = send; this.close(); };
    }`);
    await type(page, "echo after $((x + 1))");
    await terminalText(page, "after 42").waitFor();
    expect(await terminalText(page, "before 41").count()).toBe(1);
    await type(page, "seq 50000");
    await terminalText(page, /^50000\s*$/).waitFor();
    tokens.set("ann", []);
    sharedClock.skip();
    await region(page, "Terminal")
      .getByText("runs.sessions.kruntimes.io/session in namespace default was revoked")
      .waitFor();
  });

  test("the files of a session are listed on request and can be downloaded, and their names stay text", async () => {
    const session = await sdk.session("lab");
    await session.writeFile("src/<img src=x onerror=alert(1)>.txt", "hello");
    session.disconnect();
    const page = await open("runs/lab");
    await button(page, "Show files").click();
    await page.getByRole("link", { name: "src/" }).click();
    await page.getByRole("row", { name: "<img src=x onerror=alert(1)>.txt 5 B" }).waitFor();
    expect(await focusedText(page)).toBe("../");
    const [download] = await Promise.all([page.waitForEvent("download"), page.getByText("alert(1)>.txt").click()]);
    expect(await readFile(await download.path(), "utf8")).toBe("hello");
    await page.getByRole("link", { name: "../" }).press("Enter");
    await page.getByRole("link", { name: "src/" }).waitFor();
    await page.goto(page.url().replace(/\?.*/, "?files=/etc"));
    await page.getByRole("alert").getByText("outside the session").waitFor();
  });

  test("a ready function has no spinner, and a test call shows its response as text", async () => {
    const page = await open("runs/lookup");
    // The sections above the form are still loading, and can move its button during a click.
    await button(page, "Call lookup").press("Enter");
    const call = region(page, "Test call");
    await call.getByText("Status 401").waitFor();
    await call.getByText("<img src=x onerror=alert(1)> token: None").waitFor();
    expect((await page.context().cookies()).map(({ name }) => name)).not.toContain("stolen");
    expect(await page.locator(".spin").count()).toBe(0);
    for (const [body, expected] of [
      ['{"fail": true}', "no such customer"],
      ['{"large": true}', "only the first 256 KiB of the response were read"],
    ] as const) {
      await page.getByLabel("Request body").fill(body);
      await button(page, "Call lookup").press("Enter");
      await call.getByText(expected).first().waitFor();
    }
  });

  test("the shared console calls a function with the user's token", async () => {
    const known = await openShared("runs/lookup", await fixture.cluster.token());
    await button(known, "Call lookup").press("Enter");
    await known.getByText("token: None").waitFor();
    // The gateway of the local cluster does not know this token.
    const unknown = await openShared("runs/lookup", "bob");
    await button(unknown, "Call lookup").press("Enter");
    await unknown.getByText("The gateway rejected your credentials").waitFor();
  });

  test("without a gateway, a test call explains how to enable it", async () => {
    const page = await openShared("runs/lookup", "bob");
    // Without a gateway, the chart does not grant the permission to read its address.
    tokens.set("bob", [namespace]);
    await button(page, "Call lookup").press("Enter");
    await page.getByText("gateway.enabled").waitFor();
  });

  test("cancelling, files and terminals need the user's permission, a login and the console's origin", async () => {
    const page = await openShared("runs/lab", "eve");
    const origin = `https://localhost:${shared.port}`;
    const trusted = { origin, [intentHeader]: "1" };
    const post = async (route: string, headers: Record<string, string>, data = {}) =>
      (await page.request.post(`${origin}/api/${route}/default/lab`, { headers, data })).status();
    for (const route of ["cancel", "files", "calls"]) {
      expect(await post(route, { origin }), route).toBe(403);
      expect(await post(route, { ...trusted, origin: "https://other.test" }), route).toBe(403);
    }

    expect(await post("files", trusted, { path: 7 })).toBe(400);
    const cookie = (await page.context().cookies()).map(({ name, value }) => `${name}=${value}`).join("; ");
    const firstResponse = (headers: Record<string, string>) =>
      new Promise<string>((resolve) => {
        const url = `wss://localhost:${shared.port}/api/terminal/default/lab`;
        const socket = new WebSocket(url, { headers, ca: certificate.cert });
        socket.on("error", ({ message }) => resolve(message)).on("message", (data) => resolve(String(data)));
        onTestFinished(() => socket.terminate());
      });
    expect(await firstResponse({ origin })).toContain("401");
    expect(await firstResponse({ origin: "https://other.test", cookie })).toContain("403");
    tokens.set("eve", []);
    expect(await firstResponse({ origin, cookie })).toBe('{"error":"you may not look into default"}');
    expect([await post("cancel", trusted), await post("files", trusted)]).toEqual([403, 403]);
  });
});

test("on a phone, no page scrolls horizontally or has accessibility violations", async () => {
  const axe = await readFile(createRequire(import.meta.url).resolve("axe-core/axe.min.js"), "utf8");
  const page = await open("workflowruns", { ...phone, bypassCSP: true });
  for (const [path, content] of [
    ["/all/workflowruns", ".waits"],
    ["/all/runs", "tbody"],
    ["/all/workflows", "tbody td:not(.wide) time"],
    ["/all/runtimes", "tbody"],
    ["/ns/default/workflows/ci", ".schedule time"],
    ["/ns/default/runs/lab?files=.", "[aria-label=Files] :is(tbody, .empty)"],
    ["/ns/default/runs/lookup", "textarea"],
  ] as const) {
    await page.goto(new URL(path, page.url()).href);
    await page.locator(content).first().waitFor();
    expect(await page.evaluate("document.documentElement.scrollWidth"), path).toBe(phone.viewport.width);
    await page.evaluate(axe);
    const { violations } = await page.evaluate<AxeResults>(
      'axe.run({ runOnly: ["wcag2a", "wcag2aa", "wcag21a", "wcag21aa"] })',
    );
    expect(
      violations.map(({ help, nodes }) => [help, nodes[0]?.html]),
      path,
    ).toEqual([]);
  }
});
