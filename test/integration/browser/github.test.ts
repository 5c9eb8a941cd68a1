import { execFileSync } from "node:child_process";
import { rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { expect, test } from "vitest";
import { workflowRuns, workflows } from "#api/resources.ts";
import { krt, workDirectory } from "../support/krt.ts";
import { ConsoleFixture } from "./console-fixture.ts";

const workflow = `name: CI
on:
  push:
  pull_request:
  workflow_dispatch: {inputs: {level: {default: low}}}
jobs:
  unit:
    runs-on: bash
    env: {SUITE: fast}
    steps:
      - name: Run \${{ env.SUITE }} tests for \${{ github.head_ref || 'a push' }} with \${{ secrets.KEY }}
        run: echo done
`;

test("each run of a GitHub workflow shows its own event and commit, and the overrides are folded", async () => {
  await using cleanup = new AsyncDisposableStack();
  const fixture = cleanup.adopt(await ConsoleFixture.start(), (started) => started.stop());
  const cwd = cleanup.adopt(await workDirectory(), (path) => rm(path, { recursive: true }));
  const git = (...args: string[]) =>
    execFileSync("git", ["-c", "user.name=A", "-c", "user.email=a@example.com", ...args], { cwd, encoding: "utf8" });
  await writeFile(join(cwd, "ci.yml"), workflow);
  git("init", "-q", "-b", "main");
  git("add", ".");
  git("commit", "-q", "-m", "Change");
  const commit = git("rev-parse", "HEAD").slice(0, 7);
  async function succeeds(...args: string[]): Promise<string> {
    const env = { KUBECONFIG: fixture.cluster.cluster.kubeconfig };
    const { out, err, code } = await krt(["workflow", ...args], { cwd, env });
    expect(code, err).toBe(0);
    return out.trim();
  }

  await writeFile(join(cwd, "imported.yaml"), await succeeds("import", "ci.yml"));
  await succeeds("deploy", "-f", "imported.yaml");
  git("checkout", "-q", "-b", "topic");
  const trial = await succeeds("run", "-f", "ci.yml", "--event", "pull_request");
  expect((await fixture.cluster.workflowFinished(trial)).status?.phase).toBe("Succeeded");
  expect((await fixture.cluster.get(workflows, "ci")).metadata.generation).toBe(1);

  const page = await fixture.open("/ns/default/workflows/ci");
  await page.getByLabel("level").waitFor();
  expect(await page.getByRole("form").getByRole("textbox").count()).toBe(1);
  const facts = `#1 pull_request on pull/1/merge at ${commit} by krt`;
  await page.goto(page.url().replace("/workflows/ci", `/workflowruns/${trial}`));
  await page.getByRole("link", { name: /Run fast tests for topic with \*\*\*/ }).waitFor();
  await page.locator(".run-head").getByText(facts).waitFor();
  expect(await page.getByText("github_sha").isVisible()).toBe(false);
  await page.getByText("GitHub context").click();
  await page.getByText("github_sha").waitFor();

  await page.goBack();
  await page.getByText("Override the GitHub context").click();
  await page.getByLabel("github_actor").fill("reviewer");
  await page.getByRole("button", { name: "Run ci" }).click();
  await page.locator(".run-head").getByText("#1 push on main at the latest commit by reviewer").waitFor();
  const started = await fixture.cluster.get(workflowRuns, /workflowruns\/([^/?]+)/.exec(page.url())?.[1] ?? "");
  expect(started.spec.inputs).toEqual({ level: "low", github_actor: "reviewer" });
  expect(fixture.pageErrors).toEqual([]);
});
