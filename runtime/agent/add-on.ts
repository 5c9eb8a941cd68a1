import type { IncomingMessage, ServerResponse } from "node:http";
import type { JobFiles } from "#api/batches/results-api.ts";
import type { Run } from "#api/kinds/run.ts";
import type { MessageSocket } from "#kube/transport.ts";
import type { Logger } from "#system/ports.ts";
import type { Attempt, AttemptEffectDeps } from "./attempts/attempt.ts";
import type { RunMode } from "./attempts/run-mode.ts";
import type { AgentFlags } from "./flags.ts";
import type { Service } from "./services/service.ts";
import type { StoreRoute } from "./services/store-route.ts";
import type { WorkerPort } from "./workers/worker-port.ts";

/** What an add-on contributes to the agent. */
export interface AgentAddOn {
  /** Returns undefined if the Run does not have this add-on's mode. */
  createMode(context: AttemptEffectDeps, attempt: Attempt, workers: Promise<WorkerPort>): RunMode | undefined;
  /** Returns the path under which a Run sees the workspace volume, if that is not `volume`. */
  volumeRoot?(flags: AgentFlags, volume: string, run: Run, logger: Logger): string | undefined;
  /** Serves a request of the gateway or the run-extension-api. Returns false for any other route. */
  serveRequest?(
    request: IncomingMessage,
    response: ServerResponse,
    find: (uid: string) => Service | undefined,
  ): boolean;
  /** Returns the routes to stored data, by their paths. Only the run-extension-api can call them. */
  storeRoutes?(requireFiles: ((files: JobFiles) => Promise<void>) | undefined): Readonly<Record<string, StoreRoute>>;
  /** Creates the server for connections to the ports of Runs. */
  createTunnels?(reservedPorts: readonly number[] | undefined): {
    serve(socket: MessageSocket, runUid: string): Promise<void>;
  };
}
