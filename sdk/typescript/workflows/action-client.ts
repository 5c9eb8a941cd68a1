/** The methods that act on a WorkflowRun. Each creates a WorkflowAction with the caller's identity. */

import type { ActionResult } from "#api/gateway/workflows.ts";
import type { WorkflowActionVerb } from "#api/kinds/workflow-action.ts";
import type { ClientContext } from "#sdk/context.ts";
import { millisecondsOf } from "#sdk/durations.ts";
import { rejectUnknownOptions } from "#sdk/options.ts";
import { withoutUndefined } from "#util/json.ts";
import { type ActionRequest, performAction, resultTimeoutMs } from "./action-request.ts";
import { workflowRunInfoOf } from "./info.ts";
import { jobSelector, rerunParameters } from "./rerun.ts";

/** Options for any action on a WorkflowRun. */
export interface ActionOptions {
  /**
   * Whether to wait until the action is applied. Without waiting, you need only permission to create WorkflowActions.
   * Default: true.
   */
  readonly wait?: boolean | undefined;
  /** How long to wait. After that, the method throws an ActionError with the code `DeadlineExceeded`. Default: 30. */
  readonly timeoutSeconds?: number | undefined;
  /** Aborting this signal stops waiting. The action may still take effect. */
  readonly signal?: AbortSignal | undefined;
}

interface GateSelection {
  /** Acts only on this gate, given as `JOB/STEP`. */
  readonly gate?: string | undefined;
  /** Acts only on the gates that match this selector, such as `job=deploy`. */
  readonly nodeFieldSelector?: string | undefined;
}

/** Options for resuming a WorkflowRun. */
export interface ResumeOptions extends ActionOptions, GateSelection {
  /** Values for the outputs of the selected gates. This option requires `gate` or `nodeFieldSelector`. */
  readonly outputs?: Readonly<Record<string, string>> | undefined;
  /** Only ends the run's suspension, and approves no gate. */
  readonly keepGates?: boolean | undefined;
  /** A comment, which the run keeps in its history. */
  readonly message?: string | undefined;
}

/** Options for stopping a WorkflowRun. */
export interface StopOptions extends ActionOptions, GateSelection {
  /** The reason for stopping. */
  readonly message?: string | undefined;
}

interface AttemptOverrides {
  /** Keeps finished work even if a cleanup step or job has run after it. Set it only if the cleanup has undone nothing. */
  readonly ignoreCleanup?: boolean | undefined;
  /** Continues even if a later run has reused this run. Jobs can then run a second time, with the old code. */
  readonly ignoreContinuation?: boolean | undefined;
}

/** Options for retrying a WorkflowRun. Set at most one of `job`, `allJobs` and `nodeFieldSelector`. */
export interface RetryOptions extends ActionOptions, AttemptOverrides {
  /**
   * Reruns this job or matrix instance, with the jobs that depend on it. Successful work is kept only with
   * `fromFailedStep`.
   */
  readonly job?: string | undefined;
  /** Reruns all jobs, including those that succeeded. */
  readonly allJobs?: boolean | undefined;
  /** Retries only the jobs that match this selector, such as `job=deploy`. */
  readonly nodeFieldSelector?: string | undefined;
  /** Also reruns the selected jobs that succeeded. This option requires `nodeFieldSelector`. */
  readonly restartSuccessful?: boolean | undefined;
  /** In jobs with `batch`, runs only the items that failed or did not finish, and keeps the other results. */
  readonly failedItems?: boolean | undefined;
  /**
   * Continues each failed job from its failed step, with its existing files. The retry fails if that is no longer
   * possible.
   */
  readonly fromFailedStep?: boolean | undefined;
  /** New values for inputs. Jobs that use the changed inputs also run again. */
  readonly inputs?: Readonly<Record<string, unknown>> | undefined;
}

/** Options for skipping a job. */
export interface SkipOptions extends ActionOptions, AttemptOverrides {
  /** Values for the job's outputs. Every declared output is required, except for a matrix instance. */
  readonly outputs?: Readonly<Record<string, string>> | undefined;
  /** The reason for skipping. */
  readonly message?: string | undefined;
}

export interface ActionClient {
  /**
   * Suspends a WorkflowRun. Running steps continue, but no new steps start.
   *
   * @throws ActionError if the action is not possible in the run's current state
   */
  suspendWorkflowRun(name: string, options?: ActionOptions): Promise<ActionResult>;
  /**
   * Resumes a suspended WorkflowRun and approves its waiting gates. If you select gates, it only approves those.
   *
   * @throws ActionError if nothing is waiting, or if an output is missing or invalid
   */
  resumeWorkflowRun(name: string, options?: ResumeOptions): Promise<ActionResult>;
  /**
   * Stops a WorkflowRun. Running steps are cancelled, but cleanup jobs still run. If you select gates, it only rejects
   * those.
   *
   * @throws ActionError if the run has finished, or if no selected gate is waiting
   */
  stopWorkflowRun(name: string, options?: StopOptions): Promise<ActionResult>;
  /**
   * Terminates a WorkflowRun. All running steps are cancelled, and cleanup jobs do not run.
   *
   * @throws ActionError if the run has finished
   */
  terminateWorkflowRun(name: string, options?: ActionOptions): Promise<ActionResult>;
  /**
   * Reruns the jobs of a finished WorkflowRun that failed, were stopped or never ran, and the jobs that depend on them.
   *
   * @throws ActionError if the run has not finished, or if there is nothing to retry
   */
  retryWorkflowRun(name: string, options?: RetryOptions): Promise<ActionResult>;
  /**
   * Continues a finished WorkflowRun after a failed job or matrix instance, such as `test.2`, without running that job
   * again. You need permission to create WorkflowRuns.
   *
   * @throws ActionError if the job has not failed, if it has a gate that was not approved, or if an output is missing
   * or invalid
   */
  skipWorkflowJob(name: string, job: string, options?: SkipOptions): Promise<ActionResult>;
}

