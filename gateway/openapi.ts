/** The gateway's OpenAPI document, which describes its routes for programs and SDKs. */

import { framingHeader } from "#api/function-stream.ts";
import { callIdHeader, failureHeader } from "#api/gateway-api.ts";
import { RunSpec } from "#api/kinds/run.ts";
import { runPhases } from "#api/run-phases.ts";
import { sessionProtocol } from "#api/session-api.ts";
import { functionManagementPaths } from "./function-management/openapi.ts";
import { uploadOperation } from "./uploads/routes.ts";

const text = { type: "string" } as const;
const reference = (name: string) => ({ $ref: `#/components/schemas/${name}` });
const json = (schema: object) => ({ "application/json": { schema } });
const inPath = (name: string, description: string) => ({ name, in: "path", required: true, schema: text, description });

const namespace = inPath("namespace", "The Kubernetes namespace.");
const failed = {
  description: "The request failed. The `reason` field identifies the cause.",
  content: json(reference("Status")),
};
const task = { description: "The current state of the task.", content: json(reference("Task")) };
const wait = {
  name: "wait",
  in: "query",
  schema: text,
  description: "How long to wait for the task to finish before responding, such as 30s. The maximum is 60s.",
};
const callId = {
  name: callIdHeader,
  in: "header",
  schema: text,
  description: "An ID that identifies the call in logs.",
};
const framing = {
  name: framingHeader,
  in: "header",
  schema: { const: "1" },
  description:
    "Requests the response as length-prefixed frames, so that an error can be reported after streaming has begun.",
};
const anything = { "*/*": { schema: {} } };
const answered = {
  description:
    "The handler's response: JSON, bytes, newline-delimited JSON (application/x-ndjson) or server-sent events.",
  content: anything,
};
const ofTask = [namespace, inPath("name", "Name of the task.")];
const idempotencyKey = {
  name: "idempotency-key",
  in: "header",
  schema: { ...text, maxLength: 255 },
  description: "If you repeat a request with the same key, the task or session is created only once.",
};
const ofSession = [namespace, inPath("name", "Name of the session.")];
const ofFunction = [namespace, inPath("name", "Name of the function.")];

const passed = {
  summary: "Sends an HTTP request to a function, with its method, path and headers",
  responses: { default: answered },
};
const anyMethod = Object.fromEntries(
  ["get", "put", "post", "delete", "options", "patch"].map((method) => [method, passed]),
);

