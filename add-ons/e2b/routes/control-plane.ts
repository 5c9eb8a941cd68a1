/**
 * E2B's control plane, which creates and manages sandboxes. It reads and writes Runs with the caller's Kubernetes
 * token.
 */
import type { KeyObject } from "node:crypto";
import { isDeepStrictEqual } from "node:util";
import { Type } from "@sinclair/typebox";
import { runs, runtimes } from "#api/resources.ts";
import { Closed } from "#api/schema/contract.ts";
import { ignoreNotFound } from "#kube/ignore-not-found.ts";
import type { Requester } from "#kube/requester.ts";
import { isAlreadyExists, isNotFound } from "#kube/transport.ts";
import type { ClientContext } from "#sdk/context.ts";
import { cancelRun, createRun } from "#sdk/runs/runs.ts";
import { apiServerSessions } from "#sdk/sessions/api-server-route.ts";
import { SessionEndedError } from "#sdk/sessions/errors.ts";
import { pauseSession } from "#sdk/sessions/pausing.ts";
import { sessionTimeout } from "#sdk/sessions/timeout.ts";
import { encryptEnvs } from "./envs.ts";
import { httpError, unsupported } from "./errors.ts";
import type { Exchange } from "./exchange.ts";
import { keepRunning, waitUntilReady } from "./keep-running.ts";
import { pageOf } from "./listing.ts";
import {
  defaultTimeoutSeconds,
  describe,
  identityOf,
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
import { issueToken, readSubject, sign, subjectOf } from "./tokens.ts";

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
  authorize(user: Requester, id: string): Promise<void>;
}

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
    throw error instanceof SessionEndedError ? httpError(500, error.message) : error;
  }

  const [, feature = route, advice = "see the table of supported features in the manual"] =
    missingFeatures.find(([pattern]) => pattern.test(path)) ?? [];
  throw unsupported(feature, advice);
}

/** @throws StatusError 404 */
async function find({ context: { client, namespace } }: ControlCall, name = ""): Promise<Sandbox> {
  const run =
    namespaceOf(name) === namespace ? await ignoreNotFound(client.of(runs).get({ namespace, name })) : undefined;
  const sandbox = sandboxOf(run);
  if (sandbox === undefined) throw httpError(404, `sandbox ${name} not found in namespace ${namespace}`);
  return sandbox;
}

async function settingsFor({ settings, context }: ControlCall, template: string): Promise<SandboxSettings> {
  if (settings.isolation !== "IfConfigured") return settings;

  const { items } = await context.client.of(runtimes).list({ namespace: context.namespace });
  const runtime = items.find(({ metadata }) => metadata.name === (settings.templates.get(template) ?? template));
  return { ...settings, isolation: runtime?.spec.isolatedPods === undefined ? "None" : "Pod" };
}

async function create(call: ControlCall): Promise<void> {
  const { exchange, context, user } = call;
  const { namespace, clock, random } = context;
  const request = await exchange.readJson(NewSandbox);
  const idempotencyKey = exchange.header("idempotency-key") ?? random.uuid();
  const id = sandboxId(namespace, sign(call.key, "id", namespace, user.username, idempotencyKey));
  const creator = subjectOf(call.key, user);
  const encryptedEnvs = encryptEnvs(call.key, id, request.envVars);
  const run = sandboxRun(request, await settingsFor(call, request.templateID), {
    id,
    creator,
    encryptedEnvs,
    createdAt: Math.floor(clock.now()),
  });
  await call.authorize(user, id);
  await createRun(run, context).catch((error: unknown) => {
    if (isAlreadyExists(error)) return;
    if (!isNotFound(error)) throw error;

    const missing = `there is no Runtime "${run.spec.runtime}" in namespace ${namespace}`;
    throw httpError(404, `template "${request.templateID}" not found: ${missing}; create it, or use another template`);
  });
  const sessions = apiServerSessions(context);
  await waitUntilReady(
    {
      name: id,
      connect: (signal, onStatus) => sessions.whenReady(id, signal, onStatus),
      cancel: (message) => sessions.cancel(id, message),
    },
    context,
    exchange.signal,
  );
  exchange.send(201, { ...identityOf(id, request.templateID), ...credentialsOf(call, id, creator) });
}

const credentialsOf = ({ key, domain }: ControlCall, id: string, subject: string) => ({
  domain,
  envdAccessToken: issueToken(key, "access", id, subject),
  trafficAccessToken: issueToken(key, "traffic", id, subject),
});

/**
 * Signed URLs are verified with the creator's original token, but `extra` differs for each Kubernetes token. The
 * creator therefore gets the original token again, for as long as its attributes are authorized.
 */
async function subjectFor({ key, user, authorize }: ControlCall, { creator, run }: Sandbox): Promise<string> {
  const original = readSubject(key, creator);
  const isCreator = original?.username === user.username && isDeepStrictEqual(original.groups, user.groups ?? []);
  const current = subjectOf(key, user);
  return isCreator
    ? authorize(original, run.metadata.name).then(
        () => creator,
        () => current,
      )
    : current;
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
  const { name } = sandbox.run.metadata;
  const { timeout = defaultTimeoutSeconds, ...request } = await exchange.readJson(ConnectRequest);
  rejectResources(request);
  await call.authorize(call.user, name);
  await keepRunning(name, timeout, context, exchange.signal);
  const subject = await subjectFor(call, sandbox);
  exchange.send(200, { ...identityOf(name, sandbox.template), ...credentialsOf(call, name, subject) });
}

async function changeTimeout({ exchange, context }: ControlCall, { run }: Sandbox): Promise<void> {
  const { timeout } = await exchange.readJson(TimeoutRequest);
  await sessionTimeout(run.metadata.name, context).setTimeout(positive(timeout));
  exchange.send(204);
}

/** The request can ask to keep the memory, and older E2B SDKs always do. A pause saves only files. */
async function pause({ exchange, context }: ControlCall, sandbox: Sandbox): Promise<void> {
  const { name } = sandbox.run.metadata;
  if (stateOf(sandbox) === "paused") throw httpError(409, `sandbox ${name} is already paused`);

  await pauseSession(name, context, exchange.signal);
  exchange.send(204);
}
