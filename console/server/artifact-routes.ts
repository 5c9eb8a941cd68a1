import { PassThrough } from "node:stream";
import { Type } from "@sinclair/typebox";
import type { FastifyInstance } from "fastify";
import { ArtifactRef } from "#api/kinds/artifact-ref.ts";
import { WorkflowRunStatus } from "#api/kinds/workflow-run.ts";
import { runs, workflowRuns } from "#api/resources.ts";
import { Time } from "#api/schema.ts";
import { readArtifactLifetime } from "#kube/artifact-owner.ts";
import { orNothing } from "#kube/or-nothing.ts";
import type { Cancel, Clock, Random } from "#kube/ports.ts";
import type { Client } from "#kube/resource.ts";
import { failure, StatusError } from "#kube/transport.ts";
import { drained } from "#process/drained.ts";
import { addRoute } from "#process/routes.ts";
import { type ArtifactEntry, artifactsOfRun, artifactsOfWorkflowRun } from "#sdk/artifacts/artifact-refs.ts";
import { ArtifactNotReadableError, createArtifacts } from "#sdk/artifacts/artifacts.ts";
import type { DownloadFiles, PartialFile } from "#sdk/artifacts/download.ts";
import { type Caller, type CallerOf, whenAccessEnds } from "./authentication.ts";
import { notLoggedIn } from "./login.ts";
import { mayCaller, type ResourceAttributes, reviewPeriodically } from "./permissions.ts";
import type { UserLimits } from "./user-limits.ts";

interface ArtifactPath {
  readonly resource: string;
  readonly namespace: string;
  readonly name: string;
  readonly "*": string;
}

const Lifetime = Type.Object({
  completionTime: Type.Optional(Time("End of the run. Absent while it is unfinished.")),
  deletedUpTo: Type.Optional(Type.String({ description: "Time up to which a user has deleted the artifacts." })),
  expiredArtifacts: WorkflowRunStatus.properties.expiredArtifacts,
});

/** Streams artifacts from the Pod to the browser, using the caller's permissions. */
export function addArtifactRoutes(
  app: FastifyInstance,
  callerOf: CallerOf,
  { clock, random, limits }: { readonly clock: Clock; readonly random: Random; readonly limits: UserLimits },
): void {
  addRoute(
    app,
    {
      method: "GET",
      url: "/api/run-artifacts/:namespace/:name",
      operationId: "listRunArtifacts",
      summary: "Lists the artifacts of a Run",
      responses: { 200: { description: "The references. A deleted Run has none.", schema: Type.Array(ArtifactRef) } },
    },
    async (request) => {
      const { client } = await callerOf(request);
      const { namespace, name } = request.params;
      const run = await orNothing(client.of(runs).get({ namespace, name }));
      return run?.status?.artifactRefs ?? [];
    },
  );

  addRoute(
    app,
    {
      method: "GET",
      url: "/api/artifact-lifetime/:resource/:namespace/:name",
      operationId: "getArtifactLifetime",
      summary: "Returns the facts that decide when the artifacts of a Run or a WorkflowRun expire",
      responses: { 200: { description: "The facts of the top-level run.", schema: Lifetime } },
    },
    async (request) => {
      const { client } = await callerOf(request);
      const { resource, namespace, name } = request.params;
      if (resource !== runs.plural && resource !== workflowRuns.plural) throw notFound(`${resource} have no artifacts`);
      const where = { namespace, name };
      const holder = await (resource === runs.plural ? client.of(runs).get(where) : client.of(workflowRuns).get(where));
      return readArtifactLifetime(client, holder);
    },
  );

  addRoute(
    app,
    {
      method: "GET",
      url: "/api/artifacts/:resource/:namespace/:name/*",
      operationId: "getArtifact",
      summary: "Downloads an artifact of a Run or a WorkflowRun",
      responses: { 200: { description: "The contents of the artifact.", mediaType: "application/octet-stream" } },
    },
    async (request, reply) => {
      const caller = await callerOf(request);
      limits.hold("stream", caller, reply.raw);
      const { client } = caller;
      const entry = await entryOf(client, request.params);
      const permissions = await permissionsInUse(client, request.params);
      const body = new PassThrough();
      // An error before the download starts is reported in the response. After that, the connection is simply closed.
      body.on("error", () => {});
      const first = Promise.withResolvers<void>();
      const fail = (error: Error) => {
        first.reject(error instanceof ArtifactNotReadableError ? notFound(error.message) : error);
        body.destroy(error);
      };
      const leaving = new AbortController();
      const cancelChecks = whileAuthorized(caller, permissions, clock, fail);
      body.once("close", () => {
        cancelChecks();
        leaving.abort();
      });
      const artifacts = createArtifacts({ client, files: oneStream(body, first.resolve), clock, random });
      artifacts.download(entry, entry.name, { signal: leaving.signal }).then(first.resolve, fail);
      await first.promise;
      const { name, type, sizeBytes } = entry.ref;
      const fileName = type === "Directory" && !/\.(tgz|tar\.gz)$/.test(name) ? `${name}.tar.gz` : name;
      return (
        reply
          .header("content-length", sizeBytes)
          .header("content-disposition", `attachment; filename*=UTF-8''${encodeURIComponent(fileName)}`)
          // Otherwise nginx would read ahead, and keep sending after the download was aborted.
          .header("x-accel-buffering", "no")
          // Never let the browser treat an artifact as a console page.
          .type("application/octet-stream")
          .send(body)
      );
    },
  );
}

