/**
 * `npm run bench:console` measures how quickly the console renders large amounts of data in the local Chromium. On a busy
 * machine, rely on CPU time, because wall-clock time reflects the load.
 */
import { parseArgs } from "node:util";
import type { Browser } from "playwright-core";
import type { JobStatus } from "#api/kinds/workflow-run.ts";
import { runs, workflowRuns } from "#api/resources.ts";
import { platformCrds } from "#apiserver/crds.ts";
import { createApiServer } from "#apiserver/index.ts";
import { ownConsole } from "#console/server/own-console.ts";
import { createClient } from "#kube/client.ts";
import { memoryTransport } from "#kube/in-process-transport.ts";
import { systemClock as clock, systemRandom as random } from "#kube/system.ts";
import { startChromium } from "#test/console/browser.ts";

const { values } = parseArgs({
  options: {
    runs: { type: "string", default: "10000" },
    instances: { type: "string", default: "256" },
  },
});

const namespace = "default";
const client = createClient(memoryTransport(createApiServer({ crds: platformCrds(), clock, random }), clock));

async function fill(): Promise<void> {
  const time = new Date(clock.now()).toISOString();
  for (let at = 0; at < Number(values.runs); at++) {
    const metadata = { namespace, name: `run-${at}` };
    const spec = { runtime: "bash", source: { inline: "echo hello ".repeat(20) } };
    await client.of(runs).create({ metadata, spec });
  }
  const ids = Array.from({ length: Number(values.instances) }, (_, index) => index);
  const step = { name: "test", run: "echo" };
  const created = await client.of(workflowRuns).create({
    metadata: { namespace, name: "large" },
    spec: { jobs: { test: { "runs-on": "bash", strategy: { matrix: { part: ids } }, steps: [step] } } },
  });
  const instance = (part: number): [string, JobStatus] => [
    `test.${part}`,
    { phase: "Running", matrix: { part }, startTime: time, steps: [{ name: "test", phase: "Running" }] },
  ];
  const jobs = { test: { phase: "Running" as const, instances: ids.length }, ...Object.fromEntries(ids.map(instance)) };
  await client.of(workflowRuns).update({ ...created, status: { phase: "Running", startTime: time, jobs } }, "status");
}

/** Returns the CPU time that all pages have used so far, in milliseconds. */
async function pageTime(browser: Browser): Promise<number> {
  const session = await browser.newBrowserCDPSession();
  const { processInfo } = await session.send("SystemInfo.getProcessInfo");
  await session.detach();
  return processInfo.filter(({ type }) => type === "renderer").reduce((sum, { cpuTime }) => sum + cpuTime * 1000, 0);
}

await fill();
const options = { client, server: "https://localhost", namespace, clock, random };
const running = await ownConsole(options, 0, true);
const browser = await startChromium();
const views = [
  { path: "/ns/default/runs", first: ".phase", whole: `text=${values.runs} of ${values.runs}` },
  { path: "/ns/default/workflowruns/large", first: ".job", whole: `.instances > :nth-child(${values.instances})` },
];
for (const { path, first, whole } of views) {
  const page = await (await browser.newContext()).newPage();
  await page.goto(running.link);
  await page.locator("main").waitFor();
  const before = await pageTime(browser);
  const [cpu, begun] = [process.cpuUsage(), clock.monotonic()];
  await page.goto(new URL(path, running.link).href);
  await page.locator(first).first().waitFor();
  const firstMs = clock.monotonic() - begun;
  await page.locator(whole).waitFor();
  const wholeMs = clock.monotonic() - begun;
  const { user, system } = process.cpuUsage(cpu);
  console.log(
    `${path}: first after ${firstMs.toFixed(0)} ms, whole after ${wholeMs.toFixed(0)} ms; processor time of the server ` +
      `${((user + system) / 1000).toFixed(0)} ms, of the page ${((await pageTime(browser)) - before).toFixed(0)} ms`,
  );
  await page.context().close();
}
await browser.close();
await running.close();
process.exit(0);
