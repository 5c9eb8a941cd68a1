import type { AgentAddOn } from "./add-on.ts";
import type { CreateRunMode, RunMode } from "./attempts/run-mode.ts";
import { compareInputsMode } from "./tasks/compare-inputs-mode.ts";
import { storeSourceMode } from "./tasks/store-source-mode.ts";
import { taskMode } from "./tasks/task-mode.ts";
import type { WorkerPort } from "./workers/worker-port.ts";

export interface RunModeDeps {
  /** The port that the workers of handlers connect to. */
  readonly workers: Promise<WorkerPort>;
  readonly addOns: readonly AgentAddOn[];
}

/** Fails a Run whose add-on is missing, because its source must not run as a task. */
const missingMode: RunMode = {
  isResumable: false,
  isService: false,
  start: async () => ({ type: "FAILED", reason: "StartFailed", message: "the agent has no add-on for this spec.mode" }),
  follow() {},
};

/** Selects the implementation for a Run's `spec.mode`. */
export const runModes =
  ({ workers, addOns }: RunModeDeps): CreateRunMode =>
  (context, attempt) => {
    const { mode } = attempt.run.spec;
    if (mode?.task?.storeSource !== undefined) return storeSourceMode(context, attempt);
    if (mode?.task?.compareInputs) return compareInputsMode(context, attempt);

    for (const addOn of addOns) {
      const created = addOn.createMode(context, attempt, workers);
      if (created !== undefined) return created;
    }

    return (mode?.function ?? mode?.session ?? mode?.task?.chunk) ? missingMode : taskMode(context, attempt);
  };
