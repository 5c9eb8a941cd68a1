import { archiveColumns, archiveGroup } from "#api/archive/api.ts";
import type { Column } from "#api/kind-columns.ts";
import { kindRecords } from "#api/kind-records.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import type { KubeObject } from "#api/meta.ts";
import { workflowRuns } from "#api/resources.ts";
import { apiVersionOf } from "#kube/builtin.ts";
import type { ResourceType } from "#kube/resource.ts";
import { printable } from "#sdk/text.ts";
import { displayRunPhases } from "#sdk/workflows/display-phase.ts";
import { age } from "#util/human-duration.ts";
import { suggestion } from "../closest.ts";
import { CliError } from "../errors.ts";
import { compilePath, compileTemplate } from "./json-path.ts";
import { fittedTableLines } from "./table.ts";
import { withTrialMark } from "./trial-mark.ts";

/** How objects are shown. */
export type Format =
  | { readonly as: "table"; readonly wide: boolean }
  | { readonly as: "json" | "yaml" | "name" }
  | { readonly as: "jsonpath"; readonly text: (value: unknown) => string };

const names = ["json", "yaml", "wide", "name", "jsonpath=..."];

/** The help text for `-o`. */
export const formatHelp = "output format: json, yaml, wide, name or jsonpath=TEMPLATE (default: a table)";

/**
 * Parses the value of `-o`.
 * @throws CliError
 */
export function parseFormat(text: string | undefined): Format {
  if (text === undefined) return { as: "table", wide: false };
  if (text === "wide") return { as: "table", wide: true };
  if (text === "json" || text === "yaml" || text === "name") return { as: text };
  if (text.startsWith("jsonpath=")) return { as: "jsonpath", text: compileTemplate(text.slice("jsonpath=".length)) };
  throw new CliError(`unknown output format "${text}"`, {
    advice: suggestion(text, names) ?? `Valid formats: ${names.join(", ")}.`,
  });
}

export interface ShowOptions {
  readonly resource: ResourceType<KubeObject>;
  readonly format: Format;
  /** Milliseconds since the epoch. */
  readonly now: number;
  /** Whether the objects come from several namespaces. */
  readonly allNamespaces?: boolean;
  /** Whether the user requested a list. If so, data formats print a List, even for a single object. */
  readonly list: boolean;
  /** The maximum length of a table's lines. */
  readonly width?: number | undefined;
  /** The columns after the name. Default: the columns of `kubectl get`. */
  readonly columns?: readonly TableColumn[] | undefined;
}

export interface TableColumn {
  readonly header: string;
  read(object: KubeObject, now: number): string | number | undefined;
}

export const labelPairs = ({ metadata }: KubeObject): string[] =>
  Object.entries(metadata.labels ?? {}).map((pair) => pair.join("="));

/** Formats the objects, with a trailing newline. */
export async function show(objects: readonly KubeObject[], options: ShowOptions): Promise<string> {
  const { format, resource } = options;
  switch (format.as) {
    case "table": {
      const { headers, rows } = tableCells(objects, options, format.wide);
      return lines(fittedTableLines(headers, rows, options.width));
    }
    case "name":
      return lines(objects.map(({ metadata }) => `${resource.kind.toLowerCase()}.${resource.group}/${metadata.name}`));
    case "json":
      return `${JSON.stringify(data(objects, options), undefined, 2)}\n`;
    case "yaml":
      return (await import("yaml")).stringify(data(objects, options), { lineWidth: 0, aliasDuplicateObjects: false });
    case "jsonpath":
      return format.text(data(objects, options));
  }
}

export const lines = (texts: readonly string[]) => texts.map((text) => `${text}\n`).join("");

/** Adds `apiVersion` and `kind`, which the items of a list do not have. */
function data(objects: readonly KubeObject[], { resource, list }: ShowOptions): unknown {
  const typed = objects.map((object) => ({ apiVersion: apiVersionOf(resource), kind: resource.kind, ...object }));
  return list || typed.length !== 1 ? { apiVersion: "v1", kind: "List", metadata: {}, items: typed } : typed[0];
}

export function tableCells(
  objects: readonly KubeObject[],
  { resource, now, allNamespaces = false, columns: customColumns }: ShowOptions,
  wide: boolean,
): { readonly headers: string[]; readonly rows: string[][] } {
  const kind = Object.values(kindRecords).find((entry) => entry.resource.plural === resource.plural);
  const kindColumns = resource.group === archiveGroup ? archiveColumns : (kind?.columns ?? []);
  const columns = customColumns ?? kindColumns.filter(({ priority }) => wide || priority === undefined).map(readerOf);
  const headers = [...(allNamespaces ? ["NAMESPACE"] : []), "NAME", ...columns.map(({ header }) => header)];
  const phaseOf = resource === workflowRuns ? displayRunPhases(objects as WorkflowRun[]) : undefined;
  const cellOf = (object: KubeObject, { header, read }: TableColumn): string => {
    const stored = String(read(object, now) ?? "");
    return phaseOf && header === "PHASE" && stored === "Running"
      ? phaseOf(object as WorkflowRun)
      : withTrialMark(stored, header, object);
  };

  const rows = objects.map((object) => [
    ...(allNamespaces ? [object.metadata.namespace ?? ""] : []),
    object.metadata.name,
    ...columns.map((column) => cellOf(object, column)),
  ]);
  return { headers, rows };
}

export function readerOf({ name, type, jsonPath }: Omit<Column, "description">): TableColumn {
  const find = compilePath(jsonPath);
  const read = (object: KubeObject, now: number): string => {
    const [value] = find(object);
    if (value === undefined || value === null) return "";
    return type === "date" ? age(value, now) : printable(String(value));
  };

  return { header: name.toUpperCase(), read };
}
