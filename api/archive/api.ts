/** The Archive API, which serves finished WorkflowRuns from the archive. Shared by the servers and their clients. */
import type { Column } from "../kind-columns.ts";
import type { Run } from "../kinds/run.ts";
import type { WorkflowRun } from "../kinds/workflow-run.ts";
import type { KubeObject } from "../meta.ts";
import { batches, type OwnResource, runs, workflowRuns } from "../resources.ts";

export const archiveGroup = "archive.kruntimes.io";
export const archiveVersion = "v1alpha1";
export const archiveRoot = `/apis/${archiveGroup}`;

/** The kinds that the archive serves by name or UID. It contains only the Runs and Batches of WorkflowRuns. */
export const archivable: readonly OwnResource<KubeObject>[] = [workflowRuns, runs, batches];

/** Returns the resource of the Archive API that has the same fields as a kind. */
export const archivedResource = <T extends KubeObject>({
  kind,
  plural,
}: Pick<OwnResource<T>, "kind" | "plural" | "type">): OwnResource<T> => ({
  group: archiveGroup,
  version: archiveVersion,
  kind: `Archived${kind}`,
  plural: `archived${plural}`,
  namespaced: true,
});

export const archivedWorkflowRuns = archivedResource(workflowRuns);

/** The maximum number of runs in a page of a list. */
export const maxArchivePage = 500;

/** The fields of the subresource `record` that clients use. They cover the top-level run and all of its called runs. */
export interface ArchivedFamily {
  readonly calledRuns: readonly WorkflowRun[];
  readonly runs: readonly Run[];
}

/**
 * Marks an object that was read from the archive. The value is the object's UID, so the mark has no effect on a copy.
 */
export const fromArchiveAnnotation = `${archiveGroup}/uid`;

export const isFromArchive = ({ metadata }: KubeObject): boolean =>
  metadata.uid !== undefined && metadata.annotations?.[fromArchiveAnnotation] === metadata.uid;

/**
 * Returns the string that finds an object again. Names can repeat in the archive, so an archived object needs its UID.
 */
export const lookupName = (object: KubeObject): string =>
  isFromArchive(object) ? object.metadata.uid : object.metadata.name;

/** Selects archived WorkflowRuns. A run must match all of the filters. */
export interface ArchiveFilters {
  /** The name of the run. */
  readonly name?: string | undefined;
  /** The name of the Workflow. */
  readonly workflow?: string | undefined;
  /** The phase in which the run finished. */
  readonly phase?: "Succeeded" | "Failed" | undefined;
  /** Selects the runs that were created at this time or later. A string is an RFC 3339 timestamp, or a date in UTC. */
  readonly since?: Date | string | undefined;
  /** Selects the runs that were created before this time. */
  readonly until?: Date | string | undefined;
  /** The values of inputs, by name. */
  readonly inputs?: Readonly<Record<string, unknown>> | undefined;
}

/** Returns the field selector for the filters, and for any `other` fields. */
export function archiveSelector(
  filters: ArchiveFilters,
  other: Readonly<Record<string, string | undefined>> = {},
): string {
  const { name, workflow, phase, since, until, inputs = {} } = filters;
  const fields = { "metadata.name": name, "spec.workflowRef.name": workflow, "status.phase": phase, since, until };
  const textOf = (value: unknown): string =>
    value instanceof Date ? value.toISOString() : typeof value === "string" ? value : JSON.stringify(value);
  return [
    ...Object.entries({ ...fields, ...other }),
    ...Object.entries(inputs).map(([input, value]) => [`inputs.${input}`, value]),
  ]
    .filter(([, value]) => value !== undefined)
    .map(([field, value]) => `${field}=${textOf(value).replace(/[\\,=]/g, "\\$&")}`)
    .join(",");
}

/** Returns the field selector for the archived runs that a Retry has created from the run with this UID. */
export const retriesSelector = (uid: string): string => `status.restoredFrom.uid=${uid}`;

/** The columns that follow the name in a table. They include the UID, because a Retry requires it. */
export const archiveColumns: readonly Omit<Column, "description">[] = [
  { name: "Workflow", type: "string", jsonPath: ".spec.workflowRef.name" },
  { name: "Phase", type: "string", jsonPath: ".status.phase" },
  { name: "Reason", type: "string", jsonPath: ".status.reason" },
  { name: "Age", type: "date", jsonPath: ".metadata.creationTimestamp" },
  { name: "Scheduled", type: "string", jsonPath: ".spec.scheduledTime" },
  { name: "Title", type: "string", jsonPath: ".status.displayName" },
  { name: "UID", type: "string", jsonPath: ".metadata.uid" },
];
