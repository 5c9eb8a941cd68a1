/** Webhooks on a local cluster, through its gateway and its receiver. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { writeFile } from "node:fs/promises";
import { request as httpsRequest } from "node:https";
import { createInterface } from "node:readline";
import { Webhook } from "standardwebhooks";
import { Agent, request } from "undici";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { gatewayAddress } from "#api/gateway/api.ts";
import { labels } from "#api/labels.ts";
import { runtimes, workflowRuns, workflows } from "#api/resources.ts";
import { createClient } from "#clients/client.ts";
import { type ReceiverDeps, serveReceiver } from "#gateway/webhooks/receiver.ts";
import { configMaps, secrets } from "#kube/builtin.ts";
import { type ApiRequest, TransportError } from "#kube/transport.ts";
import { systemRandom } from "#system/adapters.ts";
import { silentLogger as logger } from "#system/silent-logger.ts";
import { VirtualClock } from "#system/testing/virtual-clock.ts";
import { signatureHeader } from "#test/support/signature.ts";
import { loopbackCertificate } from "#tls/certificate.ts";
import { bashRuntime, namespace, TestCluster, workflowRun } from "./support/cluster.ts";
import { componentEntry } from "./support/entry.ts";

const secret = "a-secret-of-enough-length";
const pathOf = (workflow: string) => `/v1/namespaces/${namespace}/workflows/${workflow}/webhook`;
let cluster: TestCluster;
let address: Readonly<Record<string, string>>;
let dispatcher: Agent;

beforeAll(async () => {
  cluster = await TestCluster.start();
  address = (await cluster.client.of(configMaps).get(gatewayAddress)).data ?? {};
  dispatcher = new Agent({ connect: { ca: address["ca.crt"] ?? "" } });
  const {
    metadata,
    spec: { template },
  } = bashRuntime();
  await cluster.create(runtimes, { metadata, spec: { template, identity: { serviceAccountName: "deployer" } } });
  const jobs = { a: { "runs-on": "bash", steps: [{ run: 'echo "name=${{ inputs.name }}" > "$KRUNTIME_OUTPUTS"' }] } };
  const spec = { inputs: { name: {} }, jobs };
  const on = { webhook: { if: "body.name", inputs: { name: "${{ body.name }}" } } };
  await cluster.create(workflows, { metadata: { name: "hook", namespace }, spec: { ...spec, on } });
  await cluster.create(workflows, { metadata: { name: "manual", namespace }, spec });
  const data = { hook: btoa(`${secret}\n`), manual: btoa(secret), weak: "" };
  await cluster.create(secrets, { metadata: { name: "webhook-secrets", namespace }, data });
});
afterAll(async () => {
  await dispatcher.destroy();
  await cluster.stop();
});

async function post(server: string, workflow: string, body: string, headers: Record<string, string>) {
  const response = await request(address[server] + pathOf(workflow), { method: "POST", body, headers, dispatcher });
  return { code: response.statusCode, ...JSON.parse(await response.body.text()) };
}

test.each(["url", "receiver.url"])(
  "concurrent deliveries to the %s start one run, which gets the body as data",
  async (server) => {
    const name = `$(exit 1) \${{ run.name }} " é ${server}`;
    const body = JSON.stringify({ name });
    const credentials =
      server === "url" ? { authorization: `Bearer ${await cluster.token()}` } : signatureHeader(secret, body);
    const headers = { ...credentials, "idempotency-key": "1" };
    expect(await post(server, "hook", body, {})).toMatchObject({ code: 401 });
    const results = await Promise.all([1, 2].map(() => post(server, "hook", body, headers)));
    expect(results.map(({ code, result }) => `${code} ${result}`).sort()).toEqual(["200 Duplicate", "201 Started"]);
    expect(await cluster.workflowFinished(results[0].workflowRun)).toMatchObject({
      metadata: { labels: { [labels.trigger]: "webhook" } },
      status: { jobs: { a: { steps: [{ outputs: { name } }] } } },
    });
  },
);

test.each([
  [200, "on.webhook.if is false", "hook", "{}", secret],
  [401, "signature does not match", "hook", "not JSON", "another secret"],
  [400, "is not JSON", "hook", "not JSON", secret],
  [404, "does not accept webhooks", "manual", "{}", secret],
  [404, "is not set up for Workflow", "constructor", "{}", secret],
  [503, "at least 16 characters", "weak", "{}", ""],
])("the receiver responds with %i: %s", async (code, message, workflow, body, key) => {
  const response = await post("receiver.url", workflow, body, signatureHeader(key, body));
  expect(response).toMatchObject({ code, message: expect.stringContaining(message) });
});

test("the receiver's process serves TLS, starts only the listed Workflows, and counts every rejection", async () => {
  const { directory } = cluster;
  const { cert, key } = loopbackCertificate(Date.now(), systemRandom);
  for (const [name, text] of Object.entries({ pem: cert + key, hook: secret, manual: secret }))
    await writeFile(`${directory}/${name}`, text);
  const flags = `--port=0 --probe-port=0 --namespace=${namespace} --workflows=hook --secrets-dir=. --tls-cert-file=pem --tls-key-file=pem`;
  const env = { ...process.env, KRUNTIMES_API_SERVER: cluster.cluster.url, KRUNTIMES_TOKEN_FILE: "token" };
  const [program = "", ...args] = componentEntry();
  const child = spawn(program, [...args, "receiver", ...flags.split(" ")], { cwd: directory, env });
  onTestFinished(() => void child.kill("SIGKILL"));
  const { port, probePort } = JSON.parse((await once(createInterface(child.stderr), "line"))[0]);
  async function send(
    workflow: string,
    body: string,
    length = body.length,
    credentials: object = signatureHeader(secret, body),
  ): Promise<number> {
    const headers = { ...credentials, "content-length": length };
    const sent = httpsRequest(`https://127.0.0.1:${port}${pathOf(workflow)}`, { method: "POST", headers, ca: cert });
    const [response] = await once(sent.end(body), "response");
    return response.resume().statusCode;
  }

  expect(await send("hook", '{"name":"TLS"}'.padEnd(2 ** 20))).toBe(201);
  expect(await send("hook", "", 2 ** 20 + 1)).toBe(413);
  expect(await send("manual", "{}")).toBe(404);
  expect(await send("hook", "{}", 2, { authorization: `Bearer ${secret}` })).toBe(401);
  const metrics = await (await request(`http://127.0.0.1:${probePort}/metrics`, { dispatcher })).body.text();
  for (const [result, count] of Object.entries({
    Started: 1,
    RequestEntityTooLarge: 1,
    NotFound: 1,
    Unauthorized: 1,
    Invalid: 0,
  }))
    expect(metrics).toContain(`kruntimes_receiver_deliveries_total{result="${result}"} ${count}\n`);
});

const withId = (body: string) => ({ ...signatureHeader(secret, body), "x-github-delivery": "1" });

/** Starts a separate receiver, in which no time passes, and returns a function that sends a delivery to it. */
async function startReceiver(deps: Partial<ReceiverDeps> = {}) {
  const server = await serveReceiver(
    {
      client: cluster.client,
      clock: new VirtualClock(),
      random: systemRandom,
      logger,
      secretOf: async () => secret,
      ...deps,
    },
    { port: 0, host: "127.0.0.1" },
  );
  onTestFinished(() => server.close());
  return async (body: string, headers: Record<string, string> = withId(body)) => {
    const url = `http://127.0.0.1:${server.port}${pathOf("hook")}`;
    const response = await request(url, { method: "POST", body, headers, dispatcher });
    const retryAfter = response.headers["retry-after"];
    return { code: response.statusCode, retryAfter, ...JSON.parse(await response.body.text()) };
  };
}

