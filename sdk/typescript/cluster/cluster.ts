import { archivedResource } from "#api/archive/api.ts";
import type { Run, RunSpec } from "#api/kinds/run.ts";
import type { WorkflowRun, WorkflowRunSpec } from "#api/kinds/workflow-run.ts";
import type { KubeObject } from "#api/meta.ts";
import { withArchive } from "#clients/archive-client.ts";
import type { ResourceClient, ResourceType } from "#kube/resource.ts";
import { TransportError } from "#kube/transport.ts";
import { type KruntimesClient, kruntimesClient } from "#sdk/client.ts";
import type { ClientContext } from "#sdk/context.ts";
import { preferGateway } from "#sdk/functions/call-routes.ts";
import { rejectUnknownOptions } from "#sdk/options.ts";
import { runExecutionKind } from "#sdk/runs/handle.ts";
import { createRun } from "#sdk/runs/runs.ts";
import { apiServerSessions } from "#sdk/sessions/api-server-route.ts";
import type { JoinSessionOptions } from "#sdk/sessions/client.ts";
import type { OpenSessionOptions } from "#sdk/sessions/open.ts";
import { connectSession, type Session } from "#sdk/sessions/session.ts";
import { createWorkflowRun, workflowRunExecutionKind } from "#sdk/workflows/handle.ts";
import { systemClock } from "#system/clock.ts";
import { systemRandom } from "#system/random.ts";
import { type ClusterChoice, currentSearchContext, openConnection } from "./connection.ts";
import { type CreateOptions, createOptionNames, metadataOf } from "./create-options.ts";
import { createHandle, type Handle } from "./handle.ts";
import { checkingOptions } from "./resource-client.ts";
import { type RetrySettings, retrying, retryTimeoutOf } from "./retrying.ts";
import { apiServerRoute } from "./route.ts";

/** Options for {@link connect}. */
export interface ConnectOptions extends ClusterChoice, RetrySettings {
  /** The namespace in which the client creates and reads objects. Default: the namespace of the kubeconfig context. */
  readonly namespace?: string | undefined;
}

/** A client for a cluster that runs kruntimes. Requests use the permissions of the kubeconfig user. */
export interface Cluster extends KruntimesClient {
  /** The URL of the API server. */
  readonly server: string;
  /**
   * Creates a Run, and returns a handle without waiting for the Run to finish.
   *
   * @throws StatusError with code 404 if the Runtime does not exist, or with code 422 if fields are invalid
   */
  createRun(spec: RunSpec, options?: CreateOptions): Promise<Handle<Run>>;
  /** Returns a handle for an existing Run. This method does not send a request. */
  run(name: string): Handle<Run>;
  /** The same as {@link SessionClient.openSession}, but the session also has a handle for its Run. */
  openSession(options: OpenSessionOptions): Promise<Session>;
  /** The same as {@link SessionClient.joinSession}, but the session also has a handle for its Run. */
  joinSession(name: string, options?: JoinSessionOptions): Promise<Session>;
  /** The same as {@link SessionClient.resumeSession}, but the session also has a handle for its Run. */
  resumeSession(name: string, options?: JoinSessionOptions): Promise<Session>;
  /**
   * Connects to an existing session. Unlike with `joinSession`, the end of an `await using` block closes the session.
   *
   * @throws StatusError if the API server rejects the request
   * @throws SessionEndedError if the session has ended
   */
  session(name: string): Promise<Session>;
  /**
   * Creates a WorkflowRun, either from a Workflow (`workflowRef`) or with inline jobs.
   *
   * @throws StatusError if the API server rejects the request
   */
  createWorkflowRun(spec: WorkflowRunSpec, options?: CreateOptions): Promise<Handle<WorkflowRun>>;
  /** Returns a handle for an existing WorkflowRun. This method does not send a request. */
  workflowRun(name: string): Handle<WorkflowRun>;
  /** Returns a low-level client for any resource type, for example `cluster.of(runtimes).list({ namespace })`. */
  of<T extends KubeObject>(resource: ResourceType<T>): ResourceClient<T>;
}

/**
 * Returns a client for a cluster. Like kubectl, it uses `$KUBECONFIG`, `~/.kube/config`, or the Pod's service account.
 *
 * @throws NoClusterError if no cluster is configured
 */
export async function connect(options: ConnectOptions = {}): Promise<Cluster> {
  rejectUnknownOptions(options, ["kubeconfig", "context", "namespace", "retryTimeoutSeconds"]);
  const { namespace, ...choice } = options;
  const retryTimeoutMs = retryTimeoutOf(choice);
  const connection = openConnection(choice, currentSearchContext());
  const { client, server } = connection;
  const context: ClientContext = {
    client,
    namespace: namespace ?? connection.namespace,
    clock: systemClock,
    random: systemRandom,
  };
  const calls = preferGateway({ transport: client.transport, gateway: () => connection.gateway(), clock: systemClock });
  const closing = new AbortController();
  const retried = retrying(context, retryTimeoutMs, closing.signal);
  function close(): Promise<void> {
    closing.abort(new TransportError(`the client of the cluster at ${server} was closed`));
    return connection.close();
  }

  const route = apiServerRoute(retried, context, calls);
  const archived = { ...context, client: withArchive(client) };
  const sessions = apiServerSessions(context, retried);
  return {
    ...kruntimesClient({ context: retried, once: context, route }, sessions, close),
    server,
    async createRun(spec, options = {}) {
      rejectUnknownOptions(options, createOptionNames);
      options.signal?.throwIfAborted();
      const { metadata } = await createRun({ metadata: metadataOf("run-", options), spec }, context);
      return createHandle(runExecutionKind, metadata.name, context, options.signal);
    },
    run: (name) => createHandle(runExecutionKind, name, context),
    session: (name) => connectSession(name, sessions),
    async createWorkflowRun(spec, options = {}) {
      rejectUnknownOptions(options, createOptionNames);
      options.signal?.throwIfAborted();
      const prefix = `${spec.workflowRef?.name ?? "workflow"}-`;
      const { metadata } = await createWorkflowRun({ metadata: metadataOf(prefix, options), spec }, context);
      // If this run is deleted without being archived, its name would find the result of an earlier run in the archive.
      const pinned = withArchive(client, (resource, ref, signal) =>
        client
          .of(archivedResource(resource))
          .get(ref.name === metadata.name ? { ...ref, name: metadata.uid } : ref, signal),
      );
      return createHandle(workflowRunExecutionKind, metadata.name, { ...context, client: pinned }, options.signal);
    },
    workflowRun: (name) => createHandle(workflowRunExecutionKind, name, archived),
    of: (resource) => checkingOptions(client.of(resource)),
  };
}
