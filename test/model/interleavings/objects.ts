import type { PersistentWorkspace } from "#api/kinds/persistent-workspace.ts";
import type { Run } from "#api/kinds/run.ts";
import type { WorkflowAction } from "#api/kinds/workflow-action.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { labels } from "#api/labels.ts";
import type { KubeObject, ObjectMeta } from "#api/meta.ts";
import { workflowRuns } from "#api/resources.ts";
import type { ResourceType } from "#kube/resource.ts";
import { timestamp } from "#util/time.ts";

/** The clock stands still, so the order of two independent moves leaves no trace in timestamps. */
export const now = Date.parse("2026-01-01T00:00:00Z");

export type Stored = WorkflowRun | WorkflowAction | Run | PersistentWorkspace;

/** The contents of the API server. Names are unique across kinds. */
export type Objects = readonly Stored[];

export interface Write {
  readonly verb: "create" | "update" | "delete";
  readonly object: Stored;
}

/** Returns the metadata that the API server gives to a new object. */
export const metadataOf = (name: string): ObjectMeta => ({
  name,
  namespace: "default",
  uid: `${name}-uid`,
  creationTimestamp: timestamp(now),
});

export const all = <T extends KubeObject>(objects: readonly KubeObject[], { kind }: ResourceType<T>): T[] =>
  objects.filter((object): object is T => object.kind === kind);

export const named = <T extends KubeObject>(objects: readonly T[], name: string | undefined): T | undefined =>
  objects.find(({ metadata }) => metadata.name === name);

export function workflowOf(objects: Objects): WorkflowRun {
  const [run] = all(objects, workflowRuns);
  if (run === undefined) throw new Error("the WorkflowRun was deleted");
  return run;
}

export function applyWrite(objects: Objects, { verb, object }: Write): Objects {
  const others = objects.filter(({ metadata }) => metadata.name !== object.metadata.name);
  return verb === "delete" ? others : [...others, object];
}

export const isUnanswered = ({ status }: WorkflowAction): boolean => (status?.phase ?? "Pending") === "Pending";

export const hasStarted = ({ status }: Run): boolean => (status?.attempt ?? 0) > 0;

/** Identifies the step and the job attempt that a Run belongs to. */
export const attemptOf = ({ metadata: { labels: own = {} } }: Run): string =>
  `${own[labels.job]}/${own[labels.step]} attempt ${own[labels.attempt]}`;

/** Describes a write for a counterexample. */
export function describeWrite({ verb, object: { kind, metadata, status } }: Write): string {
  const jobs = Object.entries((status && "jobs" in status && status.jobs) || {});
  const phases = [status?.phase, ...jobs.map(([id, { phase }]) => `${id} ${phase}`)];
  return `${verb} ${kind} ${metadata.name}${status === undefined ? "" : ` (${phases.join(", ")})`}`;
}
