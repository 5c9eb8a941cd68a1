import { maxArchivePage } from "#api/archive/api.ts";
import { type FieldRequirement, parseFieldSelector } from "#api/kubernetes/field-selector.ts";
import type { ArchiveQuery } from "#archive/port.ts";
import { type ApiRequest, badRequest } from "#kube/transport.ts";
import { errorMessage } from "#util/error-message.ts";
import { parseTime } from "#util/time.ts";

export interface ListQuery extends ArchiveQuery {
  readonly namespace?: string;
}

const filters = new Map<string, (value: string) => Partial<ListQuery>>([
  ["metadata.name", (name) => ({ name })],
  ["metadata.namespace", (namespace) => ({ namespace })],
  ["metadata.uid", (uid) => ({ uid })],
  ["spec.workflowRef.name", (workflow) => ({ workflow })],
  ["status.phase", (phase) => ({ phase })],
  ["status.reason", (reason) => ({ reason })],
  ["status.restoredFrom.uid", (restoredFrom) => ({ restoredFrom })],
  ["nameContains", (nameContains) => ({ nameContains })],
  ["search", (search) => ({ search })],
  ["since", (text) => ({ since: timeOf("since", text) })],
  ["until", (text) => ({ until: timeOf("until", text) })],
]);

/** Parses the parameters of a list. @throws StatusError 400 */
export function parseArchiveQuery(parameters: ApiRequest["query"] = {}): ListQuery {
  const { limit = "0", fieldSelector = "", labelSelector, continue: token } = parameters;
  if (!/^\d+$/.test(limit)) throw badRequest(`limit must be a whole number, not "${limit}"`);

  const query = {
    limit: Math.min(Number(limit) || maxArchivePage, maxArchivePage),
    ...(labelSelector && { labelSelector }),
    ...(token && { continue: token }),
  };
  const inputs: [string, string][] = [];
  const seen = new Set<string>();
  for (const { field, equal, value } of requirementsOf(fieldSelector)) {
    if (!equal || seen.has(field)) throw badRequest(`fieldSelector: specify ${field} only once, with the operator "="`);

    seen.add(field);
    const filter = filters.get(field);
    if (filter !== undefined) Object.assign(query, filter(value));
    else if (/^inputs\.[\w-]+$/.test(field)) inputs.push([field.slice("inputs.".length), value]);
    else
      throw badRequest(
        `fieldSelector: "${field}" is not supported; use ${[...filters.keys()].join(", ")} or inputs.NAME`,
      );
  }

  return { ...query, inputs: Object.fromEntries(inputs) };
}

function requirementsOf(selector: string): FieldRequirement[] {
  // PostgreSQL rejects this character, which would be reported as an outage.
  if (selector.includes("\0")) throw badRequest("fieldSelector must not contain a null character");

  try {
    return parseFieldSelector(selector);
  } catch (error) {
    throw badRequest(errorMessage(error));
  }
}

function timeOf(field: string, text: string): number {
  const time = parseTime(text.includes("T") ? text : `${text}T00:00:00Z`);
  if (time !== undefined) return time;
  throw badRequest(`${field} must be a date or a time, such as 2026-01-31 or 2026-01-31T12:00:00Z, not "${text}"`);
}
