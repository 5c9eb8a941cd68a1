/** Gateway and console as the chart installs them. */
import { Agent, request } from "undici";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { callPath } from "#api/gateway/api.ts";
import { runs } from "#api/resources.ts";
import { sessionPath, sessionProtocol } from "#api/sessions/api.ts";
import type { Client } from "#kube/resource.ts";
import type { MessageSocket } from "#kube/transport.ts";
import { openWebSocket } from "#kube/web-socket.ts";
import { findGateway } from "#sdk/gateway/address.ts";
import { connectGateway } from "#sdk/index.ts";
import { openSession } from "#sdk/sessions/open.ts";
import { systemClock, systemRandom } from "#system/adapters.ts";
import { forward } from "#test/cluster/forward.ts";
import { crash } from "#test/cluster/inside.ts";
import { KrtUser } from "#test/cluster/krt.ts";
import {
  bashRun,
  bashRuntime,
  clientAs,
  clientWithToken,
  finished,
  installPlatform,
  platformNamespace,
  readyRuntime,
  release,
  small,
} from "#test/cluster/platform.ts";
import { adminClient, attempt, kubectl, type TestNamespace, testNamespace, until } from "#test/cluster/support.ts";
import { certificate, inSessions, onRuns, readAll, tokenWith } from "#test/cluster/users.ts";
import { ConsolePage } from "#test/integration/support/console-page.ts";
import { freePort } from "#test/support/free-port.ts";

let own: TestNamespace;
let namespace: string;
let port: number;
let pod: string;
beforeAll(async () => {
  port = await freePort();
  const on = { enabled: true, resources: small };
  await installPlatform({
    gateway: { ...on, url: `https://127.0.0.1:${port}`, clientCAConfigMap: "kube-root-ca.crt" },
    console: on,
  });
  own = await testNamespace("doors");
  namespace = own.name;
  const client = adminClient();
  await readyRuntime(client, bashRuntime(namespace));
  const spec = {
    source: { inlinePath: "greet.sh", inline: 'handle() { echo -n "hello $(cat)"; }' },
    mode: { function: { handler: "greet.handle" } },
  };
  const { metadata } = await client.of(runs).create(bashRun(namespace, "greet", "", spec));
  pod = (await until(client, runs, metadata, ({ status }) => status?.phase === "Ready")).status?.assignedPod ?? "";
});
afterAll(async () => {
  await own[Symbol.asyncDispose]();
  await installPlatform();
});

const as = async (user: string, rules: readonly object[]) =>
  connectGateway({ ...(await findGateway(adminClient())), namespace, token: await tokenWith(namespace, user, rules) });
const polling = { timeout: 60_000, interval: 250 };

test("calling needs only the call verb, even after an agent restart, and fails with read-only or revoked access", async () => {
  using _ = await forward("gateway", port);
  await using caller = await as("caller", [{ ...onRuns("call"), resourceNames: ["greet"] }]);
  await using reader = await as("reader", [onRuns("get", "list")]);
  const call = (by = caller) => by.callFunction("greet", 1).then(String, ({ code }) => code);
  expect([await call(), await call(reader)]).toEqual(["hello 1", 403]);
  await crash({ namespace, name: pod }, "runtimed");
  await expect.poll(() => call(), polling).toBe("hello 1");
  await tokenWith(namespace, "caller", []);
  await expect.poll(() => call(), polling).toBe(403);
});

test("a kubeconfig with a client certificate calls with its user's permissions", async () => {
  using _ = await forward("gateway", port);
  let identity = { cert: "", key: "" };
  await using krt = await KrtUser.make(async (directory) => {
    identity = await certificate(directory, "carol");
    return { "client-certificate-data": identity.cert, "client-key-data": identity.key };
  });
  const call = () => krt.run(["function", "call", "-n", namespace, "greet", "2"]);
  // krt calls through the API server, so the gateway needs a separate request.
  const { ca } = await findGateway(adminClient());
  const dispatcher = new Agent({ connect: { ca, cert: atob(identity.cert), key: atob(identity.key) } });
  onTestFinished(() => dispatcher.destroy());
  const url = `https://127.0.0.1:${port}${callPath(namespace, "greet")}`;
  const byGateway = async () => (await request(url, { method: "POST", body: "2", dispatcher })).body.text();
  expect((await call()).stderr).toContain("carol may not call");
  expect(await byGateway()).toContain("carol may not call");
  await tokenWith(namespace, "carol", [onRuns("call")]);
  await expect.poll(async () => (await call()).stdout.trim(), polling).toBe("hello 2");
  await expect.poll(byGateway, polling).toBe("hello 2");
});

