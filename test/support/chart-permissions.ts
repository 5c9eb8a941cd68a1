/** Lists the chart's RBAC permissions as strings, to compare them with the code's API requests. */
import { readFileSync } from "node:fs";
import { parse } from "yaml";
import type { ApiRequest } from "#kube/transport.ts";

interface Rule {
  readonly apiGroups: readonly string[];
  readonly resources: readonly string[];
  readonly verbs: readonly string[];
}

/** Returns all permissions that a chart template grants in any namespace, such as `patch runs.kruntimes.io/status`. */
export function chartPermissions(template: string): string[] {
  const text = readFileSync(`charts/kruntimes/templates/${template}`, "utf8");
  // The text between two template directives or document separators is YAML.
  const pieces = text.split(/^(?:\s*\{\{.*|---)$/m).filter((piece) => piece.includes("- apiGroups:"));
  const rules = pieces.flatMap((piece) => {
    const read = parse(piece.replace(/\{\{.*?\}\}/g, "NAME")) as readonly Rule[] | { readonly rules: readonly Rule[] };
    return "rules" in read ? read.rules : read;
  });
  return rules.flatMap(({ apiGroups, resources, verbs }) =>
    apiGroups.flatMap((group) =>
      resources.flatMap((resource) => verbs.map((verb) => `${verb} ${inGroup(resource, group)}`)),
    ),
  );
}

function inGroup(resource: string, group: string): string {
  const [plural, ...subresource] = resource.split("/");
  return [group === "" ? plural : `${plural}.${group}`, ...subresource].join("/");
}

const verbs = { POST: "create", PUT: "update", PATCH: "patch", DELETE: "delete" } as const;

/** Returns the permission that a request needs. */
export function permissionFor({ method, path, query }: Pick<ApiRequest, "method" | "path" | "query">): string {
  const [, root, ...parts] = path.split("/");
  const [group = ""] = root === "api" ? [] : parts;
  const [, ...rest] = root === "api" ? parts : parts.slice(1);
  const [plural = "", name, ...subresource] = rest[0] === "namespaces" && rest.length > 2 ? rest.slice(2) : rest;
  const isWatch = query?.watch !== undefined;
  const verb = method === "GET" ? (name === undefined ? (isWatch ? "watch" : "list") : "get") : verbs[method];
  return `${verb} ${inGroup([plural, ...subresource].join("/"), group)}`;
}
