import type { FunctionRoute } from "#sdk/functions/client.ts";
import { type BatchClient, batchClient } from "./batches/client.ts";
import type { ClientDeps } from "./client-deps.ts";
import { type FunctionClient, functionClient } from "./functions/client.ts";
import { type SessionClient, sessionClient } from "./sessions/client.ts";
import type { ClientSession, SessionRoute } from "./sessions/session.ts";
import { type SnapshotClient, snapshotClient } from "./sessions/snapshots.ts";
import { type TaskClient, taskClient } from "./tasks/client.ts";
import { type WorkflowClient, workflowClient } from "./workflows/client.ts";

/**
 * The methods that both {@link connect} and {@link connectGateway} provide. Use this type in code that should work with
 * either client. The Python SDK has the same methods in snake_case.
 */
export interface KruntimesClient
  extends TaskClient,
    WorkflowClient,
    FunctionClient,
    BatchClient,
    SessionClient,
    SnapshotClient,
    AsyncDisposable {
  /** The namespace in which the client creates and reads objects. */
  readonly namespace: string;
  /** Closes all connections. If you do not call this method, your program may take a few seconds longer to exit. */
  close(): Promise<void>;
}

export function kruntimesClient<S extends ClientSession>(
  deps: ClientDeps & { readonly route: FunctionRoute },
  sessions: SessionRoute<S>,
  close: () => Promise<void>,
): SessionClient<S> & KruntimesClient {
  return {
    namespace: deps.context.namespace,
    ...taskClient(deps),
    ...workflowClient(deps),
    ...functionClient(deps.route, deps.context.namespace),
    ...batchClient(deps),
    ...sessionClient(sessions),
    ...snapshotClient(deps.context),
    close,
    [Symbol.asyncDispose]: close,
  };
}
