import type { FunctionResource } from "#api/kinds/function.ts";
import type { Run } from "#api/kinds/run.ts";
import type { Event } from "#kube/builtin.ts";
import { age } from "#kube/human-duration.ts";
import { revisionNumber, revisionOf, revisionState, scalingRange } from "#sdk/functions/summary.ts";
import { printable } from "#sdk/text.ts";
import { adviceFor } from "../cluster/run-end.ts";
import { eventLines, fields, section, sourceOf } from "./describe-run.ts";
import { tableLines } from "./table.ts";

const firstLine = (text = ""): string => printable(text.split("\n")[0] ?? "");
const table = (headers: string[], rows: string[][]): string[] => (rows.length === 0 ? [] : tableLines(headers, rows));

/** Formats the output of `krt describe` for a Function. */
export function describeFunction(
  found: FunctionResource,
  replicas: readonly Run[],
  events: readonly Event[],
  now: number,
): string[] {
  const { metadata, spec, status } = found;
  const counts = `${status?.readyReplicas ?? 0} of ${status?.desiredReplicas ?? spec.replicas} ready`;
  return [
    ...fields([
      ["Name", metadata.name],
      ["Namespace", metadata.namespace],
      ["Created", `${metadata.creationTimestamp} (${age(metadata.creationTimestamp, now)} ago)`],
      ["Runtime", spec.template.spec.runtime],
      ["Source", sourceOf(spec.template)],
      ["Handler", spec.template.spec.mode?.function?.handler],
      ["Replicas", [counts, scalingRange(found)].filter(Boolean).join("; ")],
      ["Phase", status?.phase],
      ["Reason", status?.reason],
      ["Message", status?.message?.split("\n").map(printable).join("\n")],
      ["Advice", adviceFor(status?.reason)],
    ]),
    ...section(
      "Conditions",
      table(
        ["TYPE", "STATUS", "REASON", "MESSAGE"],
        (status?.conditions ?? []).map((one) => [one.type, one.status, one.reason, firstLine(one.message)]),
      ),
    ),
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
    ...section("Events", eventLines(events, now)),
  ];
}

/** Formats the revision history as a table. */
export const revisionLines = (found: FunctionResource, now: number): string[] =>
  table(
    ["REVISION", "STATE", "AGE", "LAST FAILURE"],
    (found.status?.revisions ?? []).map((revision) => [
      revisionNumber(revision),
      revisionState(found, revision),
      age(revision.creationTime, now),
      firstLine(revision.failure?.message),
    ]),
  );
