/** The OpenAPI document of the gateway, by which programs and the SDKs know its routes. */

import { framingHeader } from "#api/function-stream.ts";
import { callIdHeader, failureHeader } from "#api/gateway-api.ts";
import { RunSpec } from "#api/kinds/run.ts";
import { runPhases } from "#api/run-phases.ts";
import { sessionProtocol } from "#api/session-api.ts";

const text = { type: "string" } as const;
const reference = (name: string) => ({ $ref: `#/components/schemas/${name}` });
const json = (schema: object) => ({ "application/json": { schema } });
const inPath = (name: string, description: string) => ({ name, in: "path", required: true, schema: text, description });

const namespace = inPath("namespace", "Namespace in the cluster.");
const failed = { description: "The platform did not do it; the reason tells why.", content: json(reference("Status")) };
const task = { description: "The task as it is now.", content: json(reference("Task")) };
const wait = {
  name: "wait",
  in: "query",
  schema: text,
  description: "Answers when the task has ended, or after this time: a duration such as 30s, at most 60s.",
};
const callId = { name: callIdHeader, in: "header", schema: text, description: "Names the call in logs." };
const framing = {
  name: framingHeader,
  in: "header",
  schema: { const: "1" },
  description: "Requests a framed stream, in which a handler can report a failure after its first item.",
};
const anything = { "*/*": { schema: {} } };
const answered = {
  description:
    "What the handler has answered; JSON, bytes, lines of JSON (application/x-ndjson) or server-sent events.",
  content: anything,
};
const ofTask = [namespace, inPath("name", "Name of the task.")];
const idempotencyKey = {
  name: "idempotency-key",
  in: "header",
  schema: { ...text, maxLength: 255 },
  description: "What comes again with the same key runs once.",
};
const ofSession = [namespace, inPath("name", "Name of the session.")];
const ofFunction = [namespace, inPath("name", "Name of the function.")];

const passed = {
  summary: "Calls a function that looks at method, path and headers",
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
    description: `Functions, sessions and tasks on warm Pods. An answer of the platform itself has the header ${failureHeader}.`,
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
        summary: "Functions that are ready",
        responses: {
          200: {
            description: "In the order of their names.",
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
        requestBody: { description: "What the handler gets; at most 1 MiB.", content: anything },
        responses: { 200: answered, default: failed },
      },
    },
    "/v1/namespaces/{namespace}/functions/{name}/http": { parameters: ofFunction, ...anyMethod },
    "/v1/namespaces/{namespace}/functions/{name}/http/{path}": {
      parameters: [...ofFunction, inPath("path", "What the handler gets as its path.")],
      ...anyMethod,
    },
    "/v1/namespaces/{namespace}/sessions": {
      parameters: [namespace],
      post: {
        operationId: "openSession",
        summary: "Opens a session; `wait` waits until it is Ready",
        parameters: [wait, idempotencyKey],
        requestBody: { required: true, content: json(reference("RunSpec")) },
        responses: { 200: { ...task, description: "It was opened before." }, 201: task, default: failed },
      },
    },
    "/v1/namespaces/{namespace}/sessions/{name}": {
      parameters: ofSession,
      get: {
        operationId: "getSession",
        summary: "A session",
        parameters: [wait],
        responses: { 200: task, default: failed },
      },
      delete: {
        operationId: "closeSession",
        summary: "Ends a session after what it has accepted; its end and its artifacts are read as those of a task",
        responses: { 200: task, default: failed },
      },
    },
    "/v1/namespaces/{namespace}/sessions/{name}/connect": {
      parameters: ofSession,
      get: {
        operationId: "connectToSession",
        summary: `A WebSocket with the subprotocol ${sessionProtocol}`,
        responses: { 101: { description: "Operations follow." }, default: failed },
      },
    },
    "/v1/namespaces/{namespace}/tasks": {
      parameters: [namespace],
      post: {
        operationId: "submitTask",
        summary: "Submits a task",
        parameters: [wait, idempotencyKey],
        requestBody: { required: true, content: json(reference("RunSpec")) },
        responses: { 200: { ...task, description: "It was submitted before." }, 201: task, default: failed },
      },
    },
    "/v1/namespaces/{namespace}/tasks/{name}": {
      parameters: ofTask,
      get: { operationId: "getTask", summary: "A task", parameters: [wait], responses: { 200: task, default: failed } },
      delete: {
        operationId: "cancelTask",
        summary: "Asks a task to end",
        responses: { 200: task, default: failed },
      },
    },
    "/v1/namespaces/{namespace}/tasks/{name}/events": {
      parameters: ofTask,
      get: {
        operationId: "followTask",
        summary: "The task at each change, until it has ended",
        responses: {
          200: {
            description: "Each event has a Task as its data.",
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
        summary: "What a task has stored",
        responses: {
          200: { description: "Its bytes; the etag is their digest.", content: anything },
          default: failed,
        },
      },
    },
  },
  components: {
    securitySchemes: { token: { type: "http", scheme: "bearer", description: "A token of the cluster." } },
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
          done: { type: "boolean", description: "It has ended, however it did." },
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
