/**
 * Records who created a WorkflowAction. This webhook is skipped while it is unavailable, so that a Stop still works.
 * The chart's requester policy rejects forged values, and the CRD rejects changes.
 */

import type { WorkflowActionSpec } from "#api/kinds/workflow-action.ts";
import { maxIdentityLength, maxRequesterGroups } from "#api/kubernetes/identity.ts";
import type { Requester } from "#kube/requester.ts";
import { isObject, jsonEqual, propertiesOf } from "#util/json.ts";
import type { Review } from "./check.ts";
import type { Mutation } from "./submitter.ts";

const path = "/spec/requester";

export function recordRequester({ object, oldObject, requester }: Review): Mutation {
  // Mutation happens before schema validation, so the spec may be missing.
  const { spec } = propertiesOf(object);
  // Restoring the old value lets `kubectl replace` work with a manifest that does not have it.
  const value = oldObject ? propertiesOf(propertiesOf(oldObject).spec).requester : requester && withinLimits(requester);
  if (!isObject(spec) || jsonEqual(spec.requester, value)) return { patch: [], warnings: [] };
  return {
    patch: [value === undefined ? { op: "remove", path } : { op: "add", path, value }],
    warnings: spec.requester === undefined ? [] : ["spec.requester is set by kruntimes, so your value was not used"],
  };
}

/** Omits long names instead of truncating them, because a truncated name could belong to someone else. */
function withinLimits({ username, groups = [] }: Requester): WorkflowActionSpec["requester"] {
  const fits = (name: string) => name.length <= maxIdentityLength;
  return fits(username) ? { username, groups: groups.filter(fits).slice(0, maxRequesterGroups) } : undefined;
}
