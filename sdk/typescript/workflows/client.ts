/** The methods for workflows, which are the same with a kubeconfig and through the gateway. */

import type { LogLine } from "#api/gateway/tasks.ts";
import type { Gate, WorkflowRunInfo } from "#api/gateway/workflows.ts";
import type { ArtifactRef } from "#api/kinds/artifact-ref.ts";
import type { WorkflowRunSpec } from "#api/kinds/workflow-run.ts";
import { workflowRuns } from "#api/resources.ts";
import { hasEnded } from "#api/workflows/phases.ts";
import { waitForArchival, withArchive } from "#clients/archive-client.ts";
import { listAll } from "#kube/client.ts";
import { ignoreNotFound } from "#kube/ignore-not-found.ts";
import { artifactsOfWorkflowRun } from "#sdk/artifacts/artifact-refs.ts";
import { findArtifact } from "#sdk/artifacts/find-artifact.ts";
import type { ClientDeps } from "#sdk/client-deps.ts";
import { createOnce, keyedName, type SubmitOptions, submitOptionNames } from "#sdk/cluster/create-once.ts";
import type { LogOptions } from "#sdk/cluster/handle.ts";
import { type WaitForOptions, WaitTimeoutError, waitFor, waitOptionNames, withTimeout } from "#sdk/cluster/wait.ts";
import { specDuration } from "#sdk/durations.ts";
import { logLineOf, logOptionNames } from "#sdk/logs/log-lines.ts";
import { type ListOptions, labelSelectorOf, oldestFirst, rejectUnknownOptions } from "#sdk/options.ts";
import { type RunOptions, runOptionNames } from "#sdk/tasks/client.ts";
import { sleep } from "#system/ports.ts";
import { type ActionClient, actionClient } from "./action-client.ts";
import { stopWorkflowRun } from "./action-request.ts";
import { type ArchiveClient, archiveClient } from "./archive.ts";
import { createWorkflowRun } from "./handle.ts";
import { WorkflowFailedError, workflowRunInfoOf } from "./info.ts";
import { readWorkflowLog } from "./log.ts";

/** The settings of a new WorkflowRun. */
export interface WorkflowSettings {
  /** Values for the Workflow's inputs, by name. For an artifact input, pass the result of `uploadArtifact`. */
  readonly inputs?: Readonly<Record<string, unknown>> | undefined;
  /** The maximum number of jobs that run at the same time. */
  readonly parallelism?: number | undefined;
  /** The time limit of the whole run. When it passes, the run fails. */
  readonly timeoutSeconds?: number | undefined;
  /** Runs only these jobs and the jobs that they need. Such a run is a trial. */
  readonly onlyJobs?: readonly string[] | undefined;
  /**
   * The name of a finished run of the same Workflow, or its UID in the archive. The new run takes over its inputs, its
   * scheduled time and the results that are still valid, and runs the other jobs with the current code.
   */
  readonly reuse?: string | undefined;
  /** With `reuse`, the jobs that run even if their results are still valid. */
  readonly rerun?: readonly string[] | undefined;
  /** With `reuse`, the jobs whose results are kept even if their code or inputs have changed. */
  readonly keep?: readonly string[] | undefined;
}

/** The settings of a trial of a workflow file. */
export interface WorkflowFileSettings extends WorkflowSettings {
  /** The Workflow to run. Defaults to the file's WorkflowRun, or else to the Workflow that no other Workflow calls. */
  readonly workflow?: string | undefined;
}

const settingNames = ["inputs", "parallelism", "timeoutSeconds", "onlyJobs", "reuse", "rerun", "keep"] as const;

/** A line that a step of a WorkflowRun has printed. */
export interface StepLogLine extends LogLine {
  /** The path of the step: any calling jobs, then the job, then the step. */
  readonly step: readonly string[];
}

