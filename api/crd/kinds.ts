import type { TSchema } from "@sinclair/typebox";
import { type KindRecord, kindRecords } from "../kind-records.ts";
import { BatchSpec, BatchStatus } from "../kinds/batch.ts";
import { FunctionSpec, FunctionStatus } from "../kinds/function.ts";
import { PersistentWorkspaceSpec, PersistentWorkspaceStatus } from "../kinds/persistent-workspace.ts";
import { RunSpec, RunStatus } from "../kinds/run.ts";
import { RuntimeSpec, RuntimeStatus } from "../kinds/runtime.ts";
import { SessionSnapshotSpec } from "../kinds/session-snapshot.ts";
import { ActionSpec, ActionStatus, WorkflowSpec, WorkflowStatus } from "../kinds/workflow.ts";
import { WorkflowActionSpec, WorkflowActionStatus } from "../kinds/workflow-action.ts";
import { WorkflowRunSpec, WorkflowRunStatus } from "../kinds/workflow-run.ts";
import { maxLabelLength, maxRuntimeName } from "../names.ts";
import { patterns } from "../schema/patterns.ts";

/** Limits on metadata.name that are stricter than the Kubernetes limits, with the reason. */
export interface NameBounds {
  readonly maxLength: number;
  readonly pattern?: string;
  readonly why: string;
}

/** The record of a kind, with the schemas for its CRD and its reference page. */
export interface KindEntry extends KindRecord {
  readonly spec: TSchema;
  /** Absent if the kind has no status. */
  readonly status?: TSchema;
  readonly name?: NameBounds;
  readonly scale?: true;
}

const entries = {
  Run: { ...kindRecords.runs, spec: RunSpec, status: RunStatus },
  Runtime: {
    ...kindRecords.runtimes,
    spec: RuntimeSpec,
    status: RuntimeStatus,
    name: {
      maxLength: maxRuntimeName,
      pattern: patterns.label,
      why: "this name becomes part of Pod names, which are limited to 63 characters and cannot contain dots",
    },
    scale: true,
  },
  Function: {
    ...kindRecords.functions,
    spec: FunctionSpec,
    status: FunctionStatus,
    name: {
      maxLength: maxLabelLength,
      pattern: patterns.label,
      why: "the name is used as a label value on the replicas",
    },
    scale: true,
  },
  Batch: {
    ...kindRecords.batches,
    spec: BatchSpec,
    status: BatchStatus,
    name: { maxLength: maxLabelLength, pattern: patterns.label, why: "the name is used as a label value on its Runs" },
  },
  PersistentWorkspace: {
    ...kindRecords.persistentworkspaces,
    spec: PersistentWorkspaceSpec,
    status: PersistentWorkspaceStatus,
  },
  SessionSnapshot: { ...kindRecords.sessionsnapshots, spec: SessionSnapshotSpec },
  Workflow: { ...kindRecords.workflows, spec: WorkflowSpec, status: WorkflowStatus },
  Action: { ...kindRecords.actions, spec: ActionSpec, status: ActionStatus },
  WorkflowRun: {
    ...kindRecords.workflowruns,
    spec: WorkflowRunSpec,
    status: WorkflowRunStatus,
    name: { maxLength: maxLabelLength, why: "the name is used as a label value on child objects" },
  },
  WorkflowAction: { ...kindRecords.workflowactions, spec: WorkflowActionSpec, status: WorkflowActionStatus },
} satisfies Record<string, KindEntry>;

export type Kind = keyof typeof entries;

/** Every kind of the group, in the order of the reference. */
export const kinds: Readonly<Record<Kind, KindEntry>> = entries;

/** Whether a name is a kruntimes kind. */
export function isKind(kind: string): kind is Kind {
  return Object.hasOwn(kinds, kind);
}
