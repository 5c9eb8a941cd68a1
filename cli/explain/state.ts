import { rollbackTarget } from "#api/functions/replicas.ts";
import { timelineOf } from "#api/history/timeline.ts";
import type { FunctionResource } from "#api/kinds/function.ts";
import type { Condition, KubeObject } from "#api/meta.ts";
import { findCondition } from "#api/status/conditions.ts";
import { adviceFor } from "#api/status/reason-advice.ts";
import { lifecycles } from "#machines/index.ts";
import { describe } from "#machines/lib/describe.ts";
import { outgoingTransitions } from "#machines/lib/reach.ts";
import { formatDuration } from "#util/duration.ts";
import { parseTime } from "#util/time.ts";
import { pathLine } from "./history.ts";

/** The status fields that the kruntimes kinds have in common. */
export interface ExplainableObject extends KubeObject {
  readonly status?: {
    readonly observedGeneration?: number;
    readonly phase?: string;
    readonly reason?: string;
    readonly message?: string;
    readonly startTime?: string;
    readonly completionTime?: string;
    readonly conditions?: readonly Condition[];
  };
}

/** Conditions that indicate a problem when they are true. Other conditions indicate a problem when they are false. */
const abnormalWhenTrue = /^(Degraded|Progressing|Suspended|Failed)$/;
/** Conditions that never indicate a problem, or that only repeat one. */
const neutral = /^(InUse|Finished|Completed?|Succeeded|Reconciling|Stalled)$/;

function adviceOn(reason: string | undefined, object: KubeObject, message?: string): string[] {
  const advice = adviceFor(reason, object, message);
  return advice === undefined ? [] : [`  What to do: ${advice}`];
}

/** The routine changes of a pool, by the reason of its Progressing condition. */
const poolChanges = new Map([
  ["ScalingUp", "scaling up"],
  ["ScalingDown", "scaling down"],
  ["RolloutInProgress", "replacing its Pods"],
]);

function runtimeState(conditions: readonly Condition[], [first, ...others]: readonly Condition[]): string {
  if (first === undefined) return conditions.length > 0 ? "available" : "not healthy";
  return (others.length === 0 ? poolChanges.get(first.reason) : undefined) ?? "not healthy";
}

/** Describes an object that has no phase yet, or whose kind has no phases. */
function phaselessState(kind: string, conditions: readonly Condition[]): string {
  const valid = findCondition(conditions, "Valid");
  if (valid !== undefined) return valid.status === "True" ? "valid" : "not valid";
  return kind === "SessionSnapshot" ? "ready" : "Pending";
}

/** Returns the command that the user most likely needs for a WorkflowRun that has ended, if there is one. */
function commandFor({ metadata, status }: ExplainableObject, krt: string): string[] | undefined {
  const { name, namespace, ownerReferences } = metadata;
  if (status?.reason === "JobFailed") {
    const command = `${krt} logs workflowrun/${name} -n ${namespace} --failed`;
    return ["  What to do: To read the logs of the failed steps, run:", `    ${command}`];
  }

  if (status?.phase !== "Failed" || (status.reason !== "Stopped" && status.reason !== "Terminated")) return undefined;

  // The run of a called Workflow can only be retried through its caller.
  const caller = ownerReferences?.find(({ kind }) => kind === "WorkflowRun")?.name;
  const command = `${krt} workflow retry ${caller ?? name} -n ${namespace}`;
  return ["  What to do: If this was not intended, run:", `    ${command}`];
}

/** Describes a Function whose latest revision failed to load. Its phase alone would suggest that its calls fail. */
function failedRollout(found: FunctionResource, krt: string) {
  const { revision, deployedRevision, conditions = [] } = found.status ?? {};
  const { name, namespace } = found.metadata;
  const isAvailable = conditions.some(({ type, status }) => type === "Available" && status === "True");
  const isServing = isAvailable && Boolean(deployedRevision) && deployedRevision !== revision;
  const target = rollbackTarget(found);
  const fix = "  What to do: Correct the code and deploy it again.";
  return {
    state: isServing ? `still serving revision ${deployedRevision}, but revision ${revision} failed to load` : "Failed",
    advice:
      target === undefined
        ? [fix]
        : [
            `${fix} To return to revision ${target.number}, run:`,
            `    ${krt} function rollback ${name} -n ${namespace}`,
          ],
    /** Whether a condition only repeats the cause in the status message. */
    isRepeatedBy: ({ reason, message }: Condition) =>
      reason === "ReplicasFailing" && message.startsWith(`revision ${revision}:`),
  };
}

