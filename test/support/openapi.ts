/** Checks the OpenAPI document of a server. */
import SwaggerParser from "@apidevtools/swagger-parser";
import { Ajv2020 } from "ajv/dist/2020.js";
import { expect } from "vitest";

interface Operation {
  readonly operationId: string;
  readonly summary: string;
  readonly security?: readonly unknown[];
  readonly responses: object;
}

export interface OpenApiDocument {
  readonly paths: Readonly<Record<string, Readonly<Record<string, Operation>>>>;
  readonly components: { readonly schemas: Readonly<Record<string, object>> };
}

/** Returns each operation with its name, such as `get /healthz`. */
export const operationsOf = ({ paths }: OpenApiDocument): (readonly [string, Operation])[] =>
  Object.entries(paths).flatMap(([path, item]) =>
    Object.entries(item).map(([method, operation]) => [`${method} ${path}`, operation] as const),
  );

export const publicOperationsOf = (document: OpenApiDocument): string[] =>
  operationsOf(document).flatMap(([name, { security }]) => (security?.length === 0 ? [name] : []));

/** The validator of OpenAPI 3.1 accepts any object as a schema, so Ajv checks the schemas. */
export async function expectValidOpenApi(document: OpenApiDocument): Promise<void> {
  await SwaggerParser.validate(JSON.parse(JSON.stringify(document)));
  const ajv = new Ajv2020();
  const schemas = Object.values(document.components.schemas);
  JSON.stringify(document.paths, (key, value) => {
    if (key === "schema") schemas.push(value);
    return value;
  });
  for (const schema of schemas) expect(ajv.validateSchema(schema) || ajv.errorsText()).toBe(true);
  const ids = operationsOf(document).map(([, { operationId }]) => operationId);
  expect(ids).toEqual([...new Set(ids)]);
}
