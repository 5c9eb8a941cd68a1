import type { Informers } from "#controllers/informers.ts";
import type { ActionResult } from "./result-writer.ts";

const byCaches = new WeakMap<Informers, Map<string, ActionResult>>();

/**
 * Results for actions without a target that have been decided but may not be stored yet, by action UID. Controllers
 * that share caches also share this map, so that a WorkflowRun created in the meantime does not apply an action that is
 * about to fail for lack of a target.
 */
export function resultsWithoutTarget(informers: Informers): Map<string, ActionResult> {
  const results = byCaches.get(informers) ?? new Map();
  byCaches.set(informers, results);
  return results;
}
