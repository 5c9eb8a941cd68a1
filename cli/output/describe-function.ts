import type { FunctionResource } from "#api/kinds/function.ts";
import type { Run } from "#api/kinds/run.ts";
import { revisionNumber, revisionOf, revisionState, scalingRange } from "#sdk/functions/summary.ts";
import { age } from "#util/human-duration.ts";
import { conditionLines, fields, firstLine, identityFields, section, statusFields, table } from "./describe.ts";
import { sourceOf } from "./describe-run.ts";

/** Formats the output of `krt describe` for a Function. */
export function describeFunction(found: FunctionResource, replicas: readonly Run[], now: number): string[] {
  const { spec, status } = found;
  const counts = `${status?.readyReplicas ?? 0} of ${status?.desiredReplicas ?? spec.replicas} ready`;
  return [
    ...fields([
      ...identityFields(found, now),
      ["Runtime", spec.template.spec.runtime],
      ["Source", sourceOf(spec.template)],
      ["Handler", spec.template.spec.mode?.function?.handler],
      ["Replicas", [counts, scalingRange(found)].filter(Boolean).join("; ")],
      ...statusFields(found),
    ]),
    ...conditionLines(found),
    ...section("Revisions", revisionLines(found, now)),
    ...section(
      "Runs",
      table(
        ["NAME", "REVISION", "PHASE", "POD", "AGE"],
        replicas.map((run) => [
          run.metadata.name,
          String(revisionOf(found, run) ?? ""),
          run.status?.phase ?? "Pending",
          run.status?.assignedPod ?? "",
          age(run.metadata.creationTimestamp, now),
        ]),
      ),
    ),
  ];
}

/** Formats the revision history as a table. */
export function revisionLines(found: FunctionResource, now: number): string[] {
  const revisions = found.status?.revisions ?? [];
  const ifGit = (cell = "") => (revisions.some(({ commit }) => commit !== undefined) ? [cell] : []);
  return table(
    ["REVISION", "STATE", ...ifGit("COMMIT"), "AGE", "LAST FAILURE"],
    revisions.map((revision) => [
      revisionNumber(revision),
      revisionState(found, revision),
      ...ifGit(revision.commit?.slice(0, 12)),
      age(revision.creationTime, now),
      firstLine(revision.failure?.message),
    ]),
  );
}