test("tasks and sessions work through the gateway, and using a session needs a separate permission", async () => {
  using _ = await forward("gateway", port);
  const creating = onRuns("create", "get", "watch", "patch");
  await using worker = await as("worker", [creating, inSessions]);
  await using creator = await as("creator", [creating]);
  expect(await creator.runTask({ runtime: "bash", source: { inline: "echo a=1 > $KRUNTIME_OUTPUTS" } })).toMatchObject({
    outputs: { a: "1" },
  });
  await expect(creator.openSession({ runtime: "bash" })).rejects.toThrow("get on runs.sessions.kruntimes.io/session");
  await using session = await worker.openSession({ runtime: "bash" });
  expect((await session.exec("echo in")).stdout).toBe("in\n");
});

test("a read-only role cannot connect by either route, and the role edit can", async () => {
  using _ = await forward("gateway", port);
  const tokens = {
    auditor: await tokenWith(namespace, "auditor", [readAll]),
    editor: await tokenWith(namespace, "editor", []),
  };
  // Bound to a group, which the extension API has to pass on to its review.
  await kubectl(["create", "rolebinding", "edit", "-n", namespace, "--clusterrole=edit", "--group=editors"]);
  await kubectl([
    "create",
    "rolebinding",
    "edit-by-token",
    "-n",
    namespace,
    "--clusterrole=edit",
    `--serviceaccount=${namespace}:editor`,
  ]);
  await using session = await openSession(
    { runtime: "bash" },
    { client: adminClient(), namespace, clock: systemClock, random: systemRandom },
  );
  const { name } = session.run;
  const protocols = [sessionProtocol];
  const outcome = (opening: Promise<MessageSocket>) =>
    opening.then((socket) => socket.close()).then(() => "connected", String);
  const byApiServer = ({ transport }: Client) =>
    outcome(transport.openSocket?.({ path: sessionPath(namespace, name), protocols }) ?? expect.unreachable());
  const { ca } = await findGateway(adminClient());
  const byGateway = (token: string) =>
    outcome(
      openWebSocket({
        url: `wss://127.0.0.1:${port}/v1/namespaces/${namespace}/sessions/${name}/connect`,
        protocols,
        headers: { authorization: `Bearer ${token}` },
        tls: { ca },
        signal: AbortSignal.timeout(30_000),
        what: "session",
        now: Date.now,
        onClose() {},
      }),
    );
  const needsCreate = expect.stringContaining("create on runs.sessions.kruntimes.io/session");
  expect(await byApiServer(clientWithToken(tokens.auditor))).toEqual(needsCreate);
  expect(await byGateway(tokens.auditor)).toEqual(needsCreate);
  expect(await byApiServer(clientWithToken(tokens.editor))).toBe("connected");
  expect(await byGateway(tokens.editor)).toBe("connected");
  expect(await byApiServer(clientAs({ user: "eve", groups: ["editors"] }))).toBe("connected");
  // This user gets past the API server, and the comma must not make a second group.
  const withComma = clientAs({ user: "auditor", groups: ["x,editors"] });
  expect(await byApiServer(withComma)).toEqual(needsCreate);
});

test("the gateway cannot read logs, and can publish only its own key", async () => {
  const may = async (...what: string[]) =>
    (
      await attempt("kubectl", [
        "auth",
        "can-i",
        "-n",
        platformNamespace,
        `--as=system:serviceaccount:${platformNamespace}:${release}-gateway`,
        ...what,
      ])
    ).code === 0;
  expect([
    await may("get", "pods", "--subresource=log"),
    await may("get", "runs.logs.kruntimes.io", "--subresource=log"),
    await may("patch", `configmaps/${release}-run-extension-api-keys`),
    await may("patch", `configmaps/${release}-gateway-keys`),
  ]).toEqual([false, false, false, true]);
});

test("the console keeps the token in a cookie that scripts cannot read, and shows what that token may see", async () => {
  using _ = await forward("console", port);
  const client = adminClient();
  const { ca = "" } = await findGateway(client);
  const page = new ConsolePage(port, { ca, servername: `${release}-console.${platformNamespace}.svc` });
  await finished(client, await client.of(runs).create(bashRun(namespace, "shown", "echo for the console")));
  expect((await page.send("GET", "/", undefined, { accept: "text/html" })).body).toContain("/assets/");
  expect([(await page.send("GET", `/api/yaml/runs/${namespace}/shown`)).code, await page.logIn("wrong")]).toEqual([
    401, 401,
  ]);

  const token = await tokenWith(namespace, "viewer", [
    onRuns("get"),
    { apiGroups: ["logs.kruntimes.io"], resources: ["runs/log"], verbs: ["get"] },
  ]);
  const cookie = (await page.send("POST", "/api/session", { token })).headers.get("set-cookie");
  for (const attribute of ["HttpOnly", "Secure", "SameSite=Strict"]) expect(cookie).toContain(attribute);
  expect(cookie).not.toContain(token);
  await page.logIn(token);
  expect((await page.send("GET", `/api/yaml/runs/${namespace}/shown`)).code).toBe(200);
  expect((await page.send("GET", "/api/yaml/runs/default/shown")).code).toBe(403);
  const live = await page.live();
  expect(await live.log(namespace, "shown")).toMatchObject([{ message: "for the console" }]);
  live.close();
});