test("skipped, duplicate, unsigned and replayed deliveries do not use up the limit for new runs", async () => {
  const clock = new VirtualClock();
  const send = await startReceiver({
    clock,
    acceptToken: true,
    deliveryLimits: { deliveriesPerSecond: 5, runsPerSecond: 1 },
  });
  const start = (n: number) => send(`{"name":"limited ${n}"}`);
  const limited = (what: string) => ({ code: 503, retryAfter: "1", message: expect.stringContaining(what) });
  expect(await start(0)).toMatchObject({ code: 201 });
  for (let n = 0; n < 10; n++) {
    expect(await send(`{"skipped":${n}}`)).toMatchObject({ result: "Skipped" });
    expect(
      await send('{"name":"limited 0"}', { authorization: `Bearer ${secret}`, "x-github-delivery": "1" }),
    ).toMatchObject({
      result: "Duplicate",
    });
    expect(await send("{}", {})).toMatchObject({ code: 401 });
    expect(await start(0)).toMatchObject({ result: "Duplicate" });
  }

  expect(await start(0)).toMatchObject(limited("1 repeated deliveries"));
  for (let n = 1; n < 10; n++) expect(await start(n)).toMatchObject({ code: 201 });
  expect(await start(10)).toMatchObject(limited("1 new runs"));
  await clock.advance(1000);
  expect(await start(10)).toMatchObject({ code: 201 });
});

