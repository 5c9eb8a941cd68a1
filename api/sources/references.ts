/**
 * Finds the stored sources in copies of Workflow specs. No schema validates these copies, so they can have any shape.
 */
import { isObject } from "#util/json.ts";
import type { ArtifactRef } from "../kinds/artifact-ref.ts";
import type { WorkflowRun } from "../kinds/workflow-run.ts";
import { fieldPath } from "../kubernetes/field-error.ts";

type Reference = Pick<ArtifactRef, "location">;

export interface DeclaredSource {
  /** The path of the field `source.artifact`. */
  readonly field: string;
  readonly ref: Reference;
}

const fieldsOf = (value: unknown): Readonly<Record<string, unknown>> => (isObject(value) ? value : {});

function referenceIn(spec: unknown): Reference | undefined {
  const { artifact } = fieldsOf(fieldsOf(spec).source);
  const { filesystem, s3 } = fieldsOf(fieldsOf(artifact).location);
  return typeof (fieldsOf(filesystem).path ?? fieldsOf(s3).key) === "string" ? (artifact as Reference) : undefined;
}

/** Returns the sources of the Workflows that were submitted with a run. */
export function submittedSources(spec: WorkflowRun["spec"]): DeclaredSource[] {
  return ["trial", "github"].flatMap((carrier) => {
    const { workflows } = fieldsOf(fieldsOf(spec)[carrier]);
    return Object.entries(fieldsOf(workflows)).flatMap(([name, workflow]) => {
      const ref = referenceIn(workflow);
      return ref ? [{ field: fieldPath("spec", carrier, "workflows", name, "source", "artifact"), ref }] : [];
    });
  });
}

/** Returns the sources in the `data` of a run's snapshot, including the sources of called Workflows. */
export function snapshotSources(data: unknown): Reference[] {
  const { workflow, workflows } = fieldsOf(data);
  return [workflow, workflows].flat().flatMap((frozen) => referenceIn(fieldsOf(frozen).spec) ?? []);
}
