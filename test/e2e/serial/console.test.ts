/** The shared console as the chart installs it, in a browser, with the built-in roles `view` and `edit`. */
import type { Browser, Page } from "playwright-core";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { runs, runtimes, workflowRuns } from "#api/resources.ts";
import { intentHeader } from "#console/protocol.ts";
import {
  bashRun,
  bashRuntime,
  clientWithToken,
  installPlatform,
  platformNamespace,
  podSpec,
  readyRuntime,
  release,
  small,
} from "#test/cluster/platform.ts";
import { adminClient, kubectl, testNamespace, until } from "#test/cluster/support.ts";
import { tokenWith } from "#test/cluster/users.ts";
import { startChromium } from "#test/integration/browser/browser.ts";

let browser: Browser;
let origin: string;
beforeAll(async () => {
  await installPlatform({ console: { enabled: true, resources: small } });
  // `kubectl port-forward` can exit when a browser resets one of its connections.
  const service = ["get", "service", `${release}-console`, "-n", platformNamespace];
  origin = `https://${(await kubectl([...service, "-o", "jsonpath={.spec.clusterIP}"])).trim()}`;
  browser = await startChromium();
});
afterAll(async () => {
  await installPlatform();
  await browser.close();
});

/** Logs in as a new ServiceAccount that has a built-in role, and opens a page of its namespace. */
async function openAs(name: string, role: "view" | "edit", namespace: string, path: string): Promise<Page> {
  const token = await tokenWith(namespace, name, []);
  const subject = `--serviceaccount=${namespace}:${name}`;
  await kubectl(["create", "rolebinding", `${name}-${role}`, "-n", namespace, `--clusterrole=${role}`, subject]);
  // The authorizer sees a new binding after a short delay.
  await expect.poll(() => clientWithToken(token).of(runs).list({ namespace })).toBeDefined();

  const context = await browser.newContext({ ignoreHTTPSErrors: true });
  onTestFinished(() => context.close());
  context.setDefaultTimeout(90_000);
  const page = await context.newPage();
  // A new Service gets its route after its Pod is ready.
  await expect.poll(() => page.goto(`${origin}/ns/${namespace}/${path}`, { timeout: 10_000 })).toBeTruthy();
  await page.getByLabel("Token").fill(token);
  await page.getByRole("button", { name: "Log in" }).click();
  return page;
}

const region = (page: Page, name: string) => page.getByRole("region", { name, exact: true });

test("a viewer sees a gate and cannot approve it, and an approver can", async () => {
  const client = adminClient();
  await using own = await testNamespace("console-gate");
  const namespace = own.name;
  const metadata = { name: "ship", namespace };
  const approver = `system:serviceaccount:${namespace}:approver`;
  const suspend = { message: "Ship it?", approvers: { users: [approver] } };
  const jobs = { job: { "runs-on": "bash", steps: [{ name: "ask", suspend }] } };
  await client.of(workflowRuns).create({ metadata, spec: { jobs } });
  await until(client, workflowRuns, metadata, ({ status }) => status?.jobs?.job?.phase === "Suspended");
  const approve = (page: Page) => region(page, "Gate job › ask").getByRole("button", { name: "Approve", exact: true });

  const viewerPage = await openAs("viewer", "view", namespace, "workflowruns/ship");
  await region(viewerPage, "Gate job › ask").getByText("You do not have permission").waitFor();
  expect(await approve(viewerPage).count()).toBe(0);
  const resume = {
    method: "POST",
    headers: { [intentHeader]: "1", "content-type": "application/json" },
    body: JSON.stringify({ action: "Resume" }),
  };
  const request = `fetch("/api/actions/${namespace}/ship", ${JSON.stringify(resume)})`;
  expect(await viewerPage.evaluate(`${request}.then(({ status }) => status)`)).toBe(403);

  await approve(await openAs("approver", "edit", namespace, "workflowruns/ship")).click();
  const { status } = await until(client, workflowRuns, metadata, (run) => run.status?.phase === "Succeeded");
  expect(status?.actionHistory).toMatchObject([{ action: "Resume", user: approver }]);
  await region(viewerPage, "Activity").getByText(`job/ask approved by ${approver}`).waitFor();
});

test("the page of a Runtime names the image that cannot be pulled, also while an old Pod is working", async () => {
  const client = adminClient();
  await using own = await testNamespace("console-image");
  const namespace = own.name;
  const container = { name: "runtime", image: "localhost/no-such-image:1", imagePullPolicy: "Never", resources: small };
  const template = { spec: podSpec({ containers: [container] }) };
  const cause = /container runtime: ErrImageNeverPull: .*no-such-image/;
  await client.of(runtimes).create(bashRuntime(namespace, { template }, "broken"));
  await readyRuntime(client, bashRuntime(namespace));

  const page = await openAs("viewer", "view", namespace, "runtimes/broken");
  const pod = (text: string | RegExp) => region(page, "Pods").getByRole("row").filter({ hasText: text });
  await page.locator(".notice.bad").getByText(cause).waitFor();
  await pod(cause).waitFor();

  await page.goto(`${origin}/ns/${namespace}/runtimes/bash`);
  await client.of(runs).create(bashRun(namespace, "sleeper", "sleep 600", { resources: { requests: { runs: 3 } } }));
  await pod("sleeper").getByText("3 of 4").waitFor();
  await client.of(runtimes).patch({ name: "bash", namespace }, { spec: { template } });
  await page.locator(".notice.bad").getByText(cause).waitFor();
  await pod(cause).waitFor();
  expect(await pod("sleeper").count()).toBe(1);
});
