import Fastify from "fastify";
import { Agent, fetch } from "undici";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { runs, runtimes, workflowRuns, workflows } from "#api/resources.ts";
import { Capture } from "#cli/testing/capture.ts";
import { createClient } from "#clients/client.ts";
import { confirmedParts } from "#console/confirmed-plan.ts";
import { type SingleUserConsole, serveSingleUserConsole } from "#console/server/single-user-console.ts";
import { addStartRoutes } from "#console/server/start-routes.ts";
import { persistentVolumeClaims } from "#kube/builtin.ts";
import type { ApiRequest } from "#kube/transport.ts";
import { systemClock, systemRandom } from "#system/adapters.ts";
import {
  certificate,
  SkippingClock,
  startSharedConsole,
  type Tokens,
} from "#test/integration/browser/shared-console.ts";
import { freePort } from "#test/support/free-port.ts";
import { bashRun, bashRuntime, claim, namespace, TestCluster, workflowRun } from "./support/cluster.ts";
import { ConsolePage } from "./support/console-page.ts";
import { krtInProcess } from "./support/krt-in-process.ts";

let cluster: TestCluster;
let running: SingleUserConsole;
let page: ConsolePage;

beforeAll(async () => {
  cluster = await TestCluster.start();
  await cluster.create(persistentVolumeClaims, claim);
  await cluster.create(runtimes, bashRuntime());
  const options = {
    server: cluster.cluster.url,
    namespace,
    clock: systemClock,
    random: systemRandom,
  };
  running = await serveSingleUserConsole({ ...options, client: createClient(cluster.transport) }, 0, true);
  page = new ConsolePage(running.port);
  expect(await page.logIn(keyOf(running))).toBe(204);
});
afterAll(async () => {
  await running.close();
  await cluster.stop();
});

const keyOf = ({ link }: SingleUserConsole) => /#key=(.+)$/.exec(link)?.[1] ?? "";

