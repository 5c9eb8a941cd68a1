import { callerOf } from "#api/artifacts/expiry.ts";
import { runAttemptOf } from "#api/artifacts/stamp.ts";
import type { Runtime } from "#api/kinds/runtime.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { annotations, labels } from "#api/labels.ts";
import type { NewMeta } from "#api/meta.ts";
import { labelValue } from "#api/names.ts";
import { workflowRuns } from "#api/resources.ts";
import { isTrial } from "#api/workflows/trials.ts";
import { controllerReference } from "#kube/builtin.ts";
import { parseDuration } from "#util/duration.ts";

/** The owners of a WorkflowRun's child. */
export interface Ownership {
  readonly owner: WorkflowRun;
  readonly job: string;
  /** The job's attempt, starting at 1. */
  readonly jobAttempt: number;
  /** Absent for a WorkflowRun, whose jobs specify their own Runtimes. */
  readonly runtime?: string;
  /** Absent for children that belong to the whole job. */
  readonly step?: string;
}

/**
 * Returns the metadata of a child object. The WorkflowRun is its controller, so the child is deleted with it. The
 * labels are used to find the child, and admission uses them to distinguish real children from lookalikes.
 */
export function childMeta(name: string, component: string, child: Ownership): NewMeta {
  const { owner, job, jobAttempt, runtime, step } = child;
  const { name: ownerName, namespace } = owner.metadata;
  const reference = controllerReference(workflowRuns, owner);
  const workflow = owner.spec.workflowRef?.name;
  return {
    name,
    ...(namespace === undefined ? {} : { namespace }),
    labels: {
      ...(runtime === undefined ? {} : { [labels.runtime]: runtime }),
      ...(workflow === undefined ? {} : { [labels.workflow]: labelValue(workflow) }),
      ...(isTrial(owner) && { [labels.trial]: "true" }),
      [labels.workflowRun]: labelValue(ownerName),
      [labels.workflowRunUID]: reference.uid,
      [labels.job]: job,
      ...(step === undefined ? {} : { [labels.step]: step }),
      [labels.attempt]: String(jobAttempt),
      [labels.name]: "kruntimes",
      [labels.component]: component,
      [labels.instance]: labelValue(ownerName),
      [labels.partOf]: "kruntimes",
      [labels.managedBy]: "kruntimes",
    },
    ownerReferences: [reference],
  };
}

/**
 * Returns the annotations that charge a child to the share of the user who created the WorkflowRun. All Runs of a
 * WorkflowRun form one group, including the Runs of the Workflows that it calls.
 */
export function shareAnnotations({ metadata }: WorkflowRun): Record<string, string> {
  const submitter = metadata.annotations?.[annotations.submitter];
  return {
    ...(submitter !== undefined && { [annotations.submitter]: submitter }),
    [annotations.shareGroup]: metadata.annotations?.[annotations.shareGroup] || metadata.uid,
  };
}

/** Returns the annotation from which a child's artifacts get their `runAttempt`. */
export function attemptAnnotation(owner: WorkflowRun): Record<string, string> {
  const { status } = owner;
  const runAttempt = callerOf(owner) ? (status?.rootAttempt ?? runAttemptOf(owner)) : (status?.attempt ?? 1);
  return runAttempt === undefined ? {} : { [annotations.runAttempt]: String(runAttempt) };
}

/** Returns the annotation that gives all files of a batch job one retention, although different Pods store them. */
export function retentionAnnotation(runtime: Runtime | undefined): Record<string, string> {
  const retentionMs = parseDuration(runtime?.spec.artifactStore?.artifactRetention);
  return retentionMs ? { [annotations.retentionSeconds]: String(Math.ceil(retentionMs / 1000)) } : {};
}

/**
 * Reports whether an object with a child's name is controlled by this WorkflowRun. Any other object is a name collision
 * and is never adopted.
 */
export function isChildOf(object: { readonly metadata: NewMeta }, owner: WorkflowRun): boolean {
  const controller = object.metadata.ownerReferences?.find((reference) => reference.controller === true);
  return controller !== undefined && controller.uid === owner.metadata.uid && controller.kind === workflowRuns.kind;
}
