import { scalingOf } from "#api/functions/replicas.ts";
import type { FunctionSummary } from "#api/gateway/functions.ts";
import type { FunctionResource } from "#api/kinds/function.ts";
import { pick } from "#sdk/pick.ts";

/** A Function resource, with the fields of its summary as shortcuts. The shortcuts do not appear in its JSON. */
export type FunctionInfo = FunctionResource & FunctionSummary;

export function functionInfoOf(resource: FunctionResource): FunctionInfo {
  const { metadata, spec, status } = resource;
  const { minReplicas, maxReplicas } = scalingOf(spec);
  const shortcuts: FunctionSummary = {
    name: metadata.name,
    runtime: spec.template.spec.runtime,
    phase: status?.phase ?? "Pending",
    readyReplicas: status?.readyReplicas ?? 0,
    minReplicas,
    maxReplicas,
    ...(status && pick(status, "revision", "deployedRevision", "reason", "message")),
    revisions: (status?.revisions ?? []).map(({ number, deployed = false, creationTime, failure }) => ({
      number,
      deployed,
      creationTime,
      ...(failure && { failure: failure.message }),
    })),
  };
  // Programs send the resource back to the API server, which must not receive unknown fields.
  const hidden = Object.fromEntries(Object.entries(shortcuts).map(([name, value]) => [name, { value }]));
  return Object.defineProperties({ ...resource }, hidden) as FunctionInfo;
}
