/**
 * Records on the children of a WorkflowRun which concurrency groups they execute in, because a child can outlive its
 * owner.
 */
import { parseJson } from "#util/json.ts";
import { annotations } from "../labels.ts";
import type { NewMeta } from "../meta.ts";

/** Returns the groups in which the controller created a Run, a Batch or a called WorkflowRun. */
export function inheritedGroups(metadata: NewMeta): string[] {
  // Only the controller can set the share group, so a user's object cannot block a concurrency group.
  return metadata.annotations?.[annotations.shareGroup] === undefined ? [] : annotatedGroups(metadata);
}

/** Reads the annotation without checking who set it. */
export function annotatedGroups(metadata: NewMeta): string[] {
  try {
    const groups = parseJson(metadata.annotations?.[annotations.concurrencyGroups] ?? "[]");
    return Array.isArray(groups) ? groups.filter((group) => typeof group === "string") : [];
  } catch {
    return []; // a manual edit must not stop the controller
  }
}

export function groupsAnnotation(groups: readonly string[]): Record<string, string> | undefined {
  return groups.length === 0 ? undefined : { [annotations.concurrencyGroups]: JSON.stringify(groups) };
}
