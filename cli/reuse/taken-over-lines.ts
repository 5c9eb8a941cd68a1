import type { ReuseStatus } from "#api/kinds/workflow-reuse.ts";
import type { WorkflowRunSpec } from "#api/kinds/workflow-run.ts";
import { isObject } from "#util/json.ts";
import { valueText } from "../output/input-value.ts";

/** Lists the inherited inputs. */
export function takenOverLines({ name, inheritedInputs = [] }: ReuseStatus, spec: WorkflowRunSpec): string[] {
  return inheritedInputs.map((input) => {
    const value = spec.inputs?.[input];
    // The user may have edited the file since, and expect krt to send it again.
    const advice = isObject(value) ? `; --upload ${input}=PATH replaces it` : "";
    return `Input ${input}: ${valueText(value)} (inherited from ${name}${advice})`;
  });
}
