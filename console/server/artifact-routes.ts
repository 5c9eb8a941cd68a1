import { Type } from "@sinclair/typebox";
import type { FastifyInstance } from "fastify";
import { ArtifactRef } from "#api/kinds/artifact-ref.ts";
import { WorkflowRunStatus } from "#api/kinds/workflow-run.ts";
import { runs, workflowRuns } from "#api/resources.ts";
import { Time } from "#api/schema/kind.ts";
import { readArtifactLifetime } from "#clients/artifact-owner.ts";
import { ignoreNotFound } from "#kube/ignore-not-found.ts";
import { addRoute } from "#process/routes.ts";
import { addArtifactPreviewRoutes } from "./artifact-preview-routes.ts";
import { type ArtifactDeps, attachment, findEntry, notFound, streamArtifact } from "./artifact-stream.ts";
import type { CallerOf } from "./authentication.ts";

const Lifetime = Type.Object({
  completionTime: Type.Optional(Time("End of the run. Absent while it is unfinished.")),
  deletedUpTo: Type.Optional(Type.String({ description: "Time up to which a user has deleted the artifacts." })),
  expiredArtifacts: WorkflowRunStatus.properties.expiredArtifacts,
  deletedArtifacts: WorkflowRunStatus.properties.deletedArtifacts,
});

/** Streams artifacts to the browser, using the caller's permissions. */
export function addArtifactRoutes(app: FastifyInstance, callerOf: CallerOf, deps: ArtifactDeps): void {
  addArtifactPreviewRoutes(app, callerOf, deps);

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
      const run = await ignoreNotFound(client.of(runs).get({ namespace, name }));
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
      deps.limits.hold("stream", caller, reply.raw);
      const entry = await findEntry(caller.client, request.params);
      const body = await streamArtifact(caller, entry, deps);
      const { name, type, sizeBytes } = entry.ref;
      const fileName = type === "Directory" && !/\.(tgz|tar\.gz)$/.test(name) ? `${name}.tar.gz` : name;
      return (
        reply
          .header("content-length", sizeBytes)
          .header("content-disposition", attachment(fileName))
          // Otherwise nginx would read ahead, and keep sending after the download was aborted.
          .header("x-accel-buffering", "no")
          // Never let the browser treat an artifact as a console page.
          .type("application/octet-stream")
          .send(body)
      );
    },
  );
}
