import type { Run, RunSpec } from "#api/kinds/run.ts";
import type { WorkflowRun, WorkflowRunSpec } from "#api/kinds/workflow-run.ts";
import type { KubeObject } from "#api/meta.ts";
import type { ResourceClient, ResourceType } from "#kube/resource.ts";
import { systemClock } from "#kube/system-clock.ts";
import { systemRandom } from "#kube/system-random.ts";
import type { ClientContext } from "#sdk/context.ts";
import { type CallOptions, deployFunction, FunctionNotReadyError } from "#sdk/functions/functions.ts";
import { callWithValue, streamValues } from "#sdk/functions/values.ts";
import { executedRun } from "#sdk/runs/handle.ts";
import { createRun } from "#sdk/runs/runs.ts";
import { type OpenSessionOptions, openSession } from "#sdk/sessions/open.ts";
import { joinSession, type Session } from "#sdk/sessions/session.ts";
import { createWorkflowRun, executedWorkflowRun } from "#sdk/workflows/handle.ts";
import { type ClusterChoice, openConnection, surroundings } from "./connection.ts";
import { type CreateOptions, metadataOf } from "./create-options.ts";
import { createHandle, type Handle } from "./handle.ts";

export interface ConnectOptions extends ClusterChoice {
  /** Namespace of everything that is created and read; default that of the context. */
  readonly namespace?: string | undefined;
}

/** A cluster with kruntimes, used with the rights of the kubeconfig's user. */
export interface Cluster extends AsyncDisposable {
  /** Address of the API server. */
  readonly server: string;
  readonly namespace: string;
  /**
   * Creates a Run.
   *
   * @throws StatusError for a refusal: 404 when there is no such Runtime, 422 with the fields that are wrong
   */
  createRun(spec: RunSpec, options?: CreateOptions): Promise<Handle<Run>>;
  /** A Run that was created before; nothing is asked yet. */
  run(name: string): Handle<Run>;
  /**
   * Opens a sandbox on a warm Pod, and waits until it is there. `await using` ends it with the block.
   *
   * @throws StatusError for a refusal, SessionEndedError when it never opened, SessionOpenTimeoutError
   */
  openSession(options: OpenSessionOptions): Promise<Session>;
  /** Connects to a session that was opened before. @throws StatusError for a refusal, SessionEndedError */
  session(name: string): Promise<Session>;
  /**
   * Puts a function in the place of the one of that name, and waits until it takes calls.
   *
   * @throws FunctionNotReadyError when its handler cannot be loaded; StatusError for a refusal
   */
  deployFunction(name: string, spec: RunSpec, signal?: AbortSignal): Promise<void>;
  /**
   * Calls a function through the gateway of the cluster, with a value or with bytes.
   *
   * @returns its answer: JSON as a value, text as text, everything else as bytes; what it yields as an array
   * @throws StatusError when there is no answer: `reason` is HandlerFailed, CallTimeout, TooManyCalls or another one;
   * FunctionAnswerError when the handler answered with a status of 400 or more; NoGatewayError
   */
  callFunction(name: string, input?: unknown, options?: CallOptions): Promise<unknown>;
  /** Calls a function that yields, and gives each item when it comes. Whoever stops reading ends the function. */
  streamFunction(name: string, input?: unknown, options?: CallOptions): AsyncGenerator<unknown>;
  /** Creates a WorkflowRun, of a Workflow (`workflowRef`) or with jobs of its own. @throws StatusError for a refusal */
  createWorkflowRun(spec: WorkflowRunSpec, options?: CreateOptions): Promise<Handle<WorkflowRun>>;
  /** A WorkflowRun that was created before; nothing is asked yet. */
  workflowRun(name: string): Handle<WorkflowRun>;
  /** The plain verbs of the API for any kind, e.g. `cluster.of(runtimes).list({ namespace })`. */
  of<T extends KubeObject>(resource: ResourceType<T>): ResourceClient<T>;
  /** Ends all connections. A program that does not call it may take some seconds longer to end. */
  close(): Promise<void>;
}

/**
 * Opens a cluster as kubectl does: `$KUBECONFIG`, `~/.kube/config`, or the service account of a Pod.
 *
 * @throws NoClusterError when none of them leads to a cluster
 */
export async function connect({ namespace, ...choice }: ConnectOptions = {}): Promise<Cluster> {
  const connection = openConnection(choice, surroundings());
  const { client, server, close } = connection;
  const place: ClientContext = {
    client,
    namespace: namespace ?? connection.namespace,
    clock: systemClock,
    random: systemRandom,
  };
  return {
    server,
    namespace: place.namespace,
    async createRun(spec, options = {}) {
      options.signal?.throwIfAborted();
      const { metadata } = await createRun({ metadata: metadataOf("run-", options), spec }, place);
      return createHandle(executedRun, metadata.name, place, options.signal);
    },
    run: (name) => createHandle(executedRun, name, place),
    openSession: (options) => openSession(options, place),
    session: (name) => joinSession(createHandle(executedRun, name, place), place),
    async deployFunction(name, spec, signal) {
      const { status } = await deployFunction({ metadata: { name }, spec }, place, signal);
      if (status?.phase !== "Ready") throw new FunctionNotReadyError(name, status?.message);
    },
    callFunction: async (name, input, options) =>
      callWithValue(await connection.gateway(), { namespace: place.namespace, name }, input, options),
    async *streamFunction(name, input, options) {
      yield* streamValues(await connection.gateway(), { namespace: place.namespace, name }, input, options);
    },
    async createWorkflowRun(spec, options = {}) {
      options.signal?.throwIfAborted();
      const prefix = `${spec.workflowRef?.name ?? "workflow"}-`;
      const { metadata } = await createWorkflowRun({ metadata: metadataOf(prefix, options), spec }, place);
      return createHandle(executedWorkflowRun, metadata.name, place, options.signal);
    },
    workflowRun: (name) => createHandle(executedWorkflowRun, name, place),
    of: (resource) => client.of(resource),
    close,
    [Symbol.asyncDispose]: close,
  };
}
