/** The stored data that each kind keeps alive. The artifact sweep deletes everything that no object references. */

import { batchEntry } from "../batches/children.ts";
import type { ArtifactRef } from "../kinds/artifact-ref.ts";
import type { Batch } from "../kinds/batch.ts";
import type { Items } from "../kinds/chunk.ts";
import type { FunctionResource } from "../kinds/function.ts";
import type { PersistentWorkspace } from "../kinds/persistent-workspace.ts";
import type { Run, RunSpec } from "../kinds/run.ts";
import type { SessionSnapshot } from "../kinds/session-snapshot.ts";
import type { Workflow } from "../kinds/workflow.ts";
import type { WorkflowRun } from "../kinds/workflow-run.ts";
import { isTerminal } from "../runs/spec.ts";
import { gitSourceArtifact } from "../sources/git.ts";
import { submittedSources } from "../sources/references.ts";
import { pendingRestore } from "../workspaces/save.ts";
import { inputArtifacts } from "./input-artifacts.ts";

/** The data that an object needs in an artifact store. Undefined items are ignored. */
export interface StoredReferences {
  /** The store entry that belongs to the object itself. */
  readonly entry?: string;
  readonly artifacts?: readonly (Pick<ArtifactRef, "location"> | undefined)[];
  /** The digests of uploads. */
  readonly uploads?: readonly (string | undefined)[];
  /** The saved workspaces, by the ID of their save or their archive. */
  readonly saves?: readonly (string | undefined)[];
  /** The Function whose deleted replicas keep their entries. Their records are in separate objects. */
  readonly pastReplicasOf?: FunctionResource;
}

const inputsOf = ({ artifactInputs = [] }: Pick<RunSpec, "artifactInputs">) => artifactInputs.map(({ ref }) => ref);

export const storedReferences = {
  runs: ({ metadata, spec, status }: Run) => ({
    entry: metadata.uid,
    artifacts: [
      status?.snapshot,
      // Unlike its other artifacts, a Git source is not in the Run's entry.
      status?.artifactRefs?.find(({ name }) => name === gitSourceArtifact),
      ...(isTerminal(status?.phase) ? [] : inputsOf(spec)),
    ],
    uploads: [spec.source?.upload?.digest],
  }),
  runtimes: "none",
  functions: (owner: FunctionResource) => ({
    uploads: [
      owner.spec.template.spec.source?.upload?.digest,
      ...(owner.status?.revisions ?? []).map(({ upload }) => upload),
    ],
    pastReplicasOf: owner,
  }),
  // A Batch that has ended can be retried, so it still needs its inputs.
  batches: ({ metadata, spec, status }: Batch) => ({
    entry: batchEntry(metadata.uid),
    artifacts: [...inputsOf(spec), spec.items?.artifact],
    uploads: [spec.source, spec.items, status?.ledger?.listed?.items]
      .flatMap((holder: Pick<Items, "upload" | "contents"> = {}) => [holder.upload, ...(holder.contents ?? [])])
      .map((upload) => upload?.digest),
  }),
  persistentworkspaces: (workspace: PersistentWorkspace) => ({
    saves: [pendingRestore(workspace) ? workspace.spec.restoreFrom?.archive : workspace.status?.save?.request],
  }),
  sessionsnapshots: ({ spec }: SessionSnapshot) => ({ artifacts: [spec.ref] }),
  workflows: ({ spec }: Workflow) => ({ artifacts: [spec.source?.artifact] }),
  actions: "none",
  workflowruns: ({ spec, status }: WorkflowRun) => ({
    // The run's artifact outputs are among the artifacts of its jobs.
    artifacts: [
      ...submittedSources(spec).map(({ ref }) => ref),
      ...(status?.sources ?? []).map(({ artifact }) => artifact),
      ...(status?.gitSources ?? []).map(({ artifact }) => artifact),
      ...[spec.inputs, status?.inputs].flatMap(inputArtifacts).map(([, ref]) => ref),
      ...Object.values(status?.jobs ?? {}).flatMap((job) => Object.values(job.artifacts ?? {})),
    ],
    // A Retry can continue an unsuccessful job from its saved files.
    saves: Object.values(status?.jobs ?? {}).map((job) => (job.phase === "Succeeded" ? undefined : job.savedFiles)),
  }),
  workflowactions: "none",
} satisfies Record<string, "none" | ((object: never) => StoredReferences)>;
