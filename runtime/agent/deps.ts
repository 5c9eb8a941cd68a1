import type { Run, RunEndpoint } from "#api/kinds/run.ts";
import type { Amounts } from "#api/kubernetes/quantity.ts";
import type { Files } from "#files/port.ts";
import type { Trees } from "#files/trees.ts";
import type { KubeDeps } from "#kube/resource.ts";
import type { ExecutionId, ExecutorClient } from "#runtime/executor-client.ts";
import type { LogLimits } from "#runtime/logs/limits.ts";
import type { LogSink } from "#runtime/logs/sink.ts";
import type { References } from "#runtime/references/port.ts";
import type { GitFetcher } from "#runtime/source/port.ts";
import type { ArtifactLimits } from "#stores/artifact-limits.ts";
import type { ArtifactStore, CacheStore } from "#stores/port.ts";
import type { Semaphore } from "#util/semaphore.ts";
import type { CacheKeeper } from "./caches/cache-keeper.ts";
import type { Installations } from "./dependencies/cache.ts";
import type { Environments, FindChanges } from "./dependencies/environments.ts";
import type { PackageMemory } from "./dependencies/memory.ts";
import type { InstallationKeys } from "./dependencies/store/keys.ts";
import type { StoredInstallations } from "./dependencies/store/stored-installations.ts";
import type { InstallationStore } from "./dependencies/store/types.ts";
import type { TokenIssuer } from "./identity/token-issuer.ts";
import type { LogKeeper } from "./logs/log-keeper.ts";
import type { SourceReads } from "./reads/source-reads.ts";
import type { DiskSpace } from "./storage/disk-space.ts";
import type { Reclaim } from "./storage/reclaimer.ts";
import type { MachinePython } from "./tasks/machine-python.ts";

/** The Pod that this agent runs in. */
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

/** Tracks the attempts whose artifacts are being stored, across agent restarts. */
export interface Collections {
  /** @returns false if storing these artifacts crashed an earlier agent, in which case they must not be stored */
  begin(id: ExecutionId): Promise<boolean>;
  end(id: ExecutionId): Promise<void>;
}

/**
 * Tracks the only user of an isolated Pod, which is one assignment of a Run or one workspace, across agent restarts.
 */
export interface IsolatedPod {
  /** Undefined while the Pod is unused. */
  readonly user: string | undefined;
  /** @returns false if the Pod has already had another user */
  take(user: string): boolean;
}

/** Marks the user of an isolated Pod as a workspace, all of whose Runs the Pod accepts. */
export const workspaceUserPrefix = "workspace/";

/** The agent's dependencies and identity. */
export interface AgentDeps extends KubeDeps {
  readonly executor: ExecutorClient;
  readonly files: Files;
  readonly trees: Trees;
  /** Returns the bytes that a directory occupies. Absent if the files are not on a disk. */
  readonly diskUsage?: (path: string) => Promise<number>;
  /** Like `diskUsage`, but also counts the entries. */
  readonly directorySize?: (path: string) => Promise<{ readonly bytes: number; readonly entries: number }>;
  /** Absent if the volume has no change times. Every job then keeps its environment. */
  readonly findChanges?: FindChanges;
  /** Without it, no Run reports which files it has opened. */
  readonly sourceReads?: SourceReads;
  /** Returns another view of the volume, for a Run that reaches it by a different path. */
  readonly volumeOf?: (run: Run) => Pick<AgentDeps, "files" | "trees" | "git"> | undefined;
  /** Absent when the Runtime has no artifactStore. */
  readonly store: ArtifactStore | undefined;
  /** Absent when the Runtime keeps no logs. */
  readonly keeper?: LogKeeper | undefined;
  /** Absent when the Runtime has no artifactStore. */
  readonly caches?: CacheKeeper | undefined;
  /** The archives of saved workspaces. Absent when the Runtime has no artifactStore. */
  readonly savedWorkspaces?: CacheStore | undefined;
  /** Absent when the Runtime has no artifactStore. */
  readonly installationStore?: InstallationStore | undefined;
  /** Absent in a Pod that Runs share. */
  readonly isolatedPod?: IsolatedPod;
  /** Set in a shared Pod on Kubernetes. The /tmp of a local cluster belongs to the user's machine. */
  readonly protectsTmp?: boolean;
  /** Absent except in a local cluster. */
  readonly machinePython?: Pick<MachinePython, "installedSince">;
  readonly git: GitFetcher;
  readonly references: References;
  /** Absent when the Runtime has no identity for programs. */
  readonly issuer?: TokenIssuer | undefined;
  readonly sink: LogSink;
  readonly self: AgentIdentity;
  /** The endpoint of sessions and functions. Absent if the agent has no port for them. */
  readonly serviceEndpoint?: Promise<RunEndpoint>;
  readonly logLimits: LogLimits;
  readonly artifactLimits: ArtifactLimits;
  /** The `artifactRetention` of the Runtime's store. */
  readonly artifactRetentionMs?: number | undefined;
  /** Milliseconds between two sweeps of the store; see `sweeper.ts`. */
  readonly sweepIntervalMs: number;
  /** Replaces {@link killGraceMs} for tasks. */
  readonly gracePeriodMs?: number | undefined;
  readonly hasArchive?: boolean | undefined;
  /** Absent if the agent has no private directory that survives a restart. */
  readonly collections?: Collections;
}

/**
 * Limits slow work across the Pod, so that many concurrent Runs do not overload it. These limits never delay a claim.
 */
export interface Pools {
  readonly clone: Semaphore;
  readonly transfer: Semaphore;
  readonly disk: DiskSpace;
  readonly installations: Installations;
  readonly environments: Environments;
  readonly installationKeys: InstallationKeys;
  /** Absent when the Runtime keeps no installations in its store. */
  readonly storedInstallations?: StoredInstallations | undefined;
  readonly packages: PackageMemory;
  /** Sweeps the store after a transfer has found it full. Absent when the Runtime has no artifactStore. */
  readonly reclaim?: Reclaim | undefined;
}

/** The dependencies of one attempt. */
export interface AttemptDeps {
  readonly deps: AgentDeps;
  readonly pools: Pools;
}

/** How often the agent checks an executor that is or may be unhealthy. */
export const healthIntervalMs = 1000;
export const firstHealthIntervalMs = 20;

/** How long a program has between SIGTERM and SIGKILL. */
export const killGraceMs = 2000;

/** How long an artifact store may be down before a Run without a timeout gives up. */
export const storeTimeoutMs = 600_000;
