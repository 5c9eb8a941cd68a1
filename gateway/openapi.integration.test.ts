import { readdir, readFile } from "node:fs/promises";
import { Ajv2020 } from "ajv/dist/2020.js";
import { expect, test } from "vitest";
import { callPath } from "#api/gateway/api.ts";
import { expectValidOpenApi, operationsOf, publicOperationsOf } from "#test/support/openapi.ts";
import { gatewayDocument } from "#test/support/served-documents.ts";

const document = await gatewayDocument();

test("the document is valid OpenAPI", () => expectValidOpenApi(document));

test("only the health check and the document need no token", () => {
  expect(publicOperationsOf(document)).toEqual(["get /healthz", "get /openapi.json"]);
});

test("generated clients keep the names of their methods and classes", () => {
  const operations =
    `checkHealth listFunctions callFunction listFunctionResources getFunction deployFunction scaleFunction
    deleteFunction rollbackFunction replaceFunctionRun upload openSession getSession closeSession connectToSession submitTask
    getTask cancelTask followTask getArtifact`.split(/\s+/);
  expect(operationsOf(document).map(([, { operationId }]) => operationId)).toEqual(expect.arrayContaining(operations));
  expect(Object.keys(document.components.schemas)).toEqual(
    expect.arrayContaining(["Function", "Task", "Artifact", "Status", "RunSpec"]),
  );
});

test("another program can validate session messages with the document", () => {
  const ajv = new Ajv2020({ strict: false, validateFormats: false }).addSchema(document, "gateway");
  const isValid = ajv.compile({ $ref: "gateway#/components/schemas/SessionClientMessage" });
  const send = (operation: object) => isValid({ type: "send", id: "a", operation });
  expect(send({ command: { shell: "true" } })).toBe(true);
  expect(send({ command: { shell: "true", argv: ["true"] } })).toBe(false);
  expect(send({ remove: { path: "a" }, extract: { path: "a" } })).toBe(false);
});

/** Returns the first group of each match in the source files of a folder. */
async function matchesIn(folder: string, pattern: RegExp): Promise<string[]> {
  const files = (await readdir(folder, { recursive: true })).filter((file) => /(?<!\.test)\.(ts|py)$/.test(file));
  const sources = await Promise.all(files.map((file) => readFile(`${folder}/${file}`, "utf8")));
  return [...sources.join("\n").matchAll(pattern)].map(([, match = ""]) => match);
}

const withoutNames = (path: string) => path.replaceAll(/\$?\{[^}]*\}/g, "{}");

function expectDocumented(paths: readonly string[]): void {
  const documented = Object.keys(document.paths).map(withoutNames);
  expect(paths.length).toBeGreaterThan(4);
  expect(paths.filter((path) => !documented.includes(withoutNames(`/v1/namespaces/{}${path}`)))).toEqual([]);
}

test("the TypeScript SDK requests only documented paths", async () => {
  const paths = await matchesIn("sdk/typescript/gateway", /\bat`([^`?]+)/g);
  expectDocumented([...paths, decodeURI(callPath("n", "{}")).replace("/v1/namespaces/n", "")]);
});

test("the Python SDK requests only documented paths", async () => {
  // A call whose first segment is computed cannot be checked.
  const calls = await matchesIn("sdk/python/src/kruntimes", /\bgateway_path\([\w.]+, ("[^*()]*)\)/g);
  const segment = (argument: string) => `/${/^"(.*)"$/.exec(argument)?.[1] ?? "{}"}`;
  expectDocumented(calls.map((call) => call.split(", ").map(segment).join("")));
});
