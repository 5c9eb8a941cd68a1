import type { Informers } from "#controllers/informers.ts";
import type { ActionResult } from "#workflows/actions/rejection.ts";

const byCaches = new WeakMap<Informers, Map<string, ActionResult>>();

/**
 * The results of actions whose run was deleted before the result was written, by action UID. Without them, such an
 * action would only report that its run is missing. Controllers that share caches also share this map.
 */
export function resultsWithoutTarget(informers: Informers): Map<string, ActionResult> {
  const results = byCaches.get(informers) ?? new Map();
  byCaches.set(informers, results);
  return results;
}
