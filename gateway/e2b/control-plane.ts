/** E2B's control plane, which creates and manages sandboxes. It reads and writes Runs with the caller's Kubernetes token. */
import type { KeyObject } from "node:crypto";
import { Type } from "@sinclair/typebox";
import { Closed } from "#api/contract.ts";
import { formatDuration } from "#api/duration.ts";
import { runs } from "#api/resources.ts";
import { deadlineOf } from "#api/runs.ts";
import { orNothing } from "#kube/or-nothing.ts";
import type { Requester } from "#kube/requester.ts";
import { isAlreadyExists, isNotFound } from "#kube/transport.ts";
import type { ClientContext } from "#sdk/context.ts";
import { cancelRun, createRun } from "#sdk/runs/runs.ts";
import { apiServerSessions } from "#sdk/sessions/api-server-route.ts";
import { SessionEndedError } from "#sdk/sessions/errors.ts";
import { type NewSession, waitForSession } from "#sdk/sessions/opening.ts";
import { pauseSession, resumeRun } from "#sdk/sessions/pausing.ts";
import { sessionTimeout } from "#sdk/sessions/timeout.ts";
import { httpError, unsupported } from "./errors.ts";
import type { Exchange } from "./exchange.ts";
import { pageOf } from "./listing.ts";
import {
  defaultTimeoutSeconds,
  describe,
  identityOf,
  isRunning,
  NewSandbox,
  namespaceOf,
  positive,
  rejectResources,
  type Sandbox,
  type SandboxSettings,
  Seconds,
  sandboxId,
  sandboxLabel,
  sandboxOf,
  sandboxRun,
  stateOf,
} from "./sandbox.ts";
import { issueToken, sign, subjectOf } from "./tokens.ts";

/** One request to the control plane. */
export interface ControlCall {
  readonly exchange: Exchange;
  readonly user: Requester;
  /** Acts as the user, in the namespace of the API key. */
  readonly context: ClientContext;
  readonly settings: SandboxSettings;
  readonly key: KeyObject;
  readonly domain: string;
  /** @throws StatusError 403 unless the user may work in the sandbox */
  authorize(id: string): Promise<void>;
}

/** The SDKs give up after 60 seconds, and should receive the reason before that. */
const openTimeoutMs = 55_000;

const ConnectRequest = Closed({
  timeout: Type.Optional(Seconds),
  memory: Type.Optional(Type.Boolean()),
  cpuCount: Type.Optional(Type.Unknown()),
  memoryMB: Type.Optional(Type.Unknown()),
});
const TimeoutRequest = Closed({ timeout: Seconds });

/** The features that kruntimes does not support, by a word in their paths. */
const missingFeatures: readonly (readonly [RegExp, feature: string, advice: string])[] = [
  [/\/(templates|tags)\b/, "template builds", "create a Runtime with your image, and use its name as the template"],
  [/\/(snapshots|fork)\b/, "memory snapshots or forks", "use pause() and connect(), which keep the files"],
  [/\/metrics\b/, "sandbox metrics", "use the metrics of the Runtime's Pods"],
  [/\/network\b/, "network rules", "restrict traffic with a NetworkPolicy for the Runtime"],
  [/\/volumes\b/, "volumes", "mount volumes in the Runtime's Pod template"],
];

/** @throws StatusError */
export async function serveControlPlane(call: ControlCall): Promise<void> {
  const { request, path, route } = call.exchange;
  const [isSandboxPath, id, action = ""] = /^(?:\/v2)?\/sandboxes(?:\/([^/]+)(\/.*)?)?$/.exec(path) ?? [];
  try {
    switch (isSandboxPath && `${request.method} ${id === undefined ? "/" : "/ID"}${action}`) {
      case "POST /":
        return await create(call);
      case "GET /":
        return await list(call);
      case "GET /ID":
        return call.exchange.send(200, { ...describe(await find(call, id)), domain: call.domain });
      case "DELETE /ID":
        await cancelRun((await find(call, id)).run.metadata.name, "killed through the E2B API", call.context);
        return call.exchange.send(204);
      case "POST /ID/connect":
        return await connect(call, await find(call, id));
      case "POST /ID/timeout":
        return await changeTimeout(call, await find(call, id));
      case "POST /ID/pause":
        return await pause(call, await find(call, id));
    }
  } catch (error) {
    // The message explains why the session did not become ready.
    throw error instanceof SessionEndedError ? httpError(500, error.message) : error;
  }
  const [, feature = route, advice = "see the table of supported features in the manual"] =
    missingFeatures.find(([pattern]) => pattern.test(path)) ?? [];
  throw unsupported(feature, advice);
}

