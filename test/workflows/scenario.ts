import type { WorkflowActionSpec } from "#api/kinds/workflow-action.ts";
import type { Program } from "./generator/program.ts";
import type { RetrySpec, SkipSpec } from "./generator/retry.ts";
import { plainGateSuffix } from "./generator/steps.ts";

/** A program, and everything that its users do. */
export interface Scenario {
  readonly program: Program;
  /** The first attempt of the run, and one more for each Retry. */
  readonly attempts: readonly Attempt[];
}

export interface Attempt {
  /** The options of the Retry that starts this attempt. */
  readonly retry?: RetrySpec;
  /** Set if a Skip starts this attempt instead. */
  readonly skip?: SkipSpec;
  /** In order of time, which counts from the start of the attempt. Actions after its end are dropped. */
  readonly actions?: readonly TimedAction[];
  /** When the shared Pods are deleted gracefully, so that their jobs move. */
  readonly replacePodsAtMs?: number;
  /** How the gates with each step ID are answered. The default is `yes`. */
  readonly answers?: Readonly<Record<string, "yes" | "no" | "reject">> | undefined;
}

export interface TimedAction {
  readonly atMs: number;
  readonly action: "Suspend" | "Resume" | "Stop" | "Terminate";
  /** Set for a Resume from a page that showed no request for approval. */
  readonly hasReviewedNothing?: true;
}

export const answerTo = (gate: string, answers: Attempt["answers"]) =>
  answers?.[gate.replace(plainGateSuffix, "")] ?? "yes";

/** How long each gate waits for its answer. */
export const answerAfterMs = 3000;

/** The user who sends all WorkflowActions. Another user submits the run. */
export const requester = { username: "alice", groups: ["release"] };

/** Builds the WorkflowActions that an attempt sends to the run with the given name. */
export function actionsOf({ retry = {}, skip, answers }: Attempt, name: string) {
  const common = { workflowRef: { name }, requester };
  return {
    retry: (): WorkflowActionSpec => ({ ...common, ...(skip ? { action: "Skip", skip } : { action: "Retry", retry }) }),
    timed: ({ action, hasReviewedNothing }: TimedAction): WorkflowActionSpec => ({
      ...common,
      action,
      ...(hasReviewedNothing && { resume: { requests: [] } }),
    }),
    answer(job: string, gate: string): WorkflowActionSpec {
      const nodeFieldSelector = `name=${job}/${gate}`;
      const ok = answerTo(gate, answers);
      if (ok === "reject") return { ...common, action: "Stop", stop: { nodeFieldSelector } };
      const outputs = !gate.endsWith(plainGateSuffix) && { outputParameters: { ok } };
      return { ...common, action: "Resume", resume: { nodeFieldSelector, ...outputs } };
    },
  };
}
