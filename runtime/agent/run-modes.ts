import type { CreateRunMode } from "./attempts/run-mode.ts";
import { chunkMode } from "./batches/chunk-mode.ts";
import { functionMode } from "./functions/create.ts";
import type { WorkerPort } from "./functions/worker-port.ts";
import { sessionMode } from "./sessions/session-mode.ts";
import { compareInputsMode } from "./tasks/compare-inputs-mode.ts";
import { storeSourceMode } from "./tasks/store-source-mode.ts";
import { taskMode } from "./tasks/task-mode.ts";

export interface RunModeDeps {
  /** The port that the workers of handlers connect to. */
  readonly workers: Promise<WorkerPort>;
}

/** Selects the implementation for a Run's `spec.mode`. */
export const runModes =
  ({ workers }: RunModeDeps): CreateRunMode =>
  (context, attempt) => {
    const { mode } = attempt.run.spec;
    if (mode?.task?.storeSource !== undefined) return storeSourceMode(context, attempt);
    if (mode?.task?.compareInputs) return compareInputsMode(context, attempt);
    if (mode?.function !== undefined) return functionMode(context, attempt, mode.function, workers);
    if (mode?.session !== undefined) return sessionMode(context, attempt, mode.session);
    return mode?.task?.chunk === undefined ? taskMode(context, attempt) : chunkMode({ ...context, workers }, attempt);
  };
