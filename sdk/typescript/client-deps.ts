import type { Task } from "#api/gateway/api.ts";
import type { RunSpec } from "#api/kinds/run.ts";
import type { ArtifactEntry } from "#sdk/artifacts/artifact-refs.ts";
import type { SubmitOptions } from "#sdk/cluster/create-once.ts";
import type { ClientContext } from "#sdk/context.ts";
import type { SendUpload } from "#sdk/source/upload.ts";

/** The requests for which the gateway has dedicated routes. All other requests are the same as for the API server. */
export interface Route {
  /** Returns the context for reading logs. @throws NoClusterError through the gateway, which does not serve logs */
  logContext(): ClientContext;
  /** @throws NoClusterError through the gateway, which cannot change definitions */
  requireApiServer(operation: string): void;
  submitTask(
    spec: RunSpec,
    options: SubmitOptions & { readonly key: string; readonly signal?: AbortSignal | undefined },
  ): Promise<Task>;
  waitForTask(name: string, signal?: AbortSignal): Promise<Task>;
  /** Cancels a task after another error, which is the one to report. It never throws. */
  abandonTask(name: string): Promise<void>;
  upload(runtime: string): SendUpload;
  /** Downloads an artifact, replacing any existing file. */
  download(entry: ArtifactEntry, path: string): Promise<void>;
}

/** What the methods that both clients share are built on. */
export interface ClientDeps {
  /** Repeats a request after a 429, a 5xx or a broken connection, so every request must be safe to repeat. */
  readonly context: ClientContext;
  /** Sends each request only once. */
  readonly once: ClientContext;
  readonly route: Route;
}