test("every view of the page is public, but cluster data requires the key", async () => {
  const anonymousPage = new ConsolePage(running.port);
  const view = await anonymousPage.send("GET", "/ns/default/workflowruns");
  expect(view.code).toBe(200);
  expect(view.headers.get("content-security-policy")).toMatch(
    /default-src 'none'; script-src 'self'.*frame-ancestors 'none'/,
  );
  const [script = ""] = /\/assets\/main-[^"]+/.exec(view.body) ?? [];
  expect((await anonymousPage.send("GET", script)).headers.get("cache-control")).toContain("immutable");
  for (const path of [
    "/api/session",
    "/api/plan/default/x",
    "/api/rights/default",
    `/api/yaml/runs/default/${"x".repeat(253)}`,
  ]) {
    expect(await anonymousPage.send("GET", path)).toMatchObject({
      code: 401,
      body: { message: "you are not logged in" },
    });
  }

  expect(await anonymousPage.logIn("wrong")).toBe(401);
  await expect(anonymousPage.live()).rejects.toThrow("401");
});

test("other sites can neither make changes nor listen", async () => {
  const origin = "http://other.test";
  expect((await page.send("POST", "/api/session", { token: "x" }, { origin })).code).toBe(403);
  await expect(page.live({ origin })).rejects.toThrow("403");
});

test("a logged-in user is identified by name and receives the page's context", async () => {
  const { body } = await page.send("GET", "/api/session");
  expect(body).toEqual({
    server: cluster.cluster.url,
    namespace,
    own: true,
    user: expect.any(String),
  });
});

test("a run is followed from its start to its end, with its plan and its logs", async () => {
  const live = await page.live();
  const list = live.follow({ watch: { resource: "workflowruns", namespace } });
  await live.until(list, (received) => received.some(({ synced }) => synced));
  const step = (run: string) => ({ "runs-on": "bash", steps: [{ name: "say", run }] });
  await cluster.create(
    workflowRuns,
    workflowRun("followed", { one: step("echo first; echo last >&2"), two: { ...step("echo 2"), needs: ["one"] } }),
  );
  const inList = await live.object<WorkflowRun>(list, ({ status }) => status?.phase === "Succeeded");
  expect(inList.status).not.toHaveProperty("jobs");
  const whole = live.follow({ watch: { resource: "workflowruns", namespace, name: "followed" } });
  const run = await live.object<WorkflowRun>(whole, ({ status }) => status?.phase === "Succeeded");
  const name = run.status?.jobs?.one?.steps?.[0]?.runName ?? "";
  const log = await live.log(namespace, name);
  expect(log.filter(({ stream }) => stream !== "system").map(({ stream, message }) => [stream, message])).toEqual(
    expect.arrayContaining([
      ["stdout", "first"],
      ["stderr", "last"],
    ]),
  );
  expect((await page.send("GET", "/api/plan/default/followed")).body).toEqual([
    { id: "one", needs: [], steps: [{ name: "say", chart: "step", script: expect.stringContaining("echo") }] },
    { id: "two", needs: ["one"], steps: [{ name: "say", chart: "step", script: expect.stringContaining("echo") }] },
  ]);
  expect((await page.send("GET", "/api/yaml/workflowruns/default/followed")).body).toMatch(
    /^apiVersion: .*\nkind: WorkflowRun\n/,
  );
  live.close();
});

test("a gate can be resumed, and an impossible action is reported with its reason", async () => {
  const gate = { name: "ask", suspend: { message: "Go on?" } };
  await cluster.create(workflowRuns, workflowRun("gated", { one: { "runs-on": "bash", steps: [gate] } }));
  const live = await page.live();
  const id = live.follow({ watch: { resource: "workflowruns", namespace, name: "gated" } });
  await live.object<WorkflowRun>(id, ({ status }) => status?.jobs?.one?.steps?.[0]?.phase === "Suspended");
  expect((await page.send("GET", "/api/rights/default")).body).toEqual({ act: true, start: true });
  const act = (action: string) => page.send("POST", "/api/actions/default/gated", { action });
  expect(await act("Resume")).toMatchObject({ code: 200, body: { action: expect.stringMatching(/^gated-resume-/) } });
  await live.object<WorkflowRun>(id, ({ status }) => status?.phase === "Succeeded");
  expect(await act("Stop")).toMatchObject({ code: 409, body: { reason: "WorkflowCompleted" } });
  expect(await act("Dance")).toMatchObject({ code: 400, body: { message: expect.stringContaining("Suspend") } });
  live.close();
});

test("a Workflow is started with the inputs as typed, and invalid inputs are reported", async () => {
  const jobs = { one: { "runs-on": "bash", steps: [{ name: "say", run: "true" }] } };
  const inputs = { count: { type: "number" as const }, dry: { type: "boolean" as const, default: true } };
  await cluster.create(workflows, { metadata: { name: "asks", namespace }, spec: { inputs, jobs } });
  const start = (fields: object) => page.send("POST", "/api/start/default/asks", { inputs: fields });
  const { code, body } = await start({ count: "3", dry: "false" });
  expect(code).toBe(200);
  expect((await cluster.workflowFinished(body.name)).spec).toMatchObject({
    workflowRef: { name: "asks" },
    inputs: { count: 3, dry: false },
  });
  expect(await start({ count: "many" })).toMatchObject({
    code: 422,
    body: { message: 'inputs.count: "many" is not a number. Use a number, for example 3 or 1.5.' },
  });
});

test.each([
  ["holds if nothing changes", "same", undefined],
  ["starts no job after a deployment changed it", "deployed", "load"],
])("a confirmed plan %s", async (_, name, changedJob) => {
  const metadata = { name, namespace };
  const job = (run: string) => ({ "runs-on": "bash", steps: [{ name: "one", run }] });
  const jobs = { load: job("true"), report: { ...job("false"), needs: ["load"] } };
  const deploy = (changes: object) => cluster.client.of(workflows).patch(metadata, { spec: { jobs: changes } });
  await cluster.create(workflows, { metadata, spec: { jobs } });
  await cluster.create(workflowRuns, { metadata, spec: { workflowRef: { name } } });
  await cluster.workflowFinished(name);
  await deploy({ report: job("true") });

  // This console's request for the run is overtaken by a deployment, after the console has checked the plan.
  const { transport } = cluster.client;
  async function request<T>(sent: ApiRequest): Promise<T> {
    const createsRun = sent.method === "POST" && sent.path.endsWith("/workflowruns");
    if (createsRun && changedJob) await deploy({ [changedJob]: job("echo changed") });

    return transport.request<T>(sent);
  }

  const app = Fastify();
  const client = createClient({ ...transport, request });
  addStartRoutes(app, (async () => ({ client })) as never, { clock: systemClock, random: systemRandom });
  const post = async (route: string, body: object) =>
    (await app.inject({ method: "POST", url: `/api/${route}/default/${name}`, body })).json();
  const plan = confirmedParts(await post("reuse-preview", { reuse: name }));
  const { status } = await cluster.workflowFinished((await post("start", { reuse: name, plan })).name);

  const started = Object.entries(status?.jobs ?? {}).flatMap(([id, each]) =>
    each.startTime && !each.origin ? id : [],
  );
  expect([status?.reason, started]).toEqual(changedJob ? ["CannotReuse", []] : [undefined, ["report"]]);
});

test("an artifact is downloaded as it was stored", async () => {
  const text = "x".repeat(300_000);
  const script = 'cd "$KRUNTIME_ARTIFACTS_DIR"; head -c 300000 /dev/zero | tr "\\0" x > big; : > empty';
  await cluster.create(runs, bashRun("stores", script));
  await cluster.finished("stores");
  const download = (name: string) => page.send("GET", `/api/artifacts/runs/default/stores/${name}`);
  const big = await download("big");
  expect(big.headers.get("content-disposition")).toBe("attachment; filename*=UTF-8''big");
  expect(big.body === text).toBe(true);
  expect(await download("empty")).toMatchObject({ code: 200, body: "" });
  expect(await download("other")).toMatchObject({
    code: 404,
    body: { message: "stores has no artifact other" },
  });
});

test("a followed log and a download end when the permission is revoked", async () => {
  const tokens: Tokens = new Map([["ann", [namespace]]]);
  const clock = new SkippingClock();
  const team = await startSharedConsole(cluster.transport, tokens, { clock });
  onTestFinished(() => team.close());
  const tls = { ca: certificate.cert, servername: "localhost" };
  const ann = new ConsolePage(team.port, tls);
  await ann.logIn("ann");
  await cluster.create(runs, bashRun("endless", "echo started; sleep 600"));
  // Larger than the buffers on the way, so that the download is still in progress.
  await cluster.create(runs, bashRun("large", 'head -c 32M /dev/zero > "$KRUNTIME_ARTIFACTS_DIR/large"'));
  await cluster.finished("large");
  const live = await ann.live();
  const log = live.follow({ log: { namespace, name: "endless" } });
  await live.until(log, (received) =>
    received.some(({ log = [] }) => log.some(({ message }) => message === "started")),
  );
  const download = await fetch(`${ann.origin}/api/artifacts/runs/default/large/large`, {
    headers: { cookie: ann.cookie },
    dispatcher: new Agent({ connect: tls }),
  });
  expect(download.status).toBe(200);

  tokens.set("ann", []);
  clock.skip();
  const received = await live.until(log, (all) => all.some(({ error }) => error !== undefined));
  expect(received.at(-1)?.error).toMatchObject({ code: 403, message: expect.stringContaining("was revoked") });
  await expect(download.arrayBuffer()).rejects.toThrow("terminated");
  live.close();
});

test("krt console prints a login link and exits on Ctrl-C", async () => {
  const interrupt = new AbortController();
  const printed = Promise.withResolvers<string>();
  const out = Object.assign(new Capture(), { write: (text: string | Uint8Array) => printed.resolve(String(text)) });
  const ended = krtInProcess(cluster.cluster.kubeconfig, ["console", "--no-browser"], {
    out,
    interrupted: interrupt.signal,
  });
  const [link = ""] = /http\S+#key=\S+/.exec(await printed.promise) ?? [];
  const opened = new ConsolePage(Number(new URL(link).port));
  expect(await opened.logIn(new URL(link).hash.replace("#key=", ""))).toBe(204);
  expect((await opened.send("GET", "/api/session")).body).toMatchObject({ own: true, namespace });
  interrupt.abort();
  expect(await ended).toMatchObject({ code: 0, err: "" });
});

test.each([
  { flags: [], response: "ECONNREFUSED" },
  { flags: ["--container"], response: 421 },
])("krt console $flags returns $response on an address other than 127.0.0.1", async ({ flags, response }) => {
  const interrupt = new AbortController();
  const printed = Promise.withResolvers<string>();
  const out = Object.assign(new Capture(), { write: (text: string | Uint8Array) => printed.resolve(String(text)) });
  const port = await freePort();
  const args = ["console", "--no-browser", `--port=${port}`, ...flags];
  const ended = krtInProcess(cluster.cluster.kubeconfig, args, { out, interrupted: interrupt.signal });
  expect(await printed.promise).toContain(`http://127.0.0.1:${port}/#key=`);
  const received = await fetch(`http://127.0.0.2:${port}/`).then(
    ({ status }) => status,
    (error: { cause: { code: string } }) => error.cause.code,
  );
  interrupt.abort();
  await ended;
  expect(received).toBe(response);
});

test("a page that requests something nonexistent gets an error or is disconnected", async () => {
  const live = await page.live();
  const missing = live.follow({ log: { namespace, name: "nobody" } });
  const [response] = await live.until(missing, (received) => received.length > 0);
  expect(response?.error).toMatchObject({ code: 404 });
  live.sendText('{"id":9,"watch":{"resource":"secrets"}}');
  expect(await live.closed).toBe(1007);
});

test("a Retry is rejected if it would do something else than the confirmed plan", async () => {
  const jobs = { one: { "runs-on": "bash", steps: [{ name: "fail", run: "false" }] } };
  await cluster.create(workflowRuns, { metadata: { name: "planned", namespace }, spec: { jobs } });
  await cluster.workflowFinished("planned");
  const { message } = (await page.send("POST", "/api/action-preview/default/planned", {})).body;
  const retry = (plan: string) => page.send("POST", "/api/actions/default/planned", { action: "Retry", plan });

  expect(await retry(message.replace("(one)", "(two)"))).toMatchObject({ code: 409, body: { reason: "PlanChanged" } });
  expect((await retry(message)).code).toBe(200);
});