/** Runs workflows and acts on their runs. A request that the cluster rejects throws a StatusError. */
export interface WorkflowClient extends ActionClient, ArchiveClient {
  /**
   * Runs a workflow and waits for it to finish. A run that fails does not throw unless you set `check`.
   *
   * @param workflow the name of a Workflow, or the spec of a WorkflowRun, such as `{ jobs }`
   * @throws StatusError with code 404 if the Workflow does not exist, or 409 if the run in `reuse` cannot be reused
   */
  runWorkflow(workflow: string | WorkflowRunSpec, options?: WorkflowSettings & RunOptions): Promise<WorkflowRunInfo>;
  /** Starts a workflow, and returns without waiting for it to finish. */
  submitWorkflow(
    workflow: string | WorkflowRunSpec,
    options?: WorkflowSettings & SubmitOptions,
  ): Promise<WorkflowRunInfo>;
  /**
   * Runs the workflow in a YAML file as a trial, and waits for it to finish. A trial uploads the source folder and
   * stores no Workflow or Action. The file's other objects are created only if they are missing.
   *
   * @throws WorkflowFileError if the file cannot be read, or does not have exactly one workflow to run
   * @throws NoClusterError through the gateway, if the file has other objects to create
   */
  runWorkflowFile(path: string, options?: WorkflowFileSettings & RunOptions): Promise<WorkflowRunInfo>;
  /** Starts a trial like `runWorkflowFile`, and returns without waiting for it to finish. */
  submitWorkflowFile(path: string, options?: WorkflowFileSettings & SubmitOptions): Promise<WorkflowRunInfo>;
  /**
   * Creates or updates the definitions in a YAML file, and uploads their source folders. Suspended schedules stay
   * suspended, and the file's runs are skipped.
   *
   * @returns the outcome for each object, by `KIND/NAME`
   * @throws WorkflowFileError if the file cannot be read, or has no Workflow or Action
   * @throws NoClusterError through the gateway, because deploying requires a kubeconfig
   */
  deployWorkflowFile(path: string): Promise<Record<string, "created" | "configured" | "unchanged" | "skipped">>;
  /**
   * Uploads a local file or folder to the artifact store of a Runtime. Pass the result as an artifact input within an
   * hour. A folder is uploaded without `.git`, `node_modules`, virtual environments, and `.env` and `.secrets` files.
   *
   * @throws SourceFolderError if a folder is empty, or if the content exceeds 64 MiB, for a folder after compression
   * @throws StatusError with code 409 if the Runtime has no artifact store
   */
  uploadArtifact(
    path: string,
    options: { readonly runtime: string; readonly signal?: AbortSignal | undefined },
  ): Promise<ArtifactRef>;
  /** Returns the current state of a WorkflowRun. A run that has left the cluster is read from the archive. */
  getWorkflowRun(name: string): Promise<WorkflowRunInfo>;
  /** Lists the WorkflowRuns in the namespace, oldest first. */
  listWorkflowRuns(options?: ListOptions): Promise<WorkflowRunInfo[]>;
  /**
   * Waits for a WorkflowRun to finish, successfully or not.
   *
   * @throws WaitTimeoutError after `timeoutSeconds`
   * @throws StatusError with code 404 if the run does not exist or is deleted
   */
  waitForWorkflowRun(name: string, options?: WaitForOptions): Promise<WorkflowRunInfo>;
  /**
   * Waits until a gate of a WorkflowRun, or of a Workflow that it calls, is waiting for approval.
   *
   * @returns the gate, or undefined if the run has finished
   * @throws WaitTimeoutError after `timeoutSeconds`
   */
  waitForGate(name: string, options?: WaitForOptions): Promise<Gate | undefined>;
  /**
   * Yields the output of a WorkflowRun's steps, and by default follows it until the run has finished.
   *
   * @throws NoClusterError through the gateway, because logs require a kubeconfig
   */
  workflowRunLogs(name: string, options?: LogOptions): AsyncIterable<StepLogLine>;
  /**
   * Downloads an artifact to `path`, replacing any existing file. The file appears only after its digest has been
   * verified.
   *
   * @param artifact the name of the artifact, or `JOB/NAME` if several jobs use that name
   * @throws StatusError with code 404 if the run has no such artifact
   * @throws ArtifactDamagedError if the size or digest does not match
   */
  downloadWorkflowRunArtifact(name: string, artifact: string, path: string): Promise<void>;
  /** Deletes a WorkflowRun, with its steps and artifacts. Running steps are cancelled. An archived copy is kept. */
  deleteWorkflowRun(name: string): Promise<void>;
}

