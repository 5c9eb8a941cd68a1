import type { FastifyInstance, FastifyReply, FastifyRequest } from "fastify";
import type { FunctionResource } from "#api/kinds/function.ts";
import type { RunSpec } from "#api/kinds/run.ts";
import { functions } from "#api/resources.ts";
import { listAll } from "#kube/client.ts";
import { failure, StatusError } from "#kube/transport.ts";
import type { ClientContext } from "#sdk/context.ts";
import {
  applyFunction,
  awaitSettled,
  deleteFunction,
  removeFunctionRun,
  rollbackFunction,
  scaleFunction,
} from "#sdk/functions/manage.ts";
import { tokenOf } from "../access/access.ts";
import { authorizationOf } from "../access/credentials.ts";
import { goneOf, type TaskRouteDeps, waitOf } from "../tasks/routes.ts";
import { bodyOf, DeployRequest, RollbackRequest, ScaleRequest } from "./requests.ts";

interface Named {
  Params: { readonly namespace: string; readonly name: string };
  Querystring: { readonly wait?: string };
}

type Handler<T> = (request: FastifyRequest<Named>, context: ClientContext, gone: AbortSignal) => Promise<T>;

/** Adds the routes that deploy, scale, roll back and delete Functions. They act with the caller's token. */
export function addFunctionManagementRoutes(gateway: FastifyInstance, deps: TaskRouteDeps): void {
  const root = "/v1/namespaces/:namespace/functions/:name";

  const asCaller =
    <T>(handle: Handler<T>) =>
    (request: FastifyRequest<Named>, reply: FastifyReply) => {
      const { callers, clock, random } = deps;
      const { namespace } = request.params;
      return callers.as(tokenOf(authorizationOf(request.raw)), (client) =>
        handle(request, { client, namespace, clock, random }, goneOf(reply)),
      );
    };

  /** Responds with the Function when its rollout has succeeded or failed, or in its current state after `?wait=`. */
  const waiting = (handle: Handler<FunctionResource>) =>
    asCaller(async (request, context, gone) => {
      const waitMs = waitOf(request.query.wait);
      let latest = await handle(request, context, gone);
      if (waitMs === 0) return latest;
      const late = new AbortController();
      const cancel = context.clock.after(waitMs, () => late.abort());
      const onChange = (current: FunctionResource) => {
        latest = current;
      };
      await awaitSettled(latest, context, {
        signal: AbortSignal.any([late.signal, gone, deps.ending]),
        onChange,
      }).finally(cancel);
      return latest;
    });

  gateway.get<Named>(
    "/v1/namespaces/:namespace/function-resources",
    asCaller(async (_, { client, namespace }) => ({
      items: (await listAll(client.of(functions), { namespace })).items,
    })),
  );
  gateway.get<Named>(
    root,
    waiting(({ params }, { client }) => client.of(functions).get(params)),
  );
  gateway.put<Named>(
    root,
    waiting(({ params, body }, context, gone) => {
      const { spec, ...scaling } = bodyOf(DeployRequest, body);
      // The API server validates the other fields.
      return applyFunction(params.name, spec as RunSpec, scaling, context, gone);
    }),
  );
  gateway.patch<Named>(
    root,
    waiting(({ params, body }, context) => scaleFunction(params.name, bodyOf(ScaleRequest, body), context)),
  );
  gateway.post<Named>(
    `${root}/rollback`,
    waiting(({ params, body }, context) =>
      rollbackFunction(params.name, bodyOf(RollbackRequest, body).revision, context),
    ),
  );
  gateway.post<Named>(
    `${root}/replace-run`,
    asCaller(async ({ params }, context, gone) => {
      const { status } = await context.client.of(functions).get(params);
      if (status?.deployedRevision) return { replaced: await removeFunctionRun(params.name, context, gone) };
      throw new StatusError(
        failure(409, "Conflict", `function ${params.name} has not been rolled out yet; wait for its rollout first`),
      );
    }),
  );
  gateway.delete<Named>(
    root,
    asCaller(async ({ params }, context, gone) => {
      await deleteFunction(params.name, context, gone);
      return { deleted: true };
    }),
  );
}