test("equal deliveries without an ID start separate runs, which do not use up the limit for new events", async () => {
  const send = await startReceiver({ deliveryLimits: { deliveriesPerSecond: 5, runsPerSecond: 1 } });
  const body = '{"name":"again"}';
  const names = new Set<string>();
  for (let n = 0; n < 11; n++) names.add((await send(body, signatureHeader(secret, body))).workflowRun);

  expect([...names]).toEqual(Array(11).fill(expect.stringMatching(/^hook-/)));
  expect(await send(body, signatureHeader(secret, body))).toMatchObject({ code: 503 });
  expect(await send('{"name":"another"}')).toMatchObject({ code: 201 });
});

test("a flood of skipped deliveries is limited too", async () => {
  const send = await startReceiver({ deliveryLimits: { deliveriesPerSecond: 1, runsPerSecond: 1 } });
  for (let n = 0; n < 10; n++) expect(await send(`[${n}]`)).toMatchObject({ code: 200 });
  expect(await send("[]")).toMatchObject({ code: 503, message: expect.stringContaining("deliveriesPerSecond") });
});

test("the IDs of Standard Webhooks distinguish events that have the same body", async () => {
  const key = `whsec_${btoa(secret)}`;
  const clock = new VirtualClock();
  const send = await startReceiver({ clock, secretOf: async () => key });
  const body = '{"name":"standard"}';
  async function deliver(id: string): Promise<string> {
    await clock.advance(1000);
    const time = new Date(clock.now());
    const headers = {
      "webhook-id": id,
      "webhook-timestamp": String(Math.floor(time.getTime() / 1000)),
      "webhook-signature": new Webhook(key).sign(id, time, body),
    };
    return (await send(body, headers)).result;
  }

  expect([await deliver("a"), await deliver("b"), await deliver("a")]).toEqual(["Started", "Started", "Duplicate"]);
});

test("if the API server's response is lost, the sender is asked to repeat the delivery, which is then a duplicate", async () => {
  const { transport } = cluster.client;
  const lossy = createClient({
    ...transport,
    async request<T>(call: ApiRequest) {
      const response = await transport.request<T>(call);
      if (call.method === "POST") throw new TransportError("connection reset");
      return response;
    },
  });
  const sendLossy = await startReceiver({ client: lossy });
  const send = await startReceiver();
  expect(await sendLossy('{"name":"lost"}')).toMatchObject({ code: 503 });
  expect(await send('{"name":"lost"}')).toMatchObject({ result: "Duplicate" });
});

test.each([
  ["local", {}, "a local cluster cannot issue tokens"],
  ["audience", { audience: "vault" }, "does not allow the audience vault"],
])("a job fails with an explanation if it cannot have its identity: %s", async (name, identity, message) => {
  await cluster.create(
    workflowRuns,
    workflowRun(name, { a: { "runs-on": "bash", identity, steps: [{ run: "true" }] } }),
  );
  expect((await cluster.workflowFinished(name)).status?.jobs?.a?.steps?.[0]?.message).toContain(message);
});

