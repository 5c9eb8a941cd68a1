import { lookupName } from "#api/archive/api.ts";
import type { ArtifactAddress } from "#api/artifacts/download-api.ts";
import type { ArtifactRef } from "#api/kinds/artifact-ref.ts";
import type { Run } from "#api/kinds/run.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { jsonEqual } from "#util/json.ts";

/** A stored artifact, and the Run or WorkflowRun that lists it in its status. */
export interface ArtifactEntry {
  /** The name of the artifact. */
  readonly name: string;
  /** For an artifact of a WorkflowRun, the job that stored it. */
  readonly job?: string;
  /** The outputs of the Workflow that return this artifact. */
  readonly outputs?: readonly string[];
  /** The Run or WorkflowRun that lists the artifact. */
  readonly holder: ArtifactHolder;
  /** The location, size and digest of the artifact. */
  readonly ref: ArtifactRef;
}

export interface ArtifactHolder {
  readonly kind: "Run" | "WorkflowRun";
  readonly namespace: string;
  /** For a WorkflowRun from the archive, this is its UID. */
  readonly name: string;
}

/** The artifacts that a Run has stored. */
export function artifactsOfRun({ metadata, status }: Run): ArtifactEntry[] {
  const holder = { kind: "Run", namespace: metadata.namespace ?? "", name: metadata.name } as const;
  return (status?.artifactRefs ?? []).map((ref) => ({ name: ref.name, holder, ref }));
}

/** The artifacts of all jobs of a WorkflowRun, in the order of jobs and names. */
export function artifactsOfWorkflowRun(run: WorkflowRun): ArtifactEntry[] {
  const { metadata, status } = run;
  const holder = { kind: "WorkflowRun", namespace: metadata.namespace ?? "", name: lookupName(run) } as const;
  const returned = Object.entries(status?.artifacts ?? {});
  return Object.entries(status?.jobs ?? {}).flatMap(([job, { artifacts = {} }]) =>
    Object.entries(artifacts).map(([name, ref]) => {
      const outputs = returned
        .filter(([, { location }]) => jsonEqual(location, ref.location))
        .map(([output]) => output);
      return { name, job, holder, ref, ...(outputs.length > 0 && { outputs }) };
    }),
  );
}

/** Returns the name of an artifact, after its job if it has one. */
export const fullName = ({ job, name }: ArtifactEntry): string => (job === undefined ? name : `${job}/${name}`);

/** Returns how the Artifact API identifies an artifact. */
export function addressOf(entry: ArtifactEntry): ArtifactAddress {
  const { kind, namespace, name } = entry.holder;
  // The artifact of a failed step has a job, although only the step's Run lists it.
  if (kind === "Run") return { resource: "runs", namespace, name, artifact: entry.name };
  return { resource: "workflowruns", namespace, name, artifact: fullName(entry) };
}