/** A gate in a child run does not change the parent, so the children are read at this interval. */
const childPollMs = 500;

function specOf(workflow: string | WorkflowRunSpec, settings: WorkflowSettings): WorkflowRunSpec {
  const spec: WorkflowRunSpec = typeof workflow === "string" ? { workflowRef: { name: workflow } } : workflow;
  const { inputs, parallelism, timeoutSeconds, onlyJobs } = settings;
  const timeout = specDuration("timeout", timeoutSeconds, spec.timeout);
  return {
    ...spec,
    ...(inputs && { inputs: { ...spec.inputs, ...inputs } }),
    ...(parallelism !== undefined && { parallelism }),
    ...(timeout !== undefined && { timeout }),
    ...(onlyJobs && { trial: spec.trial ?? {}, onlyJobs: [...onlyJobs] }),
    ...reuseOf(settings),
  };
}

function reuseOf({ reuse: name, rerun = [], keep = [] }: WorkflowSettings): Pick<WorkflowRunSpec, "reuse"> {
  const lists = { ...(rerun.length > 0 && { rerun: [...rerun] }), ...(keep.length > 0 && { keep: [...keep] }) };
  if (name !== undefined) return { reuse: { name, ...lists } };
  if (Object.keys(lists).length === 0) return {};
  throw new TypeError("rerun and keep require reuse; set reuse to the name of an earlier run");
}

const activeChildren = ({ jobs }: WorkflowRunInfo): string[] =>
  Object.values(jobs).flatMap(({ phase, workflowRun }) => (hasEnded(phase) ? [] : (workflowRun ?? [])));