function selectionOf({ gate, nodeFieldSelector }: GateSelection): { nodeFieldSelector?: string } {
  if (gate === undefined) return nodeFieldSelector === undefined ? {} : { nodeFieldSelector };
  if (nodeFieldSelector !== undefined)
    throw new TypeError("gate cannot be combined with nodeFieldSelector; set only one of them");
  return { nodeFieldSelector: `name=${gate.replace(/[\\,=]/g, "\\$&")}` };
}

function retryOf({
  job,
  allJobs,
  nodeFieldSelector,
  restartSuccessful,
  failedItems,
  fromFailedStep,
  ignoreCleanup,
  ignoreContinuation,
  inputs,
}: RetryOptions) {
  if ([job, allJobs || undefined, nodeFieldSelector].filter((one) => one !== undefined).length > 1)
    throw new TypeError("job, allJobs and nodeFieldSelector cannot be combined; set only one of them");
  return {
    ...selectionOf({ nodeFieldSelector }),
    ...(restartSuccessful && { restartSuccessful }),
    ...((job !== undefined || allJobs) && rerunParameters(job, fromFailedStep)),
    ...(failedItems && { failedItems }),
    ...(fromFailedStep && { fromFailedStep }),
    ...(ignoreCleanup && { ignoreCleanup }),
    ...(ignoreContinuation && { ignoreContinuation }),
    ...(inputs && { inputs }),
  };
}

/** Every verb needs a method. A Skip acts on a job, and the other verbs act on the run. */
type VerbMethod = `${Uncapitalize<Exclude<WorkflowActionVerb, "Skip">>}WorkflowRun` | "skipWorkflowJob";

export function actionClient(context: ClientContext): Pick<ActionClient, VerbMethod> {
  async function act(
    action: WorkflowActionVerb,
    name: string,
    options: ActionOptions,
    extraOptionNames: readonly string[] = [],
    parameters: ActionRequest["parameters"] = {},
  ): Promise<ActionResult> {
    rejectUnknownOptions(options, [...extraOptionNames, "wait", "timeoutSeconds", "signal"]);
    const { wait = true, signal } = options;
    signal?.throwIfAborted();
    const timeoutMs = millisecondsOf(options, "timeout") ?? resultTimeoutMs;
    const request = { namespace: context.namespace, name, action, parameters, key: context.random.uuid() };
    const done = await performAction(request, context, { wait, timeoutMs, ...(signal && { signal }) });
    const { metadata, status } = done.action;
    const message = status?.message;
    return {
      action: metadata.name,
      ...(message && { message }),
      ...(done.run && { run: workflowRunInfoOf(done.run) }),
    };
  }

  return {
    suspendWorkflowRun: (name, options = {}) => act("Suspend", name, options),
    terminateWorkflowRun: (name, options = {}) => act("Terminate", name, options),
    async resumeWorkflowRun(name, options = {}) {
      const { outputs: outputParameters, message, keepGates } = options;
      const requests = keepGates ? [] : undefined;
      const resume = { ...selectionOf(options), ...withoutUndefined({ outputParameters, message, requests }) };
      return act("Resume", name, options, ["gate", "nodeFieldSelector", "outputs", "message", "keepGates"], { resume });
    },
    async stopWorkflowRun(name, options = {}) {
      const stop = { ...selectionOf(options), ...(options.message !== undefined && { message: options.message }) };
      return act("Stop", name, options, ["gate", "nodeFieldSelector", "message"], { stop });
    },
    async skipWorkflowJob(name, job, options = {}) {
      const { outputs: outputParameters, message, ignoreCleanup, ignoreContinuation } = options;
      const settings = withoutUndefined({ outputParameters, message, ignoreCleanup, ignoreContinuation });
      const skip = { nodeFieldSelector: jobSelector(job), ...settings };
      return act("Skip", name, options, ["outputs", "message", "ignoreCleanup", "ignoreContinuation"], { skip });
    },
    async retryWorkflowRun(name, options = {}) {
      const extraOptionNames = [
        "job",
        "allJobs",
        "nodeFieldSelector",
        "restartSuccessful",
        "failedItems",
        "fromFailedStep",
        "ignoreCleanup",
        "ignoreContinuation",
        "inputs",
      ];
      return act("Retry", name, options, extraOptionNames, { retry: retryOf(options) });
    },
  };
}
