/** The OpenAPI paths of the routes that manage Functions. */
import { DeployRequest, RollbackRequest, ScaleRequest } from "./requests.ts";

const text = { type: "string" } as const;
const json = (schema: object) => ({ "application/json": { schema } });
const inPath = (name: string, description: string) => ({ name, in: "path", required: true, schema: text, description });
const namespace = inPath("namespace", "The Kubernetes namespace.");
const parameters = [namespace, inPath("name", "Name of the function.")];
const wait = {
  name: "wait",
  in: "query",
  schema: text,
  description:
    "How long to wait for the rollout to succeed or fail before responding, such as 30s. The maximum is 60s.",
};
const resource = { type: "object", description: "A Function, as the Kubernetes API returns it." };

const responses = (description: string, schema: object) => ({
  200: { description, content: json(schema) },
  default: { description: "The request failed.", content: json({ $ref: "#/components/schemas/Status" }) },
});
const flag = (name: string) => ({ type: "object", properties: { [name]: { type: "boolean" } } });
const rollout = (operationId: string, summary: string, body?: object) => ({
  operationId,
  summary,
  parameters: [wait],
  ...(body && { requestBody: { content: json(body) } }),
  responses: responses("The current state of the Function.", resource),
});

export const functionManagementPaths = {
  "/v1/namespaces/{namespace}/function-resources": {
    parameters: [namespace],
    get: {
      operationId: "listFunctionResources",
      summary: "Lists all Functions with their specs and statuses",
      responses: responses("The Functions.", {
        type: "object",
        properties: { items: { type: "array", items: resource } },
      }),
    },
  },
  "/v1/namespaces/{namespace}/functions/{name}": {
    parameters,
    get: rollout("getFunction", "Returns a Function"),
    put: rollout("deployFunction", "Creates a Function, or rolls out a new revision", DeployRequest),
    patch: rollout("scaleFunction", "Changes the number of replicas", ScaleRequest),
    delete: {
      operationId: "deleteFunction",
      summary: "Deletes a function after its calls have finished",
      responses: responses("The function was deleted.", flag("deleted")),
    },
  },
  "/v1/namespaces/{namespace}/functions/{name}/rollback": {
    parameters,
    post: rollout("rollbackFunction", "Rolls out an earlier revision again", RollbackRequest),
  },
  "/v1/namespaces/{namespace}/functions/{name}/replace-run": {
    parameters,
    post: {
      operationId: "replaceFunctionRun",
      summary: "Drains and deletes the function Run of the same name, so that the Function receives its calls",
      responses: responses("`replaced` is false if there was no such Run.", flag("replaced")),
    },
  },
};
