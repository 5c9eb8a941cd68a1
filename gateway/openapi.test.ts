import { readFile } from "node:fs/promises";
import { Ajv2020 } from "ajv/dist/2020.js";
import Fastify from "fastify";
import { expect, test } from "vitest";
import { callPath } from "#api/gateway-api.ts";
import { addFunctionManagementRoutes } from "./function-management/routes.ts";
import { addFunctionRoutes } from "./functions/routes.ts";
import { openApi } from "./openapi.ts";
import { addSessionRoutes } from "./sessions/routes.ts";
import { addTaskRoutes } from "./tasks/routes.ts";
import { taskOf } from "./tasks/task.ts";
import { addUploadRoutes } from "./uploads/routes.ts";

/** Returns `METHOD path` for every route, with parameter names in OpenAPI notation. */
function served(): string[] {
  const gateway = Fastify({ exposeHeadRoutes: false });
  const routes = ["get /healthz"]; // the server adds this route itself
  gateway.addHook("onRoute", ({ method, url }) => {
    const path = url.replaceAll(/:(\w+)/g, "{$1}").replace("*", "{path}");
    for (const one of [method].flat()) routes.push(`${one.toLowerCase()} ${path}`);
  });
  addFunctionRoutes(gateway, {} as never);
  addSessionRoutes(gateway, {} as never);
  addFunctionManagementRoutes(gateway, {} as never);
  addUploadRoutes(gateway, {} as never);
  addTaskRoutes(gateway, {} as never);
  return routes.sort();
}

const verbs = ["get", "put", "post", "delete", "options", "patch"];
const described = Object.entries(openApi.paths).flatMap(([path, item]) =>
  verbs.filter((verb) => verb in item).map((verb) => `${verb} ${path}`),
);

test("every route is described, and nothing else is", () => {
  const rare = /^(head|trace|query|connect|propfind|.*copy|lock|mkcol|move|proppatch|search|unlock|report|mkcalendar) /;
  expect(served().filter((route) => !rare.test(route))).toEqual(described.sort());
});

test("a task matches its schema, and every reference resolves", () => {
  const ajv = new Ajv2020({ strict: false, formats: { "date-time": true } });
  const schema = JSON.parse(JSON.stringify(openApi).replaceAll("#/components/schemas/", "#/$defs/"));
  const isTask = ajv.compile({ $ref: "#/$defs/Task", $defs: schema.components.schemas });
  const task = taskOf({ metadata: { uid: "uid", name: "a", namespace: "n" }, spec: { runtime: "bash" } });
  expect(isTask(task)).toBe(true);
  expect(isTask({ ...task, phase: "Other" })).toBe(false);
  for (const [, name = ""] of JSON.stringify(openApi).matchAll(/#\/components\/schemas\/(\w+)/g)) {
    expect(openApi.components.schemas).toHaveProperty(name);
  }
});

test("the Python SDK requests only documented paths", async () => {
  const source = await readFile("sdk/python/src/kruntimes/requests.py", "utf8");
  const paths = [...source.matchAll(/f"((?:\{_tasks\(namespace\)\}|\/v1)[^"]*)"/g)].map(([, path = ""]) =>
    path
      .replace("{_tasks(namespace)}", "/v1/namespaces/{namespace}/tasks")
      .replace("{quote(which, safe='')}", "{artifact}")
      .replace("{quote(function, safe='')}", "{name}")
      .replaceAll(/\{quote\((\w+), safe=''\)\}/g, "{$1}"),
  );
  expect(paths.length).toBeGreaterThan(4);
  for (const path of paths) expect(Object.keys(openApi.paths)).toContain(path);
});

test("the TypeScript SDK requests only documented paths", async () => {
  const files = ["sdk/typescript/gateway/connect.ts", "sdk/typescript/gateway/task-api.ts"];
  const source = (await Promise.all(files.map((file) => readFile(file, "utf8")))).join("");
  const asked = [...source.matchAll(/\bat`([^`]+)`/g)].map(
    ([, path = ""]) => `/v1/namespaces/{namespace}${path.replaceAll("$", "")}`,
  );
  expect(asked.length).toBeGreaterThan(5);
  for (const path of [...asked, decodeURI(callPath("{namespace}", "{name}"))])
    expect(Object.keys(openApi.paths)).toContain(path);
});
