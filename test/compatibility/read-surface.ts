/** Reads the public surface of this checkout. Run as a program, it prints the snapshot for a release. */
import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import type { Command } from "commander";
import { parse } from "yaml";
import { JobStatus } from "#api/kinds/workflow-run.ts";
import { createProgram } from "#cli/program.ts";
import { fakeEnvironment } from "#cli/testing/fake-environment.ts";
import { groups } from "#extension-api/groups.ts";
import { openApiV3 } from "#extension-api/server/openapi.ts";
import { consoleDocument, gatewayDocument } from "#test/support/served-documents.ts";
import { sdkElements } from "./sdk-surface.ts";
import { type Element, type Schema, schemaElements } from "./surface.ts";

const read = (path: string) => parse(readFileSync(path, "utf8"));

/** The kinds of the checkout at `root`. */
export function kindElements(root: string): Element[] {
  return globSync("crds/*.yaml", { cwd: root })
    .sort()
    .flatMap((path) => {
      const { names, versions } = read(join(root, path)).spec;
      const [{ name, schema, selectableFields = [] }] = versions;
      const selectors = selectableFields.map(({ jsonPath }: { jsonPath: string }) => jsonPath);
      const identifiers = [name, names.plural, ...(names.shortNames ?? []), ...selectors];
      return [
        [`names ${names.kind}`, { enum: identifiers }] as const,
        ...schemaElements(names.kind, schema.openAPIV3Schema),
      ];
    });
}

/** The CRD leaves the status of steps open, which would hide the removal of a field. */
export const currentKindElements = (): Element[] => [
  ...kindElements("."),
  ...schemaElements("WorkflowRun status jobs * steps", JobStatus.properties.steps as Schema),
];

const chartElements = (chart: string): Element[] =>
  schemaElements(`chart ${chart}`, read(`charts/${chart}/values.schema.json`));

function commandElements(path: string, command: Command): Element[] {
  const flags = command.options.map(({ long, short, required, mandatory, argChoices, defaultValue }): Element[] => [
    [
      `${path} ${long ?? short}`,
      {
        type: required ? "value" : "switch",
        required: mandatory || undefined,
        enum: argChoices,
        default: defaultValue,
      },
    ],
    ...(short && long ? [[`${path} ${short}`, { const: long }] as const] : []),
  ]);
  const positionals = command.registeredArguments.map(
    ({ required, variadic, argChoices }, index): Element => [
      `${path} <${index}>`,
      { required: required || undefined, maxItems: variadic ? undefined : 1, enum: argChoices },
    ],
  );
  return [
    [path, { enum: command.aliases() }],
    ...flags.flat(),
    ...positionals,
    ...command.commands.flatMap((child) => commandElements(`${path} ${child.name()}`, child)),
  ];
}

interface Body {
  readonly content?: Record<string, { readonly schema?: Schema }>;
}
interface Operation {
  readonly operationId: string;
  readonly parameters?: readonly { name: string; in: string; required?: boolean; schema?: Schema }[];
  readonly requestBody?: Body;
  readonly responses: Record<string, Body>;
}
interface Document {
  readonly paths: Record<string, Record<string, Operation>>;
  readonly components: { readonly schemas: Record<string, Schema> };
}

function routeElements(server: string, document: unknown): Element[] {
  const { paths, components } = document as Document;
  const operations = Object.entries(paths).flatMap(([url, methods]) =>
    Object.entries(methods).flatMap(
      ([method, { operationId, parameters = [], requestBody = {}, responses }]): Element[] => {
        const path = `${server} ${operationId}`;
        return [
          [path, { const: `${method} ${url}` }],
          ...parameters.flatMap((parameter) =>
            schemaElements(`${path} ${parameter.in}:${parameter.name}`, parameter.schema ?? {}, parameter.required),
          ),
          ...Object.entries({ request: requestBody, ...responses }).flatMap(([name, { content = {} }]) =>
            Object.entries(content).flatMap(([type, { schema = {} }]) =>
              schemaElements(`${path} ${name}:${type}`, schema),
            ),
          ),
        ];
      },
    ),
  );
  return [...operations, ...schemaElements(server, { definitions: components.schemas })];
}

function aggregatedElements(): Element[] {
  const documents = Object.values(groups).flatMap(({ discovery }) => Object.entries(discovery));
  return documents.flatMap(([path, document]) => {
    const { resources = [] } = document as { resources?: readonly { name: string; verbs: string[] }[] };
    return resources.map(({ name, verbs }): Element => [`${path} ${name}`, { enum: verbs }]);
  });
}

export async function readSurface(): Promise<Element[]> {
  const elements = [
    ...currentKindElements(),
    ...["kruntimes", "kruntimes-runtimes"].flatMap(chartElements),
    ...["typescript", "python"].flatMap((sdk) => sdkElements(readFileSync(`docs/reference/${sdk}-sdk.md`, "utf8"))),
    ...commandElements(
      "krt",
      createProgram(fakeEnvironment().env, () => {}),
    ),
    ...routeElements("gateway", await gatewayDocument()),
    ...routeElements("console", await consoleDocument()),
    ...routeElements("logs", openApiV3),
    ...aggregatedElements(),
  ];
  return JSON.parse(JSON.stringify(elements));
}

if (import.meta.main) for (const element of await readSurface()) console.log(JSON.stringify(element));
