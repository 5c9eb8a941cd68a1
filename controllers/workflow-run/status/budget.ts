import type { JobStatus, StepStatus, WorkflowRunStatus } from "#api/kinds/workflow-run.ts";
import { hasEnded } from "#api/workflow-phases.ts";
import { pagesOf } from "#kube/job-details.ts";
import { clip } from "#util/text.ts";

/** The maximum size of a complete status in bytes, including the jobs that are stored in pages. Every reader holds it in memory. */
export const maxStatusBytes = 32 * 1024 * 1024;

/** The size for the status in the object itself. It leaves space for the spec, because etcd rejects objects of 1.5 MiB. */
export const maxStoredBytes = 768 * 1024;

/** The size of a finished step in the status, without its outputs. It covers the name, the Run, the times and a short message. */
export const stepBytes = 256;

/** The number of message characters that the budget reserves in advance. */
export const shortMessage = 128;

/** The size of a job or matrix instance in the status, without its steps. */
export const jobBytes = 256;

/** The failure for outputs that no longer fit into the status. */
export const outputsTooLarge = {
  reason: "OutputsTooLarge",
  message: "the outputs would exceed the size limit of the WorkflowRun's status",
} as const;

/** Returns the size of a value in a status, as the API server stores it: as UTF-8 JSON, with six bytes for each `<`, `>` and `&`. */
export function bytesOf(value: unknown): number {
  const json = JSON.stringify(value) ?? "";
  return Buffer.byteLength(json) + 5 * (json.match(/[<>&]/g)?.length ?? 0);
}

/**
 * How much the status of a WorkflowRun may still grow in a pass. Space for a step is reserved as soon as the step is
 * listed.
 */
export class Budget {
  readonly #status: WorkflowRunStatus | undefined;
  #left: number | undefined;

  /** @param status the stored status */
  constructor(status: WorkflowRunStatus | undefined) {
    this.#status = status;
  }

  /** The number of bytes that are still available. */
  get left(): number {
    this.#left ??= maxStatusBytes - expectedBytes(this.#status);
    return this.#left;
  }

  /** The number of bytes that are available for new inputs, which are always stored in the object itself. */
  get leftForInputs(): number {
    return Math.min(this.left, maxStoredBytes - bytesOf({ ...this.#status, jobs: undefined, inputs: undefined }));
  }

  /** Reserves the given number of bytes, if they are available. */
  take(bytes: number): boolean {
    if (bytes > this.left) return false;
    this.#left = this.left - bytes;
    return true;
  }

  /** Returns the whole message if it fits, and otherwise its beginning. */
  fit(message: string): string {
    const whole = clip(message);
    const more = bytesOf(whole) - shortMessage;
    // Long messages alone are not a reason to move the jobs out of the status.
    const unavailable = pagesOf(this.#status) === undefined ? maxStatusBytes - maxStoredBytes : 0;
    return more <= 0 || (more + unavailable <= this.left && this.take(more)) ? whole : clip(whole, shortMessage);
  }

  /** Reserves space for outputs, if it is available. */
  takeOutputs(outputs: Readonly<Record<string, string>> = {}): boolean {
    return Object.keys(outputs).length === 0 || this.take(bytesOf(outputs));
  }
}

/** The jobs in a large run's pages are the same objects in every pass, so they are measured once. */
const measured = new WeakMap<JobStatus, number>();

/** Returns the size of a status, including the space that is reserved for its unfinished steps. */
export function expectedBytes({ jobs = {}, ...rest }: Partial<WorkflowRunStatus> = {}): number {
  let total = bytesOf(rest);
  for (const [id, job] of Object.entries(jobs)) {
    const bytes = measured.get(job) ?? bytesOf(job) + stepBytes * openSteps(job.steps);
    measured.set(job, bytes);
    total += id.length + bytes;
  }
  return total;
}

const openSteps = (steps: readonly Pick<StepStatus, "phase" | "steps">[] = []): number =>
  steps.reduce((sum, step) => sum + Number(!hasEnded(step.phase)) + openSteps(step.steps), 0);
