import { Readable } from "node:stream";
import { Type } from "@sinclair/typebox";
import type { FastifyInstance, FastifyReply, FastifyRequest } from "fastify";
import { IdempotencyHeaders, RunRequest, Task, WaitQuery } from "#api/gateway/tasks.ts";
import type { Run } from "#api/kinds/run.ts";
import { runs, workflowRuns } from "#api/resources.ts";
import { Closed, Text } from "#api/schema/contract.ts";
import { causes } from "#api/status/causes.ts";
import { withArchive } from "#clients/archive-client.ts";
import type { Client } from "#kube/resource.ts";
import { failure, StatusError } from "#kube/transport.ts";
import { watchObject } from "#kube/watch-object.ts";
import { addRoute } from "#process/routes.ts";
import { type ArtifactEntry, artifactsOfRun, artifactsOfWorkflowRun } from "#sdk/artifacts/artifact-refs.ts";
import { ArtifactNotReadableError, readArtifact } from "#sdk/artifacts/artifacts.ts";
import { findArtifact } from "#sdk/artifacts/find-artifact.ts";
import { cancelRun, hasRunEnded } from "#sdk/runs/runs.ts";
import { taskOf } from "#sdk/tasks/task.ts";
import { tokenOf } from "#serving/access/access.ts";
import { authorizationOf } from "#serving/access/credentials.ts";
import type { Clock, Random } from "#system/ports.ts";
import { formatDuration, parseDuration } from "#util/duration.ts";
import type { Callers } from "./callers.ts";
import { submit } from "./submit.ts";

export interface TaskRouteDeps {
  readonly callers: Callers;
  readonly clock: Clock;
  readonly random: Random;
  /** Aborted when the gateway shuts down. */
  readonly shutdownSignal: AbortSignal;
}

/** Proxies close connections that are idle for about a minute. */
const maxWaitMs = 60_000;
const heartbeatMs = 15_000;

const asCallerOf =
  ({ callers }: TaskRouteDeps) =>
  <T>({ raw }: FastifyRequest, work: (client: Client) => Promise<T>) =>
    callers.as(tokenOf(authorizationOf(raw)), work);

/** How the Runs of one mode are created, waited for and ended. */
export interface Collection {
  readonly mode: "task" | "session";
  /** The condition that `?wait=` waits for. */
  until(run: Run): boolean;
  end(name: string, scope: { readonly client: Client; readonly namespace: string }): Promise<Run>;
}

/** How the routes of each mode appear in the OpenAPI document. */
const descriptions = {
  task: {
    query: WaitQuery("the task to finish"),
    create: { operationId: "submitTask", summary: "Submits a task" },
    get: { operationId: "getTask", summary: "Returns a task" },
    end: { operationId: "cancelTask", summary: "Cancels a task" },
  },
  session: {
    query: WaitQuery("the session to become Ready"),
    create: { operationId: "openSession", summary: "Opens a session. Set `wait` to wait until it is Ready" },
    get: { operationId: "getSession", summary: "Returns a session" },
    end: {
      operationId: "closeSession",
      summary:
        "Ends a session after its accepted operations finish. Read its result and artifacts through the task routes",
    },
  },
};

