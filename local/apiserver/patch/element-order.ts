import { jsonEqual } from "#api/json.ts";
import { isObject } from "../json.ts";
import type { MergeNode } from "./merge-keys.ts";

type ListRule = NonNullable<MergeNode["list"]>;

/**
 * Orders a merged list according to the patch's `$setElementOrder`. Items that the patch does not mention keep their relative
 * position where possible.
 *
 * @param before the original list, which gives the positions of unmentioned items
 */
export function inOrder(
  items: readonly unknown[],
  before: readonly unknown[],
  order: readonly unknown[],
  rule: ListRule,
): unknown[] {
  const identity = (item: unknown): unknown => (rule === "values" ? item : isObject(item) ? item[rule.key] : undefined);
  const wanted = order.map(identity);
  const positionIn = (list: readonly unknown[], item: unknown): number =>
    list.findIndex((candidate) => jsonEqual(candidate, identity(item)));
  const old = before.map(identity);
  const known = items
    .filter((item) => positionIn(wanted, item) >= 0)
    .sort((a, b) => positionIn(wanted, a) - positionIn(wanted, b));
  const others = items.filter((item) => positionIn(wanted, item) < 0);

  const result: unknown[] = [];
  let next = 0;
  for (const item of known) {
    const at = positionIn(old, item);
    // An unmentioned item comes first, unless it is known to have come later.
    while (next < others.length && !(at >= 0 && at < positionIn(old, others[next]))) result.push(others[next++]);
    result.push(item);
  }
  return [...result, ...others.slice(next)];
}
