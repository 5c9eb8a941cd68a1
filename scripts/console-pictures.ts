/**
 * `npm exec -- node scripts/console-pictures.ts` regenerates the pictures in docs/getting-started/console.md from the
 * current console. Each picture is an SVG that embeds the page, so its text is searchable and it follows the reader's
 * color scheme.
 */

import { mkdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import type { Page } from "playwright-core";
import type { Workflow } from "#api/kinds/workflow.ts";
import type { New } from "#api/meta.ts";
import { workflowRuns, workflows } from "#api/resources.ts";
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

interface PageCapture {
  readonly styles: string;
  readonly markup: string;
  readonly width: number;
  readonly height: number;
}

/** Runs in the page and returns its content as a string. */
const capturePage = `(async () => {
  for (const input of document.querySelectorAll("input")) input.setAttribute("value", input.value);
  for (const option of document.querySelectorAll("option")) option.toggleAttribute("selected", option.selected);
  // A picture cannot store a scroll position, so the content moves instead.
  for (const log of document.querySelectorAll(".lines")) {
    const { scrollTop } = log;
    log.style.overflow = "hidden";
    log.lastElementChild.style.translate = "0 -" + scrollTop + "px";
  }
  const blocks = [...document.querySelectorAll("main > *")];
  return {
    styles: await (await fetch(document.querySelector("link[rel=stylesheet]").href)).text(),
    markup: new XMLSerializer().serializeToString(document.getElementById("app")),
    width: document.documentElement.clientWidth,
    height: Math.ceil(Math.max(...blocks.map((block) => block.getBoundingClientRect().bottom)) + scrollY + 16),
  };
})()`;

/** Writes the page as a standalone picture, with its styles but without external resources or scripts. */
async function picture(page: Page, name: string): Promise<void> {
  const { styles, markup, width, height } = await page.evaluate<PageCapture>(capturePage);
  const own = styles.replaceAll(":root", ".picture").replaceAll("&", "&amp;").replaceAll("<", "&lt;");
  const svg = [
    `<svg xmlns="http://www.w3.org/2000/svg" width="${width}" height="${height}" viewBox="0 0 ${width} ${height}">`,
    `<foreignObject width="100%" height="100%">`,
    `<div xmlns="http://www.w3.org/1999/xhtml" class="picture" style="height: 100%">`,
    `<style>${own}</style>`,
    `${markup}</div></foreignObject></svg>\n`,
  ].join("\n");
  await writeFile(join(directory, `${name}.svg`), svg);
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
