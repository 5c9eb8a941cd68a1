/** Filters, orders and pages a list of sandboxes. */
import { Type } from "@sinclair/typebox";
import { Closed } from "#api/schema/contract.ts";
import { Enum } from "#api/schema/kind.ts";
import { httpError } from "./errors.ts";
import { validate } from "./exchange.ts";
import { type Sandbox, stateOf } from "./sandbox.ts";

const defaultLimit = 100;

const Query = Closed({
  metadata: Type.Optional(Type.String()),
  state: Type.Array(Enum(["running", "paused"])),
  template: Type.Optional(Type.String()),
  startedAfter: Type.Optional(Type.String()),
  order: Type.Optional(Enum(["asc", "desc"])),
  limit: Type.Optional(Type.String({ pattern: "^[1-9]\\d{0,3}$", "x-expected": "an integer from 1 to 9999" })),
  nextToken: Type.Optional(Type.String()),
});

/** The SDKs encode each key and value, and then encode them again as a query string. */
function parseMetadata(text: string): string[][] {
  try {
    return [...new URLSearchParams(text)].map((pair) => pair.map(decodeURIComponent));
  } catch {
    throw httpError(400, "metadata: the filter is not URL-encoded");
  }
}

/** A position in the list, which stays valid when sandboxes come and go. */
const positionOf = ({ createdAt, run }: Sandbox): string =>
  `${String(createdAt).padStart(16, "0")}-${run.metadata.name}`;

/** @throws StatusError 400 */
export function pageOf(
  sandboxes: readonly Sandbox[],
  parameters: URLSearchParams,
): { page: Sandbox[]; nextToken?: string } {
  const states = parameters.getAll("state").flatMap((list) => list.split(","));
  const query = validate(Query, { ...Object.fromEntries(parameters), state: states });
  const { template, nextToken, order = "desc" } = query;
  const metadata = parseMetadata(query.metadata ?? "");
  const since = query.startedAfter === undefined ? 0 : Date.parse(query.startedAfter);
  if (Number.isNaN(since)) throw httpError(400, "startedAfter: use a time in RFC 3339 format");

  const isBefore = (one: string, other: string) => (order === "asc" ? one < other : one > other);
  const matches = sandboxes
    .filter((sandbox) => states.length === 0 || states.includes(stateOf(sandbox)))
    .filter((sandbox) => sandbox.createdAt >= since && (template === undefined || sandbox.template === template))
    .filter((sandbox) => metadata.every(([key = "", value]) => sandbox.metadata[key] === value))
    .filter((sandbox) => nextToken === undefined || isBefore(nextToken, positionOf(sandbox)))
    .sort((one, other) => (isBefore(positionOf(one), positionOf(other)) ? -1 : 1));
  const page = matches.slice(0, Number(query.limit ?? defaultLimit));
  const last = page.at(-1);
  return last === undefined || page.length === matches.length ? { page } : { page, nextToken: positionOf(last) };
}