/**
 * The verb that port forwarding needs depends on the Kubernetes version, so the download keeps requiring the verbs that the user
 * has now.
 */
async function permissionsInUse(
  client: Client,
  { resource, namespace, name }: ArtifactPath,
): Promise<ResourceAttributes[]> {
  const portForward = { group: "", resource: "pods", subresource: "portforward", namespace };
  const candidates = ["get", "create"].map((verb) => ({ ...portForward, verb }));
  const allowed = await Promise.all(candidates.map((permission) => mayCaller(client, permission)));
  return [{ verb: "get", group: runs.group, resource, namespace, name }, ...candidates.filter((_, at) => allowed[at])];
}

function whileAuthorized(
  caller: Caller,
  permissions: readonly ResourceAttributes[],
  clock: Clock,
  end: (error: Error) => void,
): Cancel {
  const cancelReview = reviewPeriodically({ client: caller.client, clock }, permissions, end);
  const cancelExpiry = whenAccessEnds(caller, caller.login.expiresAt, clock, () => end(notLoggedIn()));
  return () => {
    cancelReview();
    cancelExpiry();
  };
}

async function entryOf(client: Client, { resource, namespace, name, "*": path }: ArtifactPath): Promise<ArtifactEntry> {
  const where = { namespace, name };
  const entries =
    resource === "runs"
      ? artifactsOfRun(await client.of(runs).get(where))
      : resource === "workflowruns"
        ? artifactsOfWorkflowRun(await client.of(workflowRuns).get(where))
        : [];
  const found = entries.find((entry) => (entry.job === undefined ? entry.name : `${entry.job}/${entry.name}`) === path);
  if (found === undefined) throw notFound(`${name} has no artifact ${path}`);
  return found;
}

const notFound = (message: string) => new StatusError(failure(404, "NotFound", message));

/**
 * A "file" that streams to the client. The last chunk is held back until the digest is verified, so browsers report a corrupt
 * artifact as a failed download.
 */
function oneStream(body: PassThrough, onBegin: () => void): DownloadFiles {
  let held: Uint8Array | undefined;
  const send = async (bytes: Uint8Array | undefined) => {
    if (bytes !== undefined && !body.write(bytes)) await drained(body);
  };
  const file: PartialFile = {
    size: async () => 0,
    async *read() {},
    async write(bytes) {
      onBegin();
      await send(held);
      held = Uint8Array.from(bytes);
    },
    truncate: async () => {},
    async finish() {
      await send(held);
      body.end();
    },
    discard: async () => {},
    close: async () => {},
  };
  return { exists: async () => false, openPartial: async () => file };
}