/** Adds the POST, GET and DELETE routes below `/tasks` or `/sessions`. */
export function addCollection(gateway: FastifyInstance, { mode, until, end }: Collection, deps: TaskRouteDeps): void {
  const { clock, random, shutdownSignal } = deps;
  const root = `/v1/namespaces/:namespace/${mode}s` as const;
  const { query, ...operations } = descriptions[mode];
  const current = { description: `The current state of the ${mode}.`, schema: Task };
  const asCaller = asCallerOf(deps);

  /** Returns the Run when it meets the condition, or in its current state after the timeout. */
  async function waitForRun(run: Run, client: Client, waitMs: number, disconnected: AbortSignal): Promise<Run> {
    if (waitMs === 0) return run;

    const { name, namespace } = run.metadata;
    const timeoutAbort = new AbortController();
    const cancel = clock.after(waitMs, () => timeoutAbort.abort());
    let latest = run;
    const options = {
      until,
      onChange: (next: Run) => {
        latest = next;
      },
      signal: AbortSignal.any([timeoutAbort.signal, disconnected, shutdownSignal]),
    };
    await watchObject(runs, { name, namespace }, options, { client, clock, random }).finally(cancel);
    return latest;
  }

  const existing = { ...current, description: `A ${mode} with this idempotency key already exists.` };
  addRoute(
    gateway,
    {
      method: "POST",
      url: root,
      ...operations.create,
      query,
      headers: IdempotencyHeaders,
      body: RunRequest,
      responses: { 200: existing, 201: current },
    },
    (request, reply) =>
      asCaller(request, async (client) => {
        const { namespace } = request.params;
        const waitMs = waitOf(request.query.wait);
        const key = request.headers["idempotency-key"];
        const { object: run, isNew } = await submit(mode, request.body, key, { client, namespace });
        const task = taskOf(await waitForRun(run, client, waitMs, disconnectSignal(reply)));
        return reply
          .code(isNew ? 201 : 200)
          .header("location", `/v1/namespaces/${namespace}/${mode}s/${task.name}`)
          .send(task);
      }),
  );

  addRoute(
    gateway,
    { method: "GET", url: `${root}/:name`, ...operations.get, query, responses: { 200: current } },
    (request, reply) =>
      asCaller(request, async (client) => {
        const { namespace, name } = request.params;
        const run = await client.of(runs).get({ namespace, name });
        return taskOf(await waitForRun(run, client, waitOf(request.query.wait), disconnectSignal(reply)));
      }),
  );

  addRoute(
    gateway,
    { method: "DELETE", url: `${root}/:name`, ...operations.end, responses: { 200: current } },
    (request) =>
      asCaller(request, async (client) => {
        const { namespace, name } = request.params;
        return taskOf(await end(name, { client, namespace }));
      }),
  );
}

/**
 * Adds the routes with which programs outside Kubernetes submit, wait for, follow and cancel tasks, and get artifacts.
 */
export function addTaskRoutes(gateway: FastifyInstance, deps: TaskRouteDeps): void {
  const { clock } = deps;
  const root = "/v1/namespaces/:namespace/tasks";
  const asCaller = asCallerOf(deps);
  addCollection(
    gateway,
    { mode: "task", until: hasRunEnded, end: (name, scope) => cancelRun(name, "cancelled through the gateway", scope) },
    deps,
  );

  addRoute(
    gateway,
    {
      method: "GET",
      url: `${root}/:name/events`,
      operationId: "followTask",
      summary: "Streams each change to a task until it finishes",
      responses: {
        200: { description: "The data of each event is a Task.", mediaType: "text/event-stream", schema: Task },
      },
    },
    (request, reply) =>
      asCaller(request, async (client) => {
        const { namespace, name } = request.params;
        // Read first, so that a rejection is an ordinary response before the stream begins.
        await client.of(runs).get({ namespace, name });
        await follow({ namespace, name }, client, reply, deps);
        return reply;
      }),
  );

  const contents = {
    description: "The contents of the artifact. The ETag header contains its digest.",
    mediaType: "*/*",
  };
  const remainder = { description: "The rest of the artifact, for `Range: bytes=START-`.", mediaType: "*/*" };
  addRoute(
    gateway,
    {
      method: "GET",
      url: `${root}/:name/artifacts/:artifact`,
      operationId: "getArtifact",
      summary: "Downloads an artifact of a task",
      responses: { 200: contents, 206: remainder },
    },
    (request, reply) =>
      asCaller(request, async (client) => {
        const { namespace, name, artifact } = request.params;
        const entries = artifactsOfRun(await client.of(runs).get({ namespace, name }));
        return sendArtifact(findArtifact(entries, artifact, `task ${name}`), reply, { client, clock });
      }),
  );

  addRoute(
    gateway,
    {
      method: "GET",
      url: "/v1/namespaces/:namespace/workflowruns/:name/artifacts/:artifact",
      operationId: "getWorkflowRunArtifact",
      summary: "Downloads an artifact of a WorkflowRun",
      query: Closed({ job: Type.Optional(Text("The job that stored the artifact, if several jobs use its name.")) }),
      responses: { 200: contents, 206: remainder },
    },
    (request, reply) =>
      asCaller(request, async (client) => {
        const { namespace, name, artifact } = request.params;
        const { job } = request.query;
        const entries = artifactsOfWorkflowRun(await withArchive(client).of(workflowRuns).get({ namespace, name }));
        const entry = findArtifact(entries, job === undefined ? artifact : `${job}/${artifact}`, `WorkflowRun ${name}`);
        return sendArtifact(entry, reply, { client, clock });
      }),
  );
}