/** Indents the later lines of a message, such as a stack trace, below its first line. */
const indented = (message = ""): string => message.trimEnd().replaceAll(/\n(?=.)/g, "\n    ");

/**
 * Describes an object's state, with times, reasons and advice.
 *
 * @param now milliseconds since the epoch
 * @param krt the name of this program in suggested commands
 */
export function statusLines(kind: string, object: ExplainableObject, now: number, krt = "krt"): string[] {
  const { metadata, status = {} } = object;
  const ago = (time: string | undefined) =>
    `${formatDuration(1000 * Math.max(0, Math.round((now - (parseTime(time) ?? now)) / 1000)))} ago`;
  const { reason, message } = status;
  // A Runtime's Ready condition summarizes its other conditions.
  const conditions = (status.conditions ?? []).filter(({ type }) => kind !== "Runtime" || type !== "Ready");
  const times = Object.entries({
    created: metadata.creationTimestamp,
    started: status.startTime,
    ended: status.completionTime,
    "deletion requested": metadata.deletionTimestamp,
  });
  const notable = conditions.filter(
    (condition) =>
      condition.reason !== reason &&
      !neutral.test(condition.type) &&
      (condition.status === "True") === abnormalWhenTrue.test(condition.type),
  );
  // New Pods need time to become ready. If they fail, the Degraded condition reports it.
  const isGrowing = notable.some((one) => one.reason === "ScalingUp");
  const rollout =
    kind === "Function" && reason === "RevisionFailed" ? failedRollout(object as FunctionResource, krt) : undefined;
  const abnormalConditions = notable
    .filter((one) => (!isGrowing || one.type !== "Available") && !rollout?.isRepeatedBy(one))
    .filter(
      (condition, at, conditions) =>
        at ===
        conditions.findIndex((other) => other.reason === condition.reason && other.message === condition.message),
    );
  const state =
    rollout?.state ??
    status.phase ??
    (kind === "Runtime" ? runtimeState(conditions, abnormalConditions) : phaselessState(kind, conditions));
  const since = conditions.find((condition) => condition.reason === reason)?.lastTransitionTime;
  const advice =
    (kind === "WorkflowRun" ? commandFor(object, krt) : rollout?.advice) ?? adviceOn(reason, object, message);
  return [
    `${kind} ${metadata.name} is ${state} (${times.flatMap(([label, time]) => (time ? [`${label} ${ago(time)}`] : [])).join(", ")})`,
    ...(reason === undefined
      ? []
      : [`  ${reason}${since ? `, first seen ${ago(since)}` : ""}: ${indented(message)}`, ...advice]),
    ...abnormalConditions.flatMap((condition) => [
      `  ${condition.reason}, first seen ${ago(condition.lastTransitionTime)}: ${indented(condition.message)}`,
      ...adviceOn(condition.reason, object, condition.message),
    ]),
    ...(metadata.deletionTimestamp && metadata.finalizers
      ? [`  Deletion is waiting for these finalizers: ${metadata.finalizers.join(", ")}`]
      : []),
  ];
}

/** Describes the path of the object through its statechart, and its possible next transitions. Empty if the kind has no statechart. */
export function statechartLines(kind: string, object: ExplainableObject): string[] {
  const statechart = lifecycles.find(({ persistence }) => persistence?.kind === kind && persistence.path === "");
  const timeline = timelineOf(kind, object);
  if (statechart?.persistence === undefined || timeline === undefined) return [];

  const model = describe(statechart.machine);
  const state = String(statechart.persistence.restore(object.status).value);
  const transitions = outgoingTransitions(model, state);
  return [
    `Statechart ${model.name}: ${pathLine(timeline)}`,
    `  ${model.states.find(({ name }) => name === state)?.description}`,
    `  Diagram: docs/statecharts/${model.name}.md`,
    transitions.length === 0 ? "This is a final state." : "Possible next transitions:",
    ...transitions.map(
      ({ event, to, writers, description }) => `  ${event} -> ${to}, by the ${writers.join(" or ")}: ${description}`,
    ),
  ];
}
