import type { Batch } from "#api/kinds/batch.ts";
import type { PersistentWorkspace } from "#api/kinds/persistent-workspace.ts";
import type { Run } from "#api/kinds/run.ts";
import type { Runtime } from "#api/kinds/runtime.ts";
import type { WorkflowAction } from "#api/kinds/workflow-action.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import type { Quantities } from "#api/kubernetes/quantity.ts";
import type { KubeObject } from "#api/meta.ts";
import type { ReconcileTime } from "#kube/reconcile-time.ts";
import type { EarlierWork } from "#workflows/actions/attempt.ts";
import type { InputValue } from "#workflows/inputs/inputs.ts";
import type { Compiled, RunValues, WorkflowPlan } from "#workflows/plan.ts";
import type { CompiledRun, Definition } from "#workflows/reuse/compiled-run.ts";
import { runValues } from "#workflows/values/values.ts";
import type { GroupEvents } from "../concurrency/groups.ts";

/** The run that `spec.reuse` names. Without `run`, the run exists neither in the cluster nor in the archive. */
export interface EarlierRun {
  readonly run?: WorkflowRun;
  /** Absent if the run's definition is lost or no longer valid. */
  readonly compiled?: CompiledRun | undefined;
  /** Set if the run is only in the archive. */
  readonly isOnlyArchived?: boolean;
  /** Another run that has continued it first. */
  readonly continuation?: WorkflowRun | undefined;
}

/**
 * The result of looking up a child by name: it belongs to this run, it has a different owner, or a live read confirmed
 * that it does not exist.
 */
export type Found<T> =
  | { readonly kind: "owned"; readonly object: T }
  | { readonly kind: "foreign" }
  | { readonly kind: "absent" };

/** The jobs that a run executes, or the reason why they are not known. */
export type Graph =
  /** Inline jobs, or a snapshot of the Workflow. */
  | {
      readonly kind: "plan";
      readonly compiled: Compiled<WorkflowPlan>;
      /** The `inputs` context, with types and defaults applied. */
      readonly inputs: Readonly<Record<string, InputValue>>;
      readonly snapshotRef?: string;
      /** What `compiled` was made from. Only a run with `spec.reuse` needs it. */
      readonly definition?: Definition;
    }
  /** The Workflow exists and compiles, but has no snapshot yet. */
  | { readonly kind: "unfrozen"; readonly name: string }
  | { readonly kind: "missing"; readonly workflow: string }
  | { readonly kind: "collision"; readonly name: string }
  /** It cannot be read at the moment. */
  | { readonly kind: "unavailable"; readonly error: unknown }
  /** The run has ended, so its graph is no longer needed. */
  | { readonly kind: "ended" };

/** The WorkflowActions that one run has to process. */
export interface Inbox {
  /** The actions to apply, in order. They were pending when read from the API server, and are not recorded. */
  readonly pending: readonly WorkflowAction[];
  /** The UIDs of recorded actions that no longer need a record. */
  readonly reported: readonly string[];
  /** Why the next action could not be bound to the run. It waits with all later actions, but the run continues. */
  readonly error?: unknown;
}

/** Everything that the controller has read for one reconcile of a WorkflowRun. */
export interface ObservedState {
  readonly run: WorkflowRun;
  readonly graph: Graph;
  /**
   * Child Runs by name. Includes the Runs of unfinished steps and all unfinished Runs. For a Retry, it includes every
   * Run.
   */
  readonly runs: ReadonlyMap<string, Found<Run>>;
  /** Job workspaces by name, as for Runs. */
  readonly workspaces: ReadonlyMap<string, Found<PersistentWorkspace>>;
  /** The WorkflowActions to apply, and the recorded actions to forget. */
  readonly inbox: Inbox;
  /** The run that this run is a job of. */
  readonly parent?: WorkflowRun;
  /** The top-level run, if this run has a parent. */
  readonly root?: WorkflowRun;
  /** The name of the suspended ancestor. Nothing starts in this run until that ancestor is resumed. */
  readonly heldBy?: string;
  /** The events that are due for its concurrency group memberships. */
  readonly groupEvents?: GroupEvents;
  /** Returns the names of the descendant runs that are waiting for a separate Resume. */
  waitingBelow(): readonly string[];
  /** The WorkflowRuns of jobs that use Workflows, by name, as for Runs. */
  readonly children: ReadonlyMap<string, Found<WorkflowRun>>;
  /** The Batches of jobs with `batch`, by name, as for Runs. */
  readonly batches?: ReadonlyMap<string, Found<Batch>>;
  /** The other runs that belong to the current attempt of the same top-level run. */
  relatives?(): readonly WorkflowRun[];
  /** Looks up a Run of any owner, such as a step of a relative. */
  findRun?(name: string): Run | undefined;
  /** The run that `spec.reuse` names, until the plan is confirmed. */
  readonly earlier?: EarlierRun;
  /** Present if the run may begin another attempt in this reconcile. */
  readonly earlierWork?: EarlierWork;
  runtimeOf(name: string): Runtime | undefined;
  /** Looks in the cache, which also has the finished Runs that `runs` omits. */
  cachedRun?(name: string): Run | undefined;
  /** Returns all Runtimes of the namespace. */
  runtimes?(): Runtime[];
  /** Returns the requests of a step that has used this workspace. */
  earlierRequests?(workspace: string): Quantities | undefined;
  /** Returns the Runs that users have created in this workspace, including the finished Runs. */
  userRunsIn?(workspace: string): readonly Run[];
  /** Whether the Pod accepts no new work, because it is going to be removed. */
  isPodDraining?(name: string): boolean;
  /** Whether the cluster can run container images, which a local cluster cannot. */
  readonly hasContainers?: boolean | undefined;
  /** The API server's responses for rejected children, by name. */
  readonly rejections: ReadonlyMap<string, string>;
  /** When this process first saw a child Run, by UID, milliseconds since the epoch. */
  readonly firstSeenTimes: ReadonlyMap<string, number>;
  /** When the agents have had time to report after the last outage, in milliseconds since the epoch. */
  readonly reportsDueAt?: number | undefined;
}

/** The inputs for decisions about a run. `JobContext` extends this type, and `StepContext` extends `JobContext`. */
export type RunContext = ObservedState & ReconcileTime;

export const planIn = (graph: Graph): WorkflowPlan | undefined =>
  graph.kind === "plan" && graph.compiled.ok ? graph.compiled.plan : undefined;

/** Returns the expression values that are the same for all jobs of a run. */
export function valuesOf({ run, graph }: Pick<ObservedState, "run" | "graph">): RunValues {
  return graph.kind === "plan" && graph.compiled.ok
    ? runValues(run, graph.inputs, graph.compiled.plan)
    : runValues(run, {});
}

export const ifOwned = <T>(found: Found<T> | undefined): T | undefined =>
  found?.kind === "owned" ? found.object : undefined;

export const allOwned = <T>(children: ReadonlyMap<string, Found<T>> | undefined): T[] =>
  [...(children?.values() ?? [])].flatMap((found) => ifOwned(found) ?? []);

/** Whether a Run that appears to be running may have ended during an outage. */
export const awaitsReports = ({ reportsDueAt, hasPassed }: RunContext): boolean =>
  reportsDueAt !== undefined && !hasPassed(reportsDueAt);

/** Returns when this process first observed the child, in milliseconds since the epoch. */
export const firstSeen = ({ firstSeenTimes, now }: RunContext, { metadata }: KubeObject): number =>
  firstSeenTimes.get(metadata.uid) ?? now;
