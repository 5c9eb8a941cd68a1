/**
 * `npm exec -- node scripts/console-pictures.ts` regenerates the pictures in docs/getting-started/console.md from the
 * current console. They are PNG files, because an SVG file that embeds a page is blank outside a browser.
 */

import { mkdir } from "node:fs/promises";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import type { Page } from "playwright-core";
import type { Workflow } from "#api/kinds/workflow.ts";
import type { New } from "#api/meta.ts";
import { workflowRuns, workflows } from "#api/resources.ts";
import type { Box } from "#machines/lib/diagram.ts";
import { ConsoleFixture } from "#test/integration/browser/console-fixture.ts";
import { ci, deploy, job } from "#test/integration/browser/sample-workflows.ts";
import { namespace } from "#test/integration/support/cluster.ts";

const directory = fileURLToPath(new URL("../docs/pictures", import.meta.url));

const release: New<Workflow> = {
  metadata: { name: "release", namespace },
  spec: {
    inputs: {
      version: { required: true, description: "The version to release" },
      channel: { type: "choice", options: ["stable", "beta"], default: "beta", description: "The release channel" },
      "dry-run": { type: "boolean", default: true, description: "Print the changes without applying them" },
    },
    jobs: {
      build: job([], {
        name: "compile",
        run: `for part in api worker web; do printf 'compiling %s \\033[32mdone\\033[0m\\n' $part; done`,
      }),
      test: {
        ...job(["build"], { name: "test", run: "echo fine" }),
        strategy: { matrix: { os: ["debian", "alpine"], node: [20, 22, 24] } },
      },
      publish: job(
        ["test"],
        {
          name: "approve",
          suspend: {
            message: "Which environment do you want to deploy to?",
            outputs: { environment: { options: ["staging", "production"] } },
          },
        },
        { name: "publish", run: "echo published" },
      ),
      announce: job(["publish"], { name: "announce", run: "echo announced" }),
    },
  },
};

/** Runs in the page, and returns the area that has content. */
const contentArea = `(() => {
  const bottoms = [...document.querySelectorAll("main > *")].map((block) => block.getBoundingClientRect().bottom);
  const height = Math.ceil(Math.max(...bottoms) + scrollY + 16);
  return { x: 0, y: 0, width: document.documentElement.clientWidth, height };
})()`;

async function picture(page: Page, name: string): Promise<void> {
  const clip = await page.evaluate<Box>(contentArea);
  await page.screenshot({ path: join(directory, `${name}.png`), fullPage: true, clip, animations: "disabled" });
}

await mkdir(directory, { recursive: true });
const fixture = await ConsoleFixture.start();
for (const workflow of [release, deploy, ci]) await fixture.cluster.create(workflows, workflow);
const start = (workflow: string, inputs: Record<string, string>) =>
  fixture.cluster.create(workflowRuns, {
    metadata: { name: `${workflow}-1`, namespace },
    spec: { workflowRef: { name: workflow }, inputs },
  });
await start("ci", { branch: "main" });
await fixture.cluster.workflowFinished("ci-1");
await start("release", { version: "1.20" });

const page = await fixture.open("/ns/default/workflowruns/ci-1", { viewport: { width: 1366, height: 720 } });
const visit = (path: string) => page.goto(new URL(`/ns/default/${path}`, page.url()).href);
await page.getByRole("cell", { name: "96 kB" }).waitFor();
await page.getByText("Reading annotations").waitFor({ state: "detached" });
await picture(page, "overview");
await page.getByRole("region", { name: "Failures" }).getByText("expected the total").click();
await page.locator(".line.current").waitFor();
await picture(page, "run");
await visit("workflowruns/release-1/build");
await page.getByRole("region", { name: /^Gate/ }).getByRole("button", { name: "Approve" }).waitFor();
await page.getByRole("log").getByText("compiling web").waitFor();
await picture(page, "gate");
await visit("workflowruns/ci-1?show=workflow+run");
await page.getByRole("region", { name: "Statechart" }).locator("svg").first().waitFor();
await page.evaluate(`for (const part of document.querySelectorAll(".run-body, .failures")) part.remove()`);
await picture(page, "statechart");
await visit("workflows/release");
await page.getByRole("button", { name: "Run release" }).waitFor();
await page.locator(".run-grid td a").first().waitFor();
await picture(page, "start");
await fixture.stop();
