import type { FastifyInstance } from "fastify";
import { stringify } from "yaml";
import { apiVersionOf } from "#kube/builtin.ts";
import { failure, StatusError } from "#kube/transport.ts";
import { lifecycles } from "#machines/index.ts";
import { type ChartModel, describe } from "#machines/lib/describe.ts";
import { type Watchable, watchable } from "../protocol.ts";
import type { CallerOf } from "./authentication.ts";
import { plannedJobs, runInputs } from "./planned-jobs.ts";
import { resourceOf } from "./resources.ts";

interface ObjectPath {
  readonly resource: string;
  readonly namespace: string;
  readonly name: string;
}

/** Adds the routes for one-time reads: the plan of a workflow, an object as YAML, and the statecharts. */
export function addObjectRoutes(app: FastifyInstance, callerOf: CallerOf): void {
  app.get<{ Params: { namespace: string; name: string } }>("/api/plan/:namespace/:name", async (request) => {
    const { client } = await callerOf(request);
    return plannedJobs(client, request.params.namespace, request.params.name);
  });

  app.get<{ Params: { namespace: string; name: string } }>("/api/inputs/:namespace/:name", async (request) => {
    const { client } = await callerOf(request);
    return runInputs(client, request.params.namespace, request.params.name);
  });

  app.get<{ Params: ObjectPath }>("/api/yaml/:resource/:namespace/:name", async (request, reply) => {
    const { client } = await callerOf(request);
    const { resource, namespace, name } = request.params;
    if (!watchable.some((one) => one === resource)) {
      throw new StatusError(failure(404, "NotFound", `${resource} cannot be shown`));
    }
    const type = resourceOf(resource as Watchable);
    const { metadata: all, ...rest } = await client.of(type).get({ namespace, name });
    const { managedFields: _, ...metadata } = all as typeof all & { managedFields?: unknown };
    // Use the conventional field order of manifests.
    const object = { apiVersion: apiVersionOf(type), kind: type.kind, metadata, ...rest };
    return reply.type("text/plain; charset=utf-8").send(stringify(object));
  });

  let charts: Record<string, ChartModel> | undefined;
  app.get("/api/charts", { config: { anonymous: true } }, async () => {
    charts ??= Object.fromEntries(lifecycles.map(({ name, machine }) => [name, describe(machine)]));
    return charts;
  });
}