export function workflowClient(deps: ClientDeps): WorkflowClient {
  const { context: live, once, route } = deps;
  const context = { ...live, client: withArchive(live.client) };
  const { client, namespace, clock, random } = context;
  const get = (name: string) => client.of(workflowRuns).get({ name, namespace });
  const getWorkflowRun = async (name: string) => workflowRunInfoOf(await get(name));
  const until = async (name: string, predicate: (run: WorkflowRunInfo) => boolean, signal: AbortSignal | undefined) => {
    // Only the first read uses the archive, so an earlier result is never reported for a run that is deleted while it
    // runs.
    const first = workflowRunInfoOf(await client.of(workflowRuns).get({ name, namespace }, signal));
    if (predicate(first)) return first;
    return workflowRunInfoOf(
      await waitFor(workflowRuns, name, (run) => predicate(workflowRunInfoOf(run)), signal, live),
    );
  };

  const untilDone = (name: string, signal: AbortSignal | undefined) => until(name, ({ done }) => done, signal);

  async function completeSpec(workflow: string | WorkflowRunSpec, settings: WorkflowSettings) {
    const spec = specOf(workflow, settings);
    if (spec.reuse === undefined) return spec;

    const { withEarlierRun } = await import("./reuse.ts");
    return withEarlierRun(spec, context);
  }

  async function submit(workflow: string | WorkflowRunSpec, options: WorkflowSettings & SubmitOptions) {
    const { key = random.uuid() } = options;
    const spec = await completeSpec(workflow, options);
    const submission = { ...options, key, spec, defaultName: keyedName(spec.workflowRef?.name ?? "workflow", key) };
    const { object } = await createOnce(workflowRuns, submission, (run) => createWorkflowRun(run, live), live);
    return workflowRunInfoOf(object);
  }

  async function runToEnd(workflow: string | WorkflowRunSpec, options: WorkflowSettings & RunOptions) {
    const { check, signal } = options;
    signal?.throwIfAborted();
    const { name } = await submit(workflow, options);
    const stop = () => stopWorkflowRun(name, "aborted by its creator", once, { wait: false }).catch(() => {});
    const run = await untilDone(name, signal).finally(() => signal?.aborted && stop());
    if (check && !run.succeeded) throw new WorkflowFailedError(run);
    return run;
  }

  async function trialOf(path: string, options: WorkflowFileSettings & RunOptions): Promise<WorkflowRunSpec> {
    const { prepareTrial } = await import("#sdk/definitions/workflow-file.ts");
    return prepareTrial(path, { ...options, withSettings: (spec) => completeSpec(spec, options) }, deps);
  }

  async function firstGate(run: WorkflowRunInfo): Promise<Gate | undefined> {
    if (run.gates.length > 0) return run.gates[0];

    for (const name of activeChildren(run)) {
      // The status names a child before the child is created.
      const child = await ignoreNotFound(live.client.of(workflowRuns).get({ name, namespace }).then(workflowRunInfoOf));
      const gate = child && (await firstGate(child));
      if (gate !== undefined) return gate;
    }

    return undefined;
  }

  async function untilGate(name: string, signal: AbortSignal | undefined): Promise<Gate | undefined> {
    for (;;) {
      const run = await until(name, (now) => now.done || now.gates.length + activeChildren(now).length > 0, signal);
      const gate = await firstGate(run);
      if (gate !== undefined || run.done) return gate;

      await sleep(clock, childPollMs, signal);
    }
  }

  return {
    ...actionClient(context),
    ...archiveClient(context),
    getWorkflowRun,
    async runWorkflow(workflow, options = {}) {
      rejectUnknownOptions(options, [...settingNames, ...runOptionNames]);
      return runToEnd(workflow, options);
    },
    async runWorkflowFile(path, options = {}) {
      rejectUnknownOptions(options, ["workflow", ...settingNames, ...runOptionNames]);
      return runToEnd(await trialOf(path, options), options);
    },
    async submitWorkflowFile(path, options = {}) {
      rejectUnknownOptions(options, ["workflow", ...settingNames, ...submitOptionNames]);
      return submit(await trialOf(path, options), options);
    },
    async deployWorkflowFile(path) {
      const { deployFile } = await import("#sdk/definitions/workflow-file.ts");
      return deployFile(path, deps);
    },
    async submitWorkflow(workflow, options = {}) {
      rejectUnknownOptions(options, [...settingNames, ...submitOptionNames]);
      return submit(workflow, options);
    },
    async uploadArtifact(path, options) {
      if (!options?.runtime)
        throw new TypeError("runtime is required; specify a Runtime of the jobs that read the artifact");

      rejectUnknownOptions(options, ["runtime", "signal"]);
      const { readLocalArtifact, uploadArtifact } = await import("#sdk/artifacts/upload-artifact.ts");
      const { warnAboutLeftOut } = await import("#sdk/source/pack-folder.ts");
      const artifact = await readLocalArtifact(path);
      warnAboutLeftOut(path, artifact);
      return uploadArtifact(artifact, route.upload(options.runtime), options);
    },
    async listWorkflowRuns(options = {}) {
      const { items } = await listAll(client.of(workflowRuns), { namespace, labelSelector: labelSelectorOf(options) });
      return oldestFirst(items).map(workflowRunInfoOf);
    },
    async waitForWorkflowRun(name, options = {}) {
      rejectUnknownOptions(options, waitOptionNames);
      const finalCheck = async () => {
        const run = await getWorkflowRun(name);
        if (run.done) return run;
        throw new WaitTimeoutError(`WorkflowRun ${name} is still ${run.phase} after ${options.timeoutSeconds} s`);
      };

      return withTimeout(options, clock, (signal) => untilDone(name, signal), finalCheck);
    },
    async waitForGate(name, options = {}) {
      rejectUnknownOptions(options, waitOptionNames);
      const finalCheck = async () => {
        const run = await getWorkflowRun(name);
        const gate = await firstGate(run);
        if (gate !== undefined || run.done) return gate;
        throw new WaitTimeoutError(`WorkflowRun ${name} has no waiting gate after ${options.timeoutSeconds} s`);
      };

      return withTimeout(options, clock, (signal) => untilGate(name, signal), finalCheck);
    },
    async *workflowRunLogs(name, options = {}) {
      rejectUnknownOptions(options, logOptionNames);
      for await (const item of readWorkflowLog(name, route.logContext(), options))
        yield { ...logLineOf(item), step: item.step ?? [] };
    },
    downloadWorkflowRunArtifact: async (name, artifact, path) =>
      route.download(findArtifact(artifactsOfWorkflowRun(await get(name)), artifact, `WorkflowRun ${name}`), path),
    async deleteWorkflowRun(name) {
      await client.of(workflowRuns).delete({ name, namespace });
      await waitForArchival(client, { name, namespace }, clock);
    },
  };
}
