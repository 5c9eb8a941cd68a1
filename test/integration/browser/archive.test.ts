import { readFile } from "node:fs/promises";
import { expect, test } from "vitest";
import { krtInProcess } from "#test/integration/support/krt-in-process.ts";
import { createRelease, leaveCluster, runRelease } from "#test/support/archived-runs.ts";
import { ConsoleFixture } from "./console-fixture.ts";

test("runs that have left the cluster keep their links, and appear in searches and in the grid", async () => {
  await using cleanup = new AsyncDisposableStack();
  const fixture = cleanup.adopt(await ConsoleFixture.start({ storage: "sqlite" }), (started) => started.stop());
  const { cluster } = fixture;
  await createRelease(cluster);
  const { status } = await runRelease(cluster, "nightly", "production");
  await krtInProcess(cluster.cluster.kubeconfig, ["workflow", "retry", "nightly"]);
  const page = await fixture.open("/ns/default/workflowruns/nightly/verify%2Flint");
  const visit = (path: string) => page.goto(new URL(`/ns/default/${path}`, page.url()).href);
  const shows = (text: string) => page.getByText(text, { exact: true }).last().waitFor();
  await shows("style is fine");
  await leaveCluster(cluster, "nightly");
  await shows("archived");
  await shows("style is fine");
  await page.getByText("peak memory").waitFor();
  await visit("workflowruns/nightly/deploy/push?attempt=1");
  await page.getByRole("log").getByText("pushing to production").waitFor();
  await visit(`runs/${status?.jobs?.build?.steps?.[0]?.runName}`);
  await shows("built for production");

  await runRelease(cluster, "nightly", "staging");
  await leaveCluster(cluster, "nightly");
  await visit("workflowruns?q=ELEAS&phase=Failed&from=2020-01-01&input=target%3Dproduction");
  await shows("1 of 1");
  await visit("workflows/release");
  await page.getByText("1 of 2 succeeded").waitFor();
  await page.getByRole("link", { name: /^nightly: Failed after/ }).click();
  const [download] = await Promise.all([page.waitForEvent("download"), page.getByText("build/app.txt").click()]);
  expect(await readFile(await download.path(), "utf8")).toBe("built for production\n");
  const ofCalled = page.getByRole("region", { name: "Artifacts of verify (Workflow checks)" });
  await ofCalled.getByRole("button", { name: "Preview lint/lint.txt" }).click();
  await ofCalled.getByText("style is fine").waitFor();
  // A later run has the same name, and its artifact was built for staging.
  await page.getByRole("button", { name: "Preview build/app.txt", exact: true }).click();
  await page.getByRole("region", { name: "Artifacts", exact: true }).getByText("built for production").waitFor();

  await page.getByRole("button", { name: "Retry", exact: true }).click();
  await page.getByRole("dialog").getByText("will run again (deploy").waitFor();
  await page.getByRole("dialog").getByRole("button", { name: "Retry" }).click();
  await page.getByText("attempt 3").first().waitFor();
  await visit("workflowruns/nightly/deploy/push?attempt=1");
  await page.getByRole("link", { name: "the archived run" }).click();
  await page.getByRole("log").getByText("pushing to production").waitFor();
  await page.getByRole("link", { name: "its Retry" }).click();
  await page.getByText("attempt 3").first().waitFor();
  await visit("workflows/release");
  await shows("archived, retried later");
  expect(fixture.pageErrors).toEqual([]);
});
