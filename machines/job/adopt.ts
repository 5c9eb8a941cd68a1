/** The transitions with which a job takes its result from an earlier run. */

import type { JobOrigin } from "#api/kinds/workflow-reuse.ts";
import type { JobStatus } from "#api/kinds/workflow-run.ts";
import { write } from "../lib/write.ts";
import { facts } from "../work/start.ts";
import type { JobFields } from "./status.ts";

export interface Adopting {
  /** The job in the earlier run. */
  readonly result: JobStatus;
  /** The run in which the job ran, which is older than the reused run if that run has adopted the job too. */
  readonly origin: JobOrigin;
}

export const adoptGuards = {
  /** The job succeeded in the earlier run. */
  earlierSucceeded: (_: unknown, { result }: Adopting) => result.phase === "Succeeded",
  /** The job failed in the earlier run, and `continue-on-error` tolerated that. */
  earlierWasTolerated: (_: unknown, { result }: Adopting) => result.phase === "Failed" && result.continued === true,
  /** A condition or a user skipped the job in the earlier run. */
  earlierWasSkipped: (_: unknown, { result }: Adopting) => result.phase === "Skipped",
};

/** Copies the result, but not the earlier attempts and the workspace, which belong to the earlier run. */
function adopt(_: JobFields, { result, origin }: Adopting): JobFields {
  const {
    phase: _phase,
    attempt,
    attempts: _attempts,
    opened: _opened,
    former: _former,
    formerId: _id,
    ...rest
  } = result;
  const { collision: _collision, savedFiles: _files, moves: _moves, cannotMove: _cannotMove, ...kept } = rest;
  return { ...kept, ...(attempt !== undefined && { attempt: 1 }), origin };
}

/** The branches of ADOPT. */
export const adoptsResult = [
  {
    guard: { type: "earlierSucceeded", params: facts<Adopting> },
    target: "Succeeded",
    actions: write(adopt),
    description: "The job adopts the outputs, artifacts and steps that it had in the reused run.",
    meta: { writer: "controller" },
  },
  {
    guard: { type: "earlierWasTolerated", params: facts<Adopting> },
    target: "Failed",
    actions: write(adopt),
    description: "The job adopts a failure that `continue-on-error` tolerates, with its original reason.",
    meta: { writer: "controller" },
  },
  {
    guard: { type: "earlierWasSkipped", params: facts<Adopting> },
    target: "Skipped",
    actions: write(adopt),
    description: "The job stays skipped for the same reason as in the reused run.",
    meta: { writer: "controller" },
  },
] as const;
