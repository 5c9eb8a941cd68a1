import { type Static, Type } from "@sinclair/typebox";
import type { FastifyInstance } from "fastify";
import { workflowActions, workflowRuns } from "#api/resources.ts";
import { checkSchema } from "#api/schema/check.ts";
import type { Client } from "#kube/resource.ts";
import { failure, StatusError } from "#kube/transport.ts";
import { addRoute } from "#process/routes.ts";
import { ActionError, actionErrorStatus, performAction } from "#sdk/workflows/action-request.ts";
import type { Clock, Random } from "#system/ports.ts";
import { planChangedMessage, planChangedReason } from "../confirmed-plan.ts";
import type { ErrorResponse } from "../protocol.ts";
import { ActionRequest, ActionResult, GateApproval, Permissions, PreviewRequest } from "../schemas.ts";
import type { CallerOf } from "./authentication.ts";
import { gateApprovals } from "./gate-approvals.ts";
import { isCallerAllowed } from "./permissions.ts";
import { previewAction } from "./preview-routes.ts";

interface Ports {
  readonly clock: Clock;
  readonly random: Random;
}

/** Adds the routes that act on WorkflowRuns by creating WorkflowActions. */
export function addActionRoutes(app: FastifyInstance, callerOf: CallerOf, { clock, random }: Ports): void {
  /** The page offers only the actions that the caller is allowed to perform. */
  addRoute(
    app,
    {
      method: "GET",
      url: "/api/rights/:namespace",
      operationId: "getPermissions",
      summary: "Returns what the user may create in a namespace",
      responses: { 200: { description: "The permissions.", schema: Permissions } },
    },
    async (request) => {
      const { client } = await callerOf(request);
      const { namespace } = request.params;
      const mayCreate = ({ group, plural: resource }: typeof workflowActions | typeof workflowRuns) =>
        isCallerAllowed(client, { verb: "create", group, resource, namespace });
      const [act, start] = await Promise.all([mayCreate(workflowActions), mayCreate(workflowRuns)]);
      return { act, start };
    },
  );

  addRoute(
    app,
    {
      method: "GET",
      url: "/api/approvals/:namespace/:name",
      operationId: "listGateApprovals",
      summary: "Returns who may approve the waiting gates of a WorkflowRun",
      responses: { 200: { description: "The gates that have approvers.", schema: Type.Array(GateApproval) } },
    },
    async (request) => {
      const { client } = await callerOf(request);
      return gateApprovals(client, await client.of(workflowRuns).get(request.params));
    },
  );

  addRoute(
    app,
    {
      method: "POST",
      url: "/api/actions/:namespace/:name",
      operationId: "performAction",
      summary: "Suspends, resumes, stops, terminates or retries a WorkflowRun, or skips a job",
      body: ActionRequest,
      responses: { 200: { description: "The action has succeeded.", schema: ActionResult } },
    },
    async (request, reply) => {
      const { client } = await callerOf(request);
      const { action: verb, parameters, plan } = request.body as Static<typeof ActionRequest>;
      if (plan !== undefined) await requirePlan(plan, request.params, parameters ?? {}, client, clock.now());

      try {
        const actionRequest = { ...request.params, action: verb, ...(parameters && { parameters }) };
        const { metadata, status } = (await performAction(actionRequest, { client, clock, random })).action;
        return { action: metadata.name, ...(status?.message !== undefined && { message: status.message }) };
      } catch (error) {
        if (!(error instanceof ActionError)) throw error;

        const code = actionErrorStatus[error.code];
        const errorResponse: ErrorResponse = {
          ...failure(code, error.reason ?? error.code, error.message),
          ...(error.action !== undefined && { action: error.action }),
        };
        return reply.code(code).send(errorResponse);
      }
    },
  );
}

/** @throws StatusError if a Retry or a Skip would no longer do what the user has confirmed */
async function requirePlan(
  plan: string,
  run: { readonly namespace: string; readonly name: string },
  parameters: object,
  client: Client,
  now: number,
): Promise<void> {
  const problem = checkSchema(PreviewRequest, parameters);
  if (problem !== undefined)
    throw new StatusError(failure(422, "Invalid", `parameters.${problem.field}: ${problem.message}`));

  if ((await previewAction(run, parameters, client, now)) !== plan)
    throw new StatusError(failure(409, planChangedReason, planChangedMessage));
}