/** A proxy can end a long download, so clients must be able to resume. Other ranges are ignored, as RFC 9110 allows. */
function resumeOffset(headers: FastifyReply["request"]["headers"], { ref }: ArtifactEntry): number {
  const start = Number(/^bytes=(\d{1,15})-$/.exec(headers.range ?? "")?.[1] ?? 0);
  const isSameContent = [undefined, `"${ref.digest}"`].includes(headers["if-range"]?.toString());
  return isSameContent && start < ref.sizeBytes ? start : 0;
}

async function sendArtifact(
  entry: ArtifactEntry,
  reply: FastifyReply,
  deps: { readonly client: Client; readonly clock: Clock },
): Promise<FastifyReply> {
  const start = resumeOffset(reply.request.headers, entry);
  const bytes = await readArtifact({ ...deps, onAwaitingAgent() {} }, entry, disconnectSignal(reply), start).catch(
    (error: unknown) => {
      if (!(error instanceof ArtifactNotReadableError)) throw error;

      const details = causes({ ArtifactNotReadable: error.message });
      throw new StatusError(failure(503, "ServiceUnavailable", error.message, details), 1000, { cause: error });
    },
  );
  const { sizeBytes, digest, contentType = "application/octet-stream" } = entry.ref;
  if (start > 0) reply.code(206).header("content-range", `bytes ${start}-${sizeBytes - 1}/${sizeBytes}`);

  reply
    .header("content-length", sizeBytes - start)
    .header("etag", `"${digest}"`)
    .type(contentType);
  await reply.send(Readable.from(bytes));
  return reply;
}

/** Sends each change as a server-sent event, until the task ends. */
async function follow(
  ref: { readonly namespace: string; readonly name: string },
  client: Client,
  reply: FastifyReply,
  { clock, random, shutdownSignal }: TaskRouteDeps,
): Promise<void> {
  reply.hijack();
  const { raw } = reply;
  raw.writeHead(200, { "content-type": "text/event-stream", "cache-control": "no-store" });
  let cancel = () => {};
  const beat = () => {
    cancel = clock.after(heartbeatMs, () => {
      raw.write(": still there\n\n");
      beat();
    });
  };

  beat();
  let last = "";
  const onChange = (run: Run) => {
    const text = JSON.stringify(taskOf(run));
    if (text !== last) raw.write(`data: ${text}\n\n`);

    last = text;
  };

  const signal = AbortSignal.any([disconnectSignal(reply), shutdownSignal]);
  const until = ({ status }: Run) => status?.completionTime !== undefined;
  try {
    await watchObject(runs, ref, { until, onChange, signal }, { client, clock, random });
    raw.end();
  } catch {
    raw.destroy(); // it was deleted or the permission to see it was revoked, and a new request reveals which
  } finally {
    cancel();
  }
}

export function disconnectSignal({ raw }: FastifyReply): AbortSignal {
  if (raw.destroyed) return AbortSignal.abort();

  const disconnected = new AbortController();
  raw.once("close", () => disconnected.abort());
  return disconnected.signal;
}

export function waitOf(text: string | undefined): number {
  if (text === undefined) return 0;

  const ms = parseDuration(text);
  if (ms !== undefined && ms <= maxWaitMs) return ms;

  const message = `wait=${text} is invalid; use a duration of at most ${formatDuration(maxWaitMs)}, and repeat the request if you need to wait longer`;
  throw new StatusError(failure(400, "BadRequest", message));
}
