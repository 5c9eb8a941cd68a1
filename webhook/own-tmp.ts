/** Applies the rule of `api/runs/tmp.ts` to new tasks. */

import { RunSpec } from "#api/kinds/run.ts";
import { needsOwnTmp, wantsOwnTmp } from "#api/runs/tmp.ts";
import { checkSchema } from "#api/schema/check.ts";
import { propertiesOf } from "#util/json.ts";
import type { Review, ReviewDeps } from "./check.ts";

/**
 * Returns the JSON Patch that isolates a task that names /tmp. It is empty after any failure, because the agent then
 * denies /tmp to the task. The controller decides for its own Runs.
 */
export async function isolateForTmp(review: Review, { lookups, controller }: ReviewDeps): Promise<readonly object[]> {
  const { kind, operation, namespace, object, requester } = review;
  if (kind !== "Run" || operation !== "CREATE" || requester?.username === controller) return [];

  // This runs before schema validation. The first check spares most Runs the second.
  const { spec = {} } = propertiesOf(object);
  if (!JSON.stringify(spec).includes("/tmp") || !isRunSpec(spec) || !wantsOwnTmp(spec)) return [];

  const runtime = await lookups.recentRuntime(namespace, spec.runtime).catch(() => undefined);
  return runtime && needsOwnTmp(spec, runtime.spec) ? [{ op: "add", path: "/spec/isolation", value: "Pod" }] : [];
}

const isRunSpec = (spec: unknown): spec is RunSpec => checkSchema(RunSpec, spec) === undefined;
