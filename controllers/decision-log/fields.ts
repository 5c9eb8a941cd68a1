/**
 * Selects what the log records about an object. The log has only names, reasons and numbers. It never has a status
 * message, because messages quote a program's output, the values of expressions, and users' comments.
 */
import type { WorkflowAction } from "#api/kinds/workflow-action.ts";
import { annotations, labels } from "#api/labels.ts";
import { type KubeObject, keyOf } from "#api/meta.ts";
import { workflowActions } from "#api/resources.ts";

export type LogFields = Readonly<Record<string, string | number | undefined>>;

export interface LogEntry {
  readonly level: "debug" | "info";
  readonly message: string;
  readonly fields: LogFields;
}

/**
 * Identifies an object and the work that it belongs to, so that a search for a run's name also finds its children and
 * actions.
 */
export function objectFields(kind: string, object: KubeObject): LogFields {
  const { uid, labels: marks = {} } = object.metadata;
  return {
    kind,
    key: keyOf(object),
    uid,
    workflow: marks[labels.workflow],
    workflowRun: marks[labels.workflowRun],
    job: marks[labels.job],
    runtime: marks[labels.runtime],
    submitter: object.metadata.annotations?.[annotations.submitter],
    ...(kind === workflowActions.kind && actionFields(object as WorkflowAction)),
  };
}

function actionFields({ spec }: WorkflowAction): LogFields {
  return { workflowRun: spec.workflowRef.name, action: spec.action, requester: spec.requester?.username };
}
