import type { FastifyInstance } from "fastify";
import { type FunctionMetrics, functionMetricsPath } from "#api/function-api.ts";
import { functions, runs } from "#api/resources.ts";
import { failure, StatusError } from "#kube/transport.ts";
import { rollbackFunction } from "#sdk/functions/manage.ts";
import type { FunctionPermissions } from "../protocol.ts";
import type { CallerOf } from "./authentication.ts";
import { mayCaller } from "./permissions.ts";

interface Named {
  Params: { readonly namespace: string; readonly name: string };
}

/** Adds the routes that read the metrics of a Function and roll it back. */
export function addFunctionRoutes(app: FastifyInstance, callerOf: CallerOf): void {
  app.get<Named>("/api/rights/:namespace/functions/:name", async (request): Promise<FunctionPermissions> => {
    const { client } = await callerOf(request);
    const [call, rollback] = await Promise.all([
      mayCaller(client, { ...request.params, group: runs.group, resource: runs.plural, verb: "call" }),
      mayCaller(client, { ...request.params, group: functions.group, resource: functions.plural, verb: "patch" }),
    ]);
    return { call, rollback };
  });

  app.get<Named>("/api/metrics/:namespace/:name", async (request): Promise<FunctionMetrics> => {
    const { client } = await callerOf(request);
    const { namespace, name } = request.params;
    return client.transport.request({ method: "GET", path: functionMetricsPath(namespace, name) });
  });

  app.post<Named>("/api/rollback/:namespace/:name", async (request, reply) => {
    const { client } = await callerOf(request);
    const { namespace, name } = request.params;
    const revision = (request.body as { readonly revision?: unknown } | null | undefined)?.revision;
    if (typeof revision !== "number") throw new StatusError(failure(400, "BadRequest", "revision must be a number"));
    await rollbackFunction(name, revision, { client, namespace });
    return reply.code(204).send();
  });
}
