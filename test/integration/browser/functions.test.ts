import { afterAll, beforeAll, expect, test } from "vitest";
import { functions } from "#api/resources.ts";
import { isSettled } from "#sdk/functions/rollout.ts";
import { type Cluster, connect } from "#sdk/index.ts";
import { ConsoleFixture } from "./console-fixture.ts";

let fixture: ConsoleFixture;
let sdk: Cluster;
beforeAll(async () => {
  fixture = await ConsoleFixture.start();
  sdk = await connect({ kubeconfig: fixture.cluster.cluster.kubeconfig });
});
afterAll(async () => {
  await sdk.close();
  await fixture.stop();
});

const deploy = (inline: string) =>
  sdk.deployFunction(
    "greet",
    { runtime: "bash", source: { inlinePath: "main.py", inline }, mode: { function: { handler: "main.handle" } } },
    { replicas: 2 },
  );

test("the page of a Function explains a failed revision, rolls back, calls, and shows the log and the metrics", async () => {
  await deploy("def handle(event): print('greeting'); return 'first'");
  await deploy("def handle(event): return 'second'");
  await expect(deploy("def handle(event) return")).rejects.toThrow("SyntaxError");
  const page = await fixture.open("/ns/default/functions");
  const region = (name: string) => page.getByRole("region", { name, exact: true });
  await page.getByRole("link", { name: "greet" }).click();
  await page.locator(".notice.bad").getByText("SyntaxError").waitFor();
  await page.getByText("serving revision 2").waitFor();

  await page.getByRole("button", { name: "Roll back to revision 1" }).click();
  await page.getByRole("dialog").getByRole("button", { name: "Roll back" }).click();
  await page.getByText("serving revision 4 (restores revision 1)").waitFor();
  await fixture.cluster.until(functions, "greet", isSettled);
  await page.getByRole("button", { name: "Call greet" }).press("Enter");
  await region("Test call").getByText('"first"').waitFor();
  await region("Log")
    .getByText(/\[greet-\S+\] greeting/)
    .waitFor();
  await expect.poll(() => region("Calls").locator("dd").first().textContent(), { timeout: 30_000 }).toBe("1");
  expect(fixture.pageErrors).toEqual([]);
});
