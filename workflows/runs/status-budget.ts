import type { JobStatus, StepStatus, WorkflowRun, WorkflowRunStatus } from "#api/kinds/workflow-run.ts";
import { summarizeExit } from "#api/logs/exit-message.ts";
import { hasEnded } from "#api/workflows/phases.ts";
import { pagesOf } from "#clients/job-details.ts";
import { once } from "#util/once.ts";
import { clip } from "#util/text.ts";

/**
 * The maximum size of a complete status in bytes, including the jobs that are stored in pages. Every reader holds it in
 * memory.
 */
export const maxStatusBytes = 32 * 1024 * 1024;

/**
 * The size for the status in the object itself. It leaves space for the spec, because etcd rejects objects of 1.5 MiB.
 */
export const maxStoredBytes = 768 * 1024;

/**
 * The size of a finished step in the status, without its outputs. It covers the name, the Run, the times and a short
 * message.
 */
export const stepBytes = 256;

/** The number of message characters that the budget reserves in advance. */
export const shortMessage = 128;

/** The size of a job or matrix instance in the status, without its steps. */
export const jobBytes = 256;

/** The size of a job's move and of the ID of its archive, without the image. */
export const moveBytes = 336;

/** The failure for outputs that no longer fit into the status. */
export const outputsTooLarge = {
  reason: "OutputsTooLarge",
  message: "the outputs would exceed the size limit of the WorkflowRun's status",
} as const;

/**
 * Returns the size of a value in a status, as the API server stores it: as UTF-8 JSON, with six bytes for each `<`, `>`
 * and `&`.
 */
export function bytesOf(value: unknown): number {
  const json = JSON.stringify(value) ?? "";
  return Buffer.byteLength(json) + 5 * (json.match(/[<>&]/g)?.length ?? 0);
}

/** How much the status of a WorkflowRun can still grow. A budget never changes, so observers can share it. */
export interface Budget {
  /** Whether the status has space for this many more bytes. */
  fits(bytes: number): boolean;
  /** Returns the whole message if it fits, and otherwise a short form. */
  clip(message: string): string;
  /** Returns the budget that remains after the status has grown by this many bytes. */
  minus(bytes: number): Budget;
}

/** Returns the budget of a stored run. The status is measured only if the budget is used. */
export function statusBudget(run: WorkflowRun): Budget {
  const free = once(() => freeBytes(run.status));
  // Long messages alone are not a reason to move the jobs out of the status.
  const notForMessages = pagesOf(run) === undefined ? maxStatusBytes - maxStoredBytes : 0;
  const after = (used: number): Budget => ({
    fits: (bytes) => used + bytes <= free(),
    clip(message) {
      const clipped = clip(message);
      const extra = bytesOf(clipped) - shortMessage;
      return extra <= 0 || used + extra + notForMessages <= free()
        ? clipped
        : clip(summarizeExit(clipped), shortMessage);
    },
    minus: (bytes) => after(used + bytes),
  });
  return after(0);
}

export const outputsFit = (budget: Budget, outputs: Readonly<Record<string, string>>): boolean =>
  Object.keys(outputs).length === 0 || budget.fits(bytesOf(outputs));

export const freeBytes = (status?: Partial<WorkflowRunStatus>): number => maxStatusBytes - expectedBytes(status);

/** Returns the space for new inputs, which are always stored in the object itself. */
export const freeBytesForInputs = (status?: WorkflowRunStatus): number =>
  Math.min(freeBytes(status), maxStoredBytes - bytesOf({ ...status, jobs: undefined, inputs: undefined }));

/** Returns the number of bytes that a change of a job adds to the status. */
export const growthOf = (before: JobStatus | undefined, after: JobStatus): number =>
  before === after ? 0 : expectedJobBytes(after) - (before === undefined ? 0 : expectedJobBytes(before));

/** The jobs in a large run's pages are the same objects in every reconcile, so they are measured once. */
const measured = new WeakMap<JobStatus, number>();

/** Returns the size of a status, including the space that is reserved for its unfinished steps. */
export function expectedBytes({ jobs = {}, ...rest }: Partial<WorkflowRunStatus> = {}): number {
  return Object.entries(jobs).reduce((sum, [id, job]) => sum + id.length + expectedJobBytes(job), bytesOf(rest));
}

function expectedJobBytes(job: JobStatus): number {
  const bytes = measured.get(job) ?? bytesOf(job) + stepBytes * openSteps(job.steps);
  measured.set(job, bytes);
  return bytes;
}

const openSteps = (steps: readonly Pick<StepStatus, "phase" | "steps">[] = []): number =>
  steps.reduce((sum, step) => sum + Number(!hasEnded(step.phase)) + openSteps(step.steps), 0);