export const openApi = {
  openapi: "3.1.0",
  info: {
    title: "kruntimes Runtime Gateway",
    version: "v1",
    description: `Call functions, open sessions and run tasks on warm Pods. Errors that come from kruntimes instead of a handler have the header ${failureHeader}.`,
  },
  security: [{ token: [] }],
  paths: {
    "/healthz": {
      get: {
        operationId: "checkHealth",
        summary: "The health check for load balancers",
        security: [],
        responses: { 200: { description: "The replica accepts requests." } },
      },
    },
    "/v1/namespaces/{namespace}/functions": {
      parameters: [namespace],
      get: {
        operationId: "listFunctions",
        summary: "Lists the functions that can be called",
        responses: {
          200: {
            description: "The functions, sorted by name.",
            content: json({ type: "object", properties: { items: { type: "array", items: reference("Function") } } }),
          },
          default: failed,
        },
      },
    },
    "/v1/namespaces/{namespace}/functions/{name}/call": {
      parameters: ofFunction,
      post: {
        operationId: "callFunction",
        summary: "Calls a function",
        parameters: [callId, framing],
        requestBody: { description: "The input for the handler. The maximum size is 1 MiB.", content: anything },
        responses: { 200: answered, default: failed },
      },
    },
    "/v1/namespaces/{namespace}/functions/{name}/http": { parameters: ofFunction, ...anyMethod },
    "/v1/namespaces/{namespace}/functions/{name}/http/{path}": {
      parameters: [...ofFunction, inPath("path", "The path that is passed to the handler.")],
      ...anyMethod,
    },
    ...functionManagementPaths,
    "/v1/namespaces/{namespace}/runtimes/{name}/upload": {
      parameters: [namespace, inPath("name", "The name of the Runtime.")],
      post: { operationId: "upload", ...uploadOperation, responses: { ...uploadOperation.responses, default: failed } },
    },
    "/v1/namespaces/{namespace}/sessions": {
      parameters: [namespace],
      post: {
        operationId: "openSession",
        summary: "Opens a session. Set `wait` to wait until it is Ready",
        parameters: [wait, idempotencyKey],
        requestBody: { required: true, content: json(reference("RunSpec")) },
        responses: {
          200: { ...task, description: "A session with this idempotency key already exists." },
          201: task,
          default: failed,
        },
      },
    },
    "/v1/namespaces/{namespace}/sessions/{name}": {
      parameters: ofSession,
      get: {
        operationId: "getSession",
        summary: "Returns a session",
        parameters: [wait],
        responses: { 200: task, default: failed },
      },
      delete: {
        operationId: "closeSession",
        summary:
          "Ends a session after its accepted operations finish. Read its result and artifacts through the task routes",
        responses: { 200: task, default: failed },
      },
    },
    "/v1/namespaces/{namespace}/sessions/{name}/connect": {
      parameters: ofSession,
      get: {
        operationId: "connectToSession",
        summary: `Opens a WebSocket with the subprotocol ${sessionProtocol}`,
        responses: { 101: { description: "The WebSocket is open and accepts operations." }, default: failed },
      },
    },
    "/v1/namespaces/{namespace}/tasks": {
      parameters: [namespace],
      post: {
        operationId: "submitTask",
        summary: "Submits a task",
        parameters: [wait, idempotencyKey],
        requestBody: { required: true, content: json(reference("RunSpec")) },
        responses: {
          200: { ...task, description: "A task with this idempotency key already exists." },
          201: task,
          default: failed,
        },
      },
    },
    "/v1/namespaces/{namespace}/tasks/{name}": {
      parameters: ofTask,
      get: {
        operationId: "getTask",
        summary: "Returns a task",
        parameters: [wait],
        responses: { 200: task, default: failed },
      },
      delete: {
        operationId: "cancelTask",
        summary: "Cancels a task",
        responses: { 200: task, default: failed },
      },
    },
    "/v1/namespaces/{namespace}/tasks/{name}/events": {
      parameters: ofTask,
      get: {
        operationId: "followTask",
        summary: "Streams each change to a task until it finishes",
        responses: {
          200: {
            description: "The data of each event is a Task.",
            content: { "text/event-stream": { schema: text } },
          },
          default: failed,
        },
      },
    },
    "/v1/namespaces/{namespace}/tasks/{name}/artifacts/{artifact}": {
      parameters: [...ofTask, inPath("artifact", "Name of the artifact.")],
      get: {
        operationId: "getArtifact",
        summary: "Downloads an artifact of a task",
        responses: {
          200: { description: "The contents of the artifact. The ETag header contains its digest.", content: anything },
          default: failed,
        },
      },
    },
  },
  components: {
    securitySchemes: { token: { type: "http", scheme: "bearer", description: "A Kubernetes bearer token." } },
    schemas: {
      Function: {
        type: "object",
        required: ["name", "runtime", "handler"],
        properties: { name: text, runtime: text, handler: text, readySince: { ...text, format: "date-time" } },
      },
      Task: {
        type: "object",
        required: ["name", "namespace", "phase", "done", "outputs", "artifacts"],
        properties: {
          name: text,
          namespace: text,
          phase: { enum: runPhases },
          done: { type: "boolean", description: "Whether the task has finished, successfully or not." },
          reason: text,
          message: text,
          exitCode: { type: "integer" },
          outputs: { type: "object", additionalProperties: text },
          artifacts: { type: "array", items: reference("Artifact") },
          startTime: { ...text, format: "date-time" },
          completionTime: { ...text, format: "date-time" },
        },
      },
      Artifact: {
        type: "object",
        required: ["name", "type", "sizeBytes", "digest"],
        properties: {
          name: text,
          type: { enum: ["File", "Directory"] },
          sizeBytes: { type: "integer" },
          digest: text,
          contentType: text,
        },
      },
      Status: {
        type: "object",
        required: ["kind", "code", "reason", "message"],
        properties: {
          kind: { const: "Status" },
          code: { type: "integer" },
          reason: text,
          message: text,
          details: { type: "object" },
        },
      },
      RunSpec,
    },
  },
} as const;
