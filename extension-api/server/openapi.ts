import { LogItem, LogSnapshot } from "#api/gateway/logs.ts";
import { logsGroup, logsRoot, logsVersion, streamType } from "#api/logs/api.ts";
import { archiveOpenApi, archiveOpenApiKey } from "../archive/openapi.ts";
import { defaultTailLines, maxTailLines } from "../logs/query.ts";

const path = `${logsRoot}/${logsVersion}/namespaces/{namespace}/runs/{name}/log`;
const operationId = "readLogsKruntimesIoV1alpha1NamespacedRunLog";
const kind = { group: logsGroup, version: logsVersion, kind: "RunLog" };
const summary = LogSnapshot.description;

interface Parameter {
  readonly name: string;
  readonly in: "path" | "query";
  readonly type: "string" | "integer" | "boolean";
  readonly description: string;
}

const parameters: readonly Parameter[] = [
  { name: "namespace", in: "path", type: "string", description: "namespace of the Run" },
  { name: "name", in: "path", type: "string", description: "name of the Run" },
  { name: "follow", in: "query", type: "boolean", description: "stream records, one per line, until the Run ends" },
  {
    name: "tailLines",
    in: "query",
    type: "integer",
    description: `number of most recent records to return; defaults to ${defaultTailLines}, at most ${maxTailLines}`,
  },
  {
    name: "cursor",
    in: "query",
    type: "string",
    description: "only return records after this cursor",
  },
  {
    name: "attempt",
    in: "query",
    type: "integer",
    description: "only return records of this attempt; the first attempt is 1",
  },
  {
    name: "sinceTime",
    in: "query",
    type: "string",
    description: "only return records written at or after this time (RFC 3339)",
  },
];

const codes: Readonly<Record<number, string>> = {
  200: "OK",
  400: "a parameter is invalid",
  401: "Unauthorized",
  404: "the Run does not exist",
  409: "the Run's Pod was deleted, along with its log",
  410: "the cursor has expired",
  429: "too many concurrent requests",
  503: "the log is temporarily unavailable",
};

const record = "io.kruntimes.logs.v1alpha1.RunLogRecord";
const log = "io.kruntimes.logs.v1alpha1.RunLog";

/** Returns the schemas by name. References begin with `prefix`. */
const schemas = (prefix: string) => ({
  [record]: LogItem,
  [log]: {
    ...LogSnapshot,
    properties: {
      ...LogSnapshot.properties,
      items: { ...LogSnapshot.properties.items, items: { $ref: `${prefix}${record}` } },
    },
    "x-kubernetes-group-version-kind": [kind],
  },
});

const info = { title: "kruntimes", version: logsVersion };
const operation = { operationId, description: summary, tags: ["logsKruntimesIo_v1alpha1"] };
const extensions = { "x-kubernetes-action": "get", "x-kubernetes-group-version-kind": kind };

/** `GET /openapi/v2` */
export const openApiV2 = {
  swagger: "2.0",
  info,
  paths: {
    [path]: {
      get: {
        ...operation,
        produces: ["application/json", streamType],
        schemes: ["https"],
        parameters: parameters.map((parameter) => ({
          ...parameter,
          uniqueItems: true,
          ...(parameter.in === "path" && { required: true }),
        })),
        responses: Object.fromEntries(
          Object.entries(codes).map(([code, description]) => [
            code,
            { description, ...(code === "200" && { schema: { $ref: `#/definitions/${log}` } }) },
          ]),
        ),
        ...extensions,
      },
    },
  },
  definitions: schemas("#/definitions/"),
};

export const openApiV3 = {
  openapi: "3.0.0",
  info,
  paths: {
    [path]: {
      get: {
        ...operation,
        parameters: parameters.map(({ name, in: location, type, description }) => ({
          name,
          in: location,
          description,
          ...(location === "path" && { required: true }),
          schema: { type },
        })),
        responses: Object.fromEntries(
          Object.entries(codes).map(([code, description]) => [
            code,
            {
              description,
              ...(code === "200" && {
                content: {
                  "application/json": { schema: { $ref: `#/components/schemas/${log}` } },
                  [streamType]: { schema: { $ref: `#/components/schemas/${record}` } },
                },
              }),
            },
          ]),
        ),
        ...extensions,
      },
    },
  },
  components: { schemas: schemas("#/components/schemas/") },
};

/** The documents below `/openapi/v3/`. */
export const openApiV3Documents = {
  [`${logsRoot}/${logsVersion}`.slice(1)]: openApiV3,
  [archiveOpenApiKey]: archiveOpenApi(),
};

/** `GET /openapi/v3` @param hash changes with the documents */
export const openApiV3Index = (hash: string) => ({
  paths: Object.fromEntries(
    Object.keys(openApiV3Documents).map((key) => [key, { serverRelativeURL: `/openapi/v3/${key}?hash=${hash}` }]),
  ),
});
