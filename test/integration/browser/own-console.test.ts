import { afterAll, afterEach, beforeAll, expect, test } from "vitest";
import { runs, workflowRuns, workflows } from "#api/resources.ts";
import { bashRun, namespace, workflowRun } from "#test/integration/support/cluster.ts";
import { ConsoleFixture } from "./console-fixture.ts";

let fixture: ConsoleFixture;
beforeAll(async () => {
  fixture = await ConsoleFixture.start();
});
afterAll(() => fixture.stop());
afterEach(() => expect(fixture.pageErrors.splice(0)).toEqual([]));

const job = (name: string, run: string) => ({ "runs-on": "bash", steps: [{ name, run }] });

/** A step that waits until a file exists. */
const untilThere = (file: string) => `echo begun; until [ -e ${file} ]; do sleep 0.1; done; echo ended`;

test("a run appears in the list, and its page updates as it progresses", async () => {
  const page = await fixture.open();
  const flag = `${fixture.cluster.directory}/go-on`;
  const jobs = { one: job("wait", untilThere(flag)), two: { ...job("say", "echo second"), needs: ["one"] } };
  await fixture.cluster.create(workflowRuns, workflowRun("live", jobs));
  await page.getByRole("link", { name: "live", exact: true }).click();
  const sidebar = page.getByRole("navigation", { name: "Jobs" });
  await sidebar.getByRole("link", { name: /^Running one/ }).click();
  await page.getByRole("log").getByText("begun").waitFor();
  await sidebar.getByRole("img", { name: "Waiting" }).waitFor();
  await fixture.cluster.create(runs, bashRun("flag", `touch ${flag}`));
  await page.getByText("2/2 jobs").waitFor();
  await sidebar.getByRole("link", { name: /^Succeeded two/ }).click();
  await page.getByRole("log").getByText("second").waitFor();
  expect(new URL(page.url()).pathname).toBe("/ns/default/workflowruns/live/two");
  await page.context().close();
});

test("a gate is resumed with its values", async () => {
  const outputs = { where: { default: "staging", options: ["staging", "production"] }, note: {} };
  const steps = [
    { name: "ask", suspend: { message: "Where to?", outputs } },
    { name: "go", run: "echo to $" + "{{ steps.ask.outputs.where }}, $" + "{{ steps.ask.outputs.note }}" },
  ];
  await fixture.cluster.create(workflowRuns, workflowRun("gate", { ship: { "runs-on": "bash", steps } }));
  const page = await fixture.open("/ns/default/workflowruns/gate");
  const gate = page.getByRole("region", { name: "Gate ship › ask" });
  await gate.getByLabel("where").selectOption("production");
  await gate.getByLabel("note").fill("now");
  await gate.getByRole("button", { name: "Approve" }).click();
  await page.getByRole("log").getByText("to production, now").waitFor();
  await page.context().close();
});

test("an action shows its effect beforehand and its result afterwards", async () => {
  await fixture.cluster.create(workflowRuns, workflowRun("stopped", { one: job("sleep", "sleep 600") }));
  const page = await fixture.open("/ns/default/workflowruns/stopped");
  await page.getByRole("button", { name: "Stop" }).click();
  const dialog = page.getByRole("dialog", { name: "Stop stopped" });
  await dialog.getByText("Running steps are cancelled").waitFor();
  await dialog.getByLabel("Reason").fill("too late");
  await dialog.getByRole("button", { name: "Stop" }).click();
  await page.getByRole("button", { name: "Retry" }).waitFor();
  expect(await page.locator(".facts .phase").textContent()).toMatch(/Stopped$/);
  expect(await page.locator("main").textContent()).not.toContain("Failed");
  const { status } = await fixture.cluster.get(workflowRuns, "stopped");
  expect(status).toMatchObject({ phase: "Failed", message: expect.stringContaining("too late") });
  await page.context().close();
});

test("a Workflow is started from a form of its inputs", async () => {
  const inputs = {
    version: { required: true, description: "What is released" },
    channel: { type: "choice" as const, options: ["stable", "beta"], default: "beta" },
    dry: { type: "boolean" as const, default: true },
  };
  const say = job("say", "echo $" + "{{ inputs.version }} $" + "{{ inputs.channel }} $" + "{{ inputs.dry }}");
  await fixture.cluster.create(workflows, {
    metadata: { name: "release", namespace },
    spec: { inputs, jobs: { say } },
  });
  const page = await fixture.open("/ns/default/workflows");
  await page.getByRole("link", { name: "release" }).click();
  const form = page.getByRole("form", { name: "Start release" });
  await form.getByLabel("version").fill("1.20");
  await form.getByLabel("channel").selectOption("stable");
  await form.getByLabel("dry").uncheck();
  await form.getByRole("button", { name: "Run release" }).click();
  await page.getByRole("log").getByText("1.20 stable false").waitFor();
  await page.context().close();
});

test("a log of 100,000 lines has search, colors and line links, and is rendered as text", async () => {
  const script = `seq 1 99998; printf '\\033[31mred\\033[0m\\n'; echo '<img src=x onerror=alert(1)>'`;
  await fixture.cluster.create(runs, bashRun("long", script));
  const page = await fixture.open("/ns/default/runs/long");
  await page.getByText("100000 lines").waitFor();
  const log = page.getByRole("log");
  await log.getByText("<img src=x onerror=alert(1)>").waitFor();
  expect(await log.getByText("red").getAttribute("class")).toBe("ansi-red");
  await page.getByLabel("Search the log").fill("4242");
  await page.getByText("1 of 20").waitFor();
  await log.getByRole("button", { name: "4242", exact: true }).click();
  expect(page.url()).toMatch(/\?line=4242$/);
  // Only visible lines are rendered.
  expect(await log.locator(".line").count()).toBeLessThan(200);
  await page.reload();
  await log.getByRole("button", { name: "4242", exact: true }).waitFor();
  await page.context().close();
});

test("after a restart, the local console asks for its new link instead of a token, and then continues", async () => {
  const page = await fixture.open("/ns/default/runtimes/bash");
  await page.getByText("1 of 1 Pods ready").waitFor();
  await fixture.restartConsole();
  await page.getByText("open the latest link that krt console printed").waitFor();
  expect(await page.getByText(/token/i).count()).toBe(0);
  await (await page.context().newPage()).goto(fixture.console.link);
  await page.getByText("1 of 1 Pods ready").waitFor();
  await page.context().close();
});