test("the author can use .. and NODE_OPTIONS to select code, but the sender cannot", async () => {
  const job = (...scripts: string[]) => ({ "runs-on": "bash", steps: scripts.map((run) => ({ run, if: "always()" })) });
  const program = { inputs: { dir: {} }, jobs: { a: job('/usr/"${{ inputs.dir }}"/true') } };
  await cluster.create(workflows, { metadata: { name: "program", namespace }, spec: program });
  const call = (dir: string) => ({ uses: "program", with: { dir } });
  const jobs = {
    literal: call("../bin"),
    mapped: call("${{ inputs.own }}"),
    sent: call("${{ fromJSON(inputs.body).dir }}"),
    matrix: { ...job('/usr/"${{ matrix.dir }}"/true'), strategy: { matrix: { dir: ["../bin", "${{ inputs.own }}"] } } },
    node: job(
      'echo "NODE_OPTIONS=--require ./own.js --stack-size=${{ fromJSON(inputs.body).size }}" >> "$KRUNTIME_ENV"',
      'echo "${{ fromJSON(inputs.body).variables }}" >> "$KRUNTIME_ENV"',
      'echo "seen=$A $NODE_OPTIONS" >> "$KRUNTIME_OUTPUTS"',
    ),
  };
  const on = { webhook: { inputs: { own: "../usr/${{ body.name }}", body: "${{ toJSON(body) }}" } } };
  const spec = { inputs: { own: {}, body: {} }, on, jobs };
  await cluster.create(workflows, { metadata: { name: "select", namespace }, spec });
  const variables = 'A=1\nNODE_OPTIONS=--im"port" ./sent.js';
  const body = JSON.stringify({
    name: "bin",
    dir: "lib/../bin",
    size: 900,
    title: "Use --require ./own.js",
    variables,
  });
  const { workflowRun: name } = await post("url", "select", body, { authorization: `Bearer ${await cluster.token()}` });
  expect((await cluster.workflowFinished(name)).status?.jobs).toMatchObject({
    literal: { phase: "Succeeded" },
    mapped: { phase: "Succeeded" },
    matrix: { phase: "Succeeded" },
    sent: { phase: "Failed", message: expect.stringContaining("another directory") },
    node: { steps: [{}, {}, { outputs: { seen: "1 --require ./own.js --stack-size=900" } }] },
  });
});

test("a sender's line break adds no entry to a list that the trigger builds", async () => {
  const inputs = {
    plain: "TITLE=${{ body.title }}",
    formatted: "${{ format('NOTE={0}', body.note || 'none') }}",
    joined: "A=${{ body.line }}${{ body.rest }}",
    block: "TITLE<<END\n${{ body.title }}\nEND\n${{ body.variables }}",
  };
  const append = (input: string) => ({
    "runs-on": "bash",
    steps: [
      { run: `echo "\${{ inputs.${input} }}" >> "$KRUNTIME_ENV"` },
      { if: "always()", run: 'echo "seen=${BASH_ENV:-unset}$B" >> "$KRUNTIME_OUTPUTS"' },
    ],
  });
  const jobs = {
    plain: append("plain"),
    formatted: append("formatted"),
    joined: append("joined"),
    block: append("block"),
    batch: {
      "runs-on": "bash",
      env: { LIST: "${{ inputs.plain }}" },
      batch: { items: "a", run: 'echo "$LIST" >> "$KRUNTIME_OUTPUTS"' },
    },
  };
  const spec = { inputs: { plain: {}, formatted: {}, joined: {}, block: {} }, on: { webhook: { inputs } }, jobs };
  await cluster.create(workflows, { metadata: { name: "lists", namespace }, spec });
  const body = JSON.stringify({
    title: "Fix\nBASH_ENV=a",
    note: "\nBASH_ENV=b",
    line: "\n",
    rest: "BASH_ENV=c",
    variables: "A=1\nB=2",
  });
  const { workflowRun: name } = await post("url", "lists", body, { authorization: `Bearer ${await cluster.token()}` });
  const rejected = { steps: [{ reason: "OutputsInvalid" }, { outputs: { seen: "unset" } }] };
  expect((await cluster.workflowFinished(name)).status?.jobs).toMatchObject({
    plain: rejected,
    formatted: rejected,
    joined: rejected,
    block: { phase: "Succeeded", steps: [{}, { outputs: { seen: "unset2" } }] },
    batch: { phase: "Failed", message: expect.stringContaining("1 item failed") },
  });
});
