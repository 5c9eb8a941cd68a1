import type { FastifyInstance } from "fastify";
import { functionMetricsPath } from "#api/functions/api.ts";
import { FunctionMetrics } from "#api/gateway/function-metrics.ts";
import { functions, runs } from "#api/resources.ts";
import { addRoute } from "#process/routes.ts";
import { rollbackFunction } from "#sdk/functions/manage.ts";
import { FunctionPermissions, RollbackRequest } from "../schemas.ts";
import type { CallerOf } from "./authentication.ts";
import { isCallerAllowed } from "./permissions.ts";

/** Adds the routes that read the metrics of a Function and roll it back. */
export function addFunctionRoutes(app: FastifyInstance, callerOf: CallerOf): void {
  addRoute(
    app,
    {
      method: "GET",
      url: "/api/rights/:namespace/functions/:name",
      operationId: "getFunctionPermissions",
      summary: "Returns what the user may do with a Function",
      responses: { 200: { description: "The permissions.", schema: FunctionPermissions } },
    },
    async (request) => {
      const { client } = await callerOf(request);
      const [call, rollback] = await Promise.all([
        isCallerAllowed(client, { ...request.params, group: runs.group, resource: runs.plural, verb: "call" }),
        isCallerAllowed(client, {
          ...request.params,
          group: functions.group,
          resource: functions.plural,
          verb: "patch",
        }),
      ]);
      return { call, rollback };
    },
  );

  addRoute(
    app,
    {
      method: "GET",
      url: "/api/metrics/:namespace/:name",
      operationId: "getFunctionMetrics",
      summary: "Returns the metrics of a function",
      responses: { 200: { description: "The recent calls.", schema: FunctionMetrics } },
    },
    async (request): Promise<FunctionMetrics> => {
      const { client } = await callerOf(request);
      const { namespace, name } = request.params;
      return client.transport.request({ method: "GET", path: functionMetricsPath(namespace, name) });
    },
  );

  addRoute(
    app,
    {
      method: "POST",
      url: "/api/rollback/:namespace/:name",
      operationId: "rollbackFunction",
      summary: "Rolls out an earlier revision of a Function again",
      body: RollbackRequest,
      responses: { 204: { description: "The rollout has begun." } },
    },
    async (request, reply) => {
      const { client } = await callerOf(request);
      const { namespace, name } = request.params;
      await rollbackFunction(name, request.body.revision, { client, namespace });
      return reply.code(204).send();
    },
  );
}
