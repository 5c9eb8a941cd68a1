import type { RunEndpoint } from "#api/kinds/run.ts";
import type { Amounts } from "#api/quantity.ts";
import type { Files } from "#files/port.ts";
import type { Clock, Logger, Random } from "#kube/ports.ts";
import type { Client } from "#kube/resource.ts";
import type { ArtifactLimits } from "#runtime/artifacts/limits.ts";
import type { ExecutionId, ExecutorClient } from "#runtime/executor-client.ts";
import type { LogLimits } from "#runtime/logs/limits.ts";
import type { LogSink } from "#runtime/logs/sink.ts";
import type { References } from "#runtime/references/port.ts";
import type { GitFetcher } from "#runtime/source/port.ts";
import type { ArtifactStore } from "#stores/port.ts";
import type { WorkerPort } from "./functions/worker-port.ts";
import type { LogKeeper } from "./logs/log-keeper.ts";
import type { Semaphore } from "./semaphore.ts";

/** The Pod that this agent is the agent of. */
export interface AgentIdentity {
  readonly pod: string;
  readonly podUid: string;
  readonly namespace: string;
  /** Name of the Runtime. */
  readonly runtime: string;
  readonly runtimeUid: string;
  /** Logical capacity of the Pod. */
  readonly capacity: Amounts;
}

/** Whose artifacts are being stored, known beyond the end of the agent. */
export interface Collections {
  /** @returns false when storing them has brought an earlier agent down: they are not to be stored */
  begin(id: ExecutionId): Promise<boolean>;
  end(id: ExecutionId): Promise<void>;
}

/** The one assignment of an isolated Pod, known beyond the end of the agent. */
export interface OneRun {
  readonly isTaken: boolean;
  /** @returns false when the Pod has had another one */
  take(assignment: string): boolean;
}

/** Everything that the agent needs of the world, and what it is. */
export interface AgentDeps {
  readonly client: Client;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  readonly executor: ExecutorClient;
  readonly files: Files;
  /** Absent when the Runtime has no artifactStore. */
  readonly store: ArtifactStore | undefined;
  /** Absent when the Runtime keeps no logs. */
  readonly keeper?: LogKeeper | undefined;
  /** Absent in a Pod that Runs share. */
  readonly oneRun?: OneRun;
  readonly git: GitFetcher;
  readonly references: References;
  readonly sink: LogSink;
  readonly self: AgentIdentity;
  /** Where sessions and functions are reached; absent for an agent that has no port for them. */
  readonly serviceEndpoint?: Promise<RunEndpoint>;
  /** Where the workers of functions connect; absent with `serviceEndpoint`. */
  readonly workers?: Promise<WorkerPort>;
  readonly logLimits: LogLimits;
  readonly artifactLimits: ArtifactLimits;
  /** Milliseconds between two sweeps of the store; see `sweeper.ts`. */
  readonly sweepIntervalMs: number;
  /** Absent where the agent has no private place that outlives it. */
  readonly collections?: Collections;
}

/** Limits slow work across the Pod, so that many concurrent Runs do not overload it. These limits never delay a claim. */
export interface Pools {
  readonly clone: Semaphore;
  readonly transfer: Semaphore;
}

/** What the work for one attempt is done with. */
export interface AttemptDeps {
  readonly deps: AgentDeps;
  readonly pools: Pools;
}

/** How long a program has between SIGTERM and SIGKILL. */
export const killGraceMs = 2000;

/** How long an artifact store may be down before a Run without a timeout gives up. */
export const storeTimeoutMs = 600_000;
