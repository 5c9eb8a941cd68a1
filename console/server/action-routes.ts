import type { FastifyInstance } from "fastify";
import { type WorkflowActionVerb, workflowActionVerbs } from "#api/kinds/workflow-action.ts";
import { workflowActions, workflowRuns } from "#api/resources.ts";
import type { Clock, Random } from "#kube/ports.ts";
import { failure, StatusError } from "#kube/transport.ts";
import { ActionError, type ActionRequest, actionErrorStatus, performAction } from "#sdk/workflows/action-request.ts";
import type { Permissions, Refusal } from "../protocol.ts";
import type { CallerOf } from "./authentication.ts";
import { mayCaller } from "./permissions.ts";

interface Ports {
  readonly clock: Clock;
  readonly random: Random;
}

/** Adds the routes that act on WorkflowRuns by creating WorkflowActions. */
export function addActionRoutes(app: FastifyInstance, callerOf: CallerOf, { clock, random }: Ports): void {
  /** The page offers only the actions that the caller is allowed to perform. */
  app.get<{ Params: { namespace: string } }>("/api/rights/:namespace", async (request): Promise<Permissions> => {
    const { client } = await callerOf(request);
    const { namespace } = request.params;
    const mayCreate = ({ group, plural: resource }: typeof workflowActions | typeof workflowRuns) =>
      mayCaller(client, { verb: "create", group, resource, namespace });
    const [act, start] = await Promise.all([mayCreate(workflowActions), mayCreate(workflowRuns)]);
    return { act, start };
  });

  app.post<{ Params: { namespace: string; name: string } }>("/api/actions/:namespace/:name", async (request, reply) => {
    const { client } = await callerOf(request);
    try {
      const { action } = await performAction(
        { ...request.params, ...actionIn(request.body) },
        { client, clock, random },
      );
      return { action: action.metadata.name, message: action.status?.message };
    } catch (error) {
      if (!(error instanceof ActionError)) throw error;
      const code = actionErrorStatus[error.code];
      const refusal: Refusal = {
        ...failure(code, error.reason ?? error.code, error.message),
        ...(error.action !== undefined && { action: error.action }),
      };
      return reply.code(code).send(refusal);
    }
  });
}

function actionIn(body: unknown): Pick<ActionRequest, "action" | "parameters"> {
  const { action, parameters } = (body ?? {}) as { action?: unknown; parameters?: ActionRequest["parameters"] };
  if (!workflowActionVerbs.some((verb) => verb === action)) {
    const message = `action must be one of ${workflowActionVerbs.join(", ")}`;
    throw new StatusError(failure(400, "BadRequest", message));
  }
  // The API server validates the parameters, and rejects unknown fields by name.
  return { action: action as WorkflowActionVerb, ...(parameters && { parameters }) };
}
