/** The methods for tasks, which are the same with a kubeconfig and through the gateway. */

import type { Task } from "#api/gateway/api.ts";
import type { LogLine } from "#api/gateway/tasks.ts";
import { labels } from "#api/labels.ts";
import { runs } from "#api/resources.ts";
import { modeOf } from "#api/runs/spec.ts";
import { listAll } from "#kube/client.ts";
import { artifactsOfRun } from "#sdk/artifacts/artifact-refs.ts";
import { findArtifact } from "#sdk/artifacts/find-artifact.ts";
import type { ClientDeps } from "#sdk/client-deps.ts";
import { checkKey, type SubmitOptions, submitOptionNames } from "#sdk/cluster/create-once.ts";
import type { LogOptions } from "#sdk/cluster/handle.ts";
import { type WaitForOptions, WaitTimeoutError, waitOptionNames, withTimeout } from "#sdk/cluster/wait.ts";
import { logLineOf, logOptionNames } from "#sdk/logs/log-lines.ts";
import { type ListOptions, labelSelectorOf, oldestFirst, rejectUnknownOptions } from "#sdk/options.ts";
import { readRunLog } from "#sdk/runs/handle.ts";
import { cancelRun } from "#sdk/runs/runs.ts";
import { runSpecOf, TaskFailedError, type TaskSpec, taskOf } from "./task.ts";

/** Options for running a task or a workflow to its end. */
export interface RunOptions extends SubmitOptions {
  /** Whether to throw a TaskFailedError or a WorkflowFailedError if the work does not succeed. Default: false. */
  readonly check?: boolean | undefined;
  /** Aborting this signal cancels the task or stops the WorkflowRun. The method then throws the signal's reason. */
  readonly signal?: AbortSignal | undefined;
}

export const runOptionNames = [...submitOptionNames, "check", "signal"] as const;

/** Runs tasks, which are programs that run once. A request that the cluster rejects throws a StatusError. */
export interface TaskClient {
  /**
   * Runs a task and waits for it to finish. A task that fails does not throw unless you set `check`.
   *
   * @throws StatusError with code 404 if the Runtime does not exist, or with code 422 if fields are invalid
   */
  runTask(task: TaskSpec, options?: RunOptions): Promise<Task>;
  /** Submits a task, and returns without waiting for it to finish. */
  submitTask(task: TaskSpec, options?: SubmitOptions): Promise<Task>;
  /** Returns the current state of a task. */
  getTask(name: string): Promise<Task>;
  /** Lists the tasks in the namespace, oldest first. The steps of workflows are not included. */
  listTasks(options?: ListOptions): Promise<Task[]>;
  /**
   * Waits for a task to finish, successfully or not.
   *
   * @throws WaitTimeoutError after `timeoutSeconds`
   * @throws StatusError with code 404 if the task does not exist or is deleted
   */
  waitForTask(name: string, options?: WaitForOptions): Promise<Task>;
  /** Requests cancellation of a task, without waiting for it to stop. This has no effect on a finished task. */
  cancelTask(name: string, options?: { readonly message?: string | undefined }): Promise<Task>;
  /**
   * Yields the log of a task from its first line, and by default follows it until the task has finished.
   *
   * @throws NoClusterError through the gateway, because logs require a kubeconfig
   */
  taskLogs(name: string, options?: LogOptions): AsyncIterable<LogLine>;
  /**
   * Downloads an artifact to `path`, replacing any existing file. The file appears only after its digest has been
   * verified.
   *
   * @throws StatusError with code 404 if the task has no such artifact
   * @throws ArtifactDamagedError if the size or digest does not match
   */
  downloadTaskArtifact(name: string, artifact: string, path: string): Promise<void>;
}

export function taskClient({ context, route }: ClientDeps): TaskClient {
  const { client, namespace, clock, random } = context;
  const get = (name: string) => client.of(runs).get({ name, namespace });
  function submit(task: TaskSpec, options: RunOptions): Promise<Task> {
    const { key = random.uuid() } = options;
    checkKey(key);
    return route.submitTask(runSpecOf(task), { ...options, key });
  }

  return {
    async runTask(task, options = {}) {
      rejectUnknownOptions(options, runOptionNames);
      const { check, signal } = options;
      signal?.throwIfAborted();
      const { name } = await submit(task, options);
      const finishedTask = await route
        .waitForTask(name, signal)
        .finally(() => signal?.aborted && route.abandonTask(name));
      if (check && !finishedTask.succeeded) throw new TaskFailedError(finishedTask);
      return finishedTask;
    },
    async submitTask(task, options = {}) {
      rejectUnknownOptions(options, submitOptionNames);
      return submit(task, options);
    },
    getTask: async (name) => taskOf(await get(name)),
    async listTasks(options = {}) {
      const { items } = await listAll(client.of(runs), { namespace, labelSelector: labelSelectorOf(options) });
      const tasks = items.filter(
        ({ metadata, spec }) => modeOf(spec) === "task" && metadata.labels?.[labels.workflowRunUID] === undefined,
      );
      return oldestFirst(tasks).map(taskOf);
    },
    async waitForTask(name, options = {}) {
      rejectUnknownOptions(options, waitOptionNames);
      return withTimeout(
        options,
        clock,
        (signal) => route.waitForTask(name, signal),
        async () => {
          const task = taskOf(await get(name));
          if (task.done) return task;
          throw new WaitTimeoutError(`task ${name} is still ${task.phase} after ${options.timeoutSeconds} s`);
        },
      );
    },
    async cancelTask(name, options = {}) {
      rejectUnknownOptions(options, ["message"]);
      return taskOf(await cancelRun(name, options.message, context));
    },
    async *taskLogs(name, options = {}) {
      rejectUnknownOptions(options, logOptionNames);
      for await (const item of readRunLog(name, route.logContext(), options)) yield logLineOf(item);
    },
    downloadTaskArtifact: async (name, artifact, path) =>
      route.download(findArtifact(artifactsOfRun(await get(name)), artifact, `task ${name}`), path),
  };
}
