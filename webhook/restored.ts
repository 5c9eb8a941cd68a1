import { isRestored, unrestorableResources } from "#api/kubernetes/restored.ts";
import { labels } from "#api/labels.ts";
import type { Review } from "./check.ts";
import { admitted, type Verdict } from "./verdict.ts";

/** Rejects work that a restore would repeat. */
export function checkRestored({ operation, kind, object }: Review): Verdict {
  const isRejected =
    operation === "CREATE" && isRestored(object) && unrestorableResources.some((resource) => resource.kind === kind);
  if (!isRejected) return admitted;
  return {
    kind: "forbidden",
    message: `a ${kind} cannot be restored from a backup, because it would lose its status and start again; exclude it from the restore, or remove the label ${labels.restoreName} to create a new ${kind}`,
  };
}
