import { Type } from "@sinclair/typebox";
import type { FastifyInstance, FastifyReply } from "fastify";
import { DeployRequest, RollbackRequest, ScaleRequest } from "#api/gateway/functions.ts";
import { WaitQuery } from "#api/gateway/tasks.ts";
import type { FunctionResource } from "#api/kinds/function.ts";
import type { RunSpec } from "#api/kinds/run.ts";
import { functions } from "#api/resources.ts";
import { Flag, Resource } from "#api/schema/contract.ts";
import { findCondition } from "#api/status/conditions.ts";
import { disconnectSignal, type TaskRouteDeps, waitOf } from "#gateway/tasks/routes.ts";
import { listAll } from "#kube/client.ts";
import { failure, StatusError } from "#kube/transport.ts";
import { addRoute } from "#process/routes.ts";
import type { ClientContext } from "#sdk/context.ts";
import {
  type AppliedFunction,
  applyFunction,
  awaitSettled,
  deleteFunction,
  removeFunctionRun,
  rollbackFunction,
  scaleFunction,
} from "#sdk/functions/manage.ts";
import { tokenOf } from "#serving/access/access.ts";
import { authorizationOf } from "#serving/access/credentials.ts";

const FunctionObject = Resource<FunctionResource>("A Function, as the Kubernetes API returns it.");
const url = "/v1/namespaces/:namespace/functions/:name";
/** The common parts of the routes that can wait for a rollout. */
const rollout = {
  url,
  query: WaitQuery("the rollout to succeed or fail"),
  responses: { 200: { description: "The current state of the Function.", schema: FunctionObject } },
} as const;

type Work<T> = (context: ClientContext, disconnected: AbortSignal) => Promise<T>;
type InNamespace = { readonly params: { readonly namespace: string } };

/** Adds the routes that deploy, scale, roll back and delete Functions. They act with the caller's token. */
export function addFunctionManagementRoutes(gateway: FastifyInstance, deps: TaskRouteDeps): void {
  function asCaller<T>({ params: { namespace } }: InNamespace, reply: FastifyReply, work: Work<T>): Promise<T> {
    const { callers, clock, random } = deps;
    return callers.as(tokenOf(authorizationOf(reply.request.raw)), (client) =>
      work({ client, namespace, clock, random }, disconnectSignal(reply)),
    );
  }

  /** Returns the Function when its rollout has succeeded or failed, or in its current state after `?wait=`. */
  const waiting = (
    request: InNamespace & { readonly query: { readonly wait?: string } },
    reply: FastifyReply,
    work: Work<AppliedFunction>,
  ) =>
    asCaller(request, reply, async (context, disconnected) => {
      const waitMs = waitOf(request.query.wait);
      let latest = await work(context, disconnected);
      if (waitMs === 0) return latest;

      const { warnings } = latest;
      const timeoutAbort = new AbortController();
      const cancel = context.clock.after(waitMs, () => timeoutAbort.abort());
      const onChange = (current: FunctionResource) => {
        latest = current;
      };

      await awaitSettled(latest, context, {
        signal: AbortSignal.any([timeoutAbort.signal, disconnected, deps.shutdownSignal]),
        onChange,
      }).finally(cancel);
      return { ...latest, ...(warnings && { warnings }) };
    });

  addRoute(
    gateway,
    {
      method: "GET",
      url: "/v1/namespaces/:namespace/function-resources",
      operationId: "listFunctionResources",
      summary: "Lists all Functions with their specs and statuses",
      responses: { 200: { description: "The Functions.", schema: Type.Object({ items: Type.Array(FunctionObject) }) } },
    },
    (request, reply) =>
      asCaller(request, reply, async ({ client, namespace }) => ({
        items: (await listAll(client.of(functions), { namespace })).items,
      })),
  );
  addRoute(
    gateway,
    { ...rollout, method: "GET", operationId: "getFunction", summary: "Returns a Function" },
    (request, reply) => waiting(request, reply, ({ client }) => client.of(functions).get(request.params)),
  );
  addRoute(
    gateway,
    {
      ...rollout,
      method: "PUT",
      operationId: "deployFunction",
      summary: "Creates a Function, or rolls out a new revision",
      body: DeployRequest,
      responses: {
        200: {
          description:
            "The current state of the Function. If the request removes earlier settings, the additional list `warnings` names them.",
          schema: FunctionObject,
        },
      },
    },
    (request, reply) => {
      const { spec, ...scaling } = request.body;
      return waiting(request, reply, (context, disconnected) =>
        applyFunction(request.params.name, spec as RunSpec, scaling, context, disconnected),
      );
    },
  );
  addRoute(
    gateway,
    {
      ...rollout,
      method: "PATCH",
      operationId: "scaleFunction",
      summary: "Changes the number of replicas",
      body: ScaleRequest,
    },
    (request, reply) => waiting(request, reply, (context) => scaleFunction(request.params.name, request.body, context)),
  );
  addRoute(
    gateway,
    {
      ...rollout,
      method: "POST",
      url: `${url}/rollback`,
      operationId: "rollbackFunction",
      summary: "Rolls out an earlier revision again",
      body: RollbackRequest,
    },
    (request, reply) =>
      waiting(request, reply, (context) => rollbackFunction(request.params.name, request.body.revision, context)),
  );
  addRoute(
    gateway,
    {
      method: "POST",
      url: `${url}/replace-run`,
      operationId: "replaceFunctionRun",
      summary: "Drains and deletes the function Run of the same name, so that the Function receives its calls",
      responses: {
        200: {
          description: "The Function receives the calls.",
          schema: Type.Object({ replaced: Flag("False if there was no such Run.") }),
        },
      },
    },
    ({ params }, reply) =>
      asCaller({ params }, reply, async (context, disconnected) => {
        const { status } = await context.client.of(functions).get(params);
        const works = ["Ready", "Available"].some((type) => findCondition(status?.conditions, type)?.status === "True");
        if (status?.deployedRevision && works)
          return { replaced: await removeFunctionRun(params.name, context, disconnected) };
        throw new StatusError(
          failure(409, "Conflict", `function ${params.name} has not been rolled out yet; wait for its rollout first`),
        );
      }),
  );
  addRoute(
    gateway,
    {
      method: "DELETE",
      url,
      operationId: "deleteFunction",
      summary: "Deletes a function after its calls have finished",
      responses: {
        200: { description: "The function was deleted.", schema: Type.Object({ deleted: Flag("Always true.") }) },
      },
    },
    (request, reply) =>
      asCaller(request, reply, async (context, disconnected) => {
        await deleteFunction(request.params.name, context, disconnected);
        return { deleted: true };
      }),
  );
}