/** @throws StatusError 404 */
async function find({ context: { client, namespace } }: ControlCall, name = ""): Promise<Sandbox> {
  const run = namespaceOf(name) === namespace ? await orNothing(client.of(runs).get({ namespace, name })) : undefined;
  const sandbox = sandboxOf(run);
  if (sandbox === undefined) throw httpError(404, `sandbox ${name} not found in namespace ${namespace}`);
  return sandbox;
}

async function create(call: ControlCall): Promise<void> {
  const { exchange, context, user } = call;
  const { namespace, clock, random } = context;
  const request = await exchange.readJson(NewSandbox);
  const idempotencyKey = exchange.header("idempotency-key") ?? random.uuid();
  const id = sandboxId(namespace, sign(call.key, "id", namespace, user.username, idempotencyKey));
  const run = sandboxRun(request, call.settings, { id, creator: subjectOf(user), createdAt: Math.floor(clock.now()) });
  await call.authorize(id);
  await createRun(run, context).catch((error: unknown) => {
    if (isAlreadyExists(error)) return;
    if (!isNotFound(error)) throw error;
    const missing = `there is no Runtime "${run.spec.runtime}" in namespace ${namespace}`;
    throw httpError(404, `template "${request.templateID}" not found: ${missing}; create it, or use another template`);
  });
  const sessions = apiServerSessions(context);
  await waitUntilReady(call, {
    name: id,
    connect: (signal, onStatus) => sessions.whenReady(id, signal, onStatus),
    cancel: (message) => sessions.cancel(id, message),
  });
  sendCredentials(call, 201, id, request.templateID);
}

function waitUntilReady(
  { exchange, context }: ControlCall,
  session: Omit<NewSession<unknown>, "cancel"> & Partial<NewSession<unknown>>,
): Promise<unknown> {
  return waitForSession(session, { signal: exchange.signal, openTimeoutMs, onWaiting: () => {} }, context.clock);
}

function sendCredentials(
  { exchange, user, key, domain }: ControlCall,
  code: number,
  id: string,
  template: string,
): void {
  exchange.send(code, {
    ...identityOf(id, template),
    domain,
    envdAccessToken: issueToken(key, "access", id, subjectOf(user)),
    trafficAccessToken: issueToken(key, "traffic", id, subjectOf(user)),
  });
}

async function list({ exchange, context: { client, namespace } }: ControlCall): Promise<void> {
  const { items } = await client.of(runs).list({ namespace, labelSelector: `${sandboxLabel}=true` });
  const sandboxes = items.flatMap((run) => sandboxOf(run) ?? []);
  const { page, nextToken } = pageOf(sandboxes, exchange.query);
  exchange.send(200, page.map(describe), nextToken === undefined ? {} : { "x-next-token": nextToken });
}

/** Resumes a paused sandbox. The timeout of a running sandbox can only become longer. */
async function connect(call: ControlCall, sandbox: Sandbox): Promise<void> {
  const { exchange, context } = call;
  const { run } = sandbox;
  const { name } = run.metadata;
  const { timeout = defaultTimeoutSeconds, ...request } = await exchange.readJson(ConnectRequest);
  rejectResources(request);
  await call.authorize(name);
  if (!isRunning(sandbox)) {
    // The new timeout counts from the next start, so a pause that has begun must finish first.
    if (run.status?.phase === "Ready") await pauseSession(name, context, exchange.signal);
    await context.client.of(runs).patch(run.metadata, { spec: { timeout: formatDuration(positive(timeout) * 1000) } });
    await waitUntilReady(call, { name, connect: (signal, onStatus) => resumeRun(name, context, signal, onStatus) });
  } else if (context.clock.now() + timeout * 1000 > (deadlineOf(run) ?? Number.POSITIVE_INFINITY)) {
    await sessionTimeout(name, context).setTimeout(positive(timeout));
  }
  sendCredentials(call, 200, name, sandbox.template);
}

async function changeTimeout({ exchange, context }: ControlCall, { run }: Sandbox): Promise<void> {
  const { timeout } = await exchange.readJson(TimeoutRequest);
  await sessionTimeout(run.metadata.name, context).setTimeout(positive(timeout));
  exchange.send(204);
}

/** The request can ask to keep the memory, and older SDKs always do. A pause saves only files. */
async function pause({ exchange, context }: ControlCall, sandbox: Sandbox): Promise<void> {
  const { name } = sandbox.run.metadata;
  if (stateOf(sandbox) === "paused") throw httpError(409, `sandbox ${name} is already paused`);
  await pauseSession(name, context, exchange.signal);
  exchange.send(204);
}
