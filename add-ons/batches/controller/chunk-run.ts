import { completionsOf, linesOf } from "#api/batches/children.ts";
import type { Chunk, Ledger } from "#api/batches/ledger.ts";
import { packIndexes } from "#api/batches/packed-indexes.ts";
import type { Batch } from "#api/kinds/batch.ts";
import type { ChunkSpec, KeptResults } from "#api/kinds/chunk.ts";
import type { Run } from "#api/kinds/run.ts";
import type { Runtime } from "#api/kinds/runtime.ts";
import { annotations, apiVersion, labels } from "#api/labels.ts";
import type { New } from "#api/meta.ts";
import { chunkName } from "#api/names.ts";
import { batches } from "#api/resources.ts";
import { needsOwnTmp } from "#api/runs/tmp.ts";
import { groupsAnnotation, inheritedGroups } from "#api/workflows/concurrency-groups.ts";
import { rangesOf } from "#util/index-set.ts";

export type NewChunk = New<Run>;

interface ChunkSettings {
  readonly attempt: number;
  readonly sliceMs: number;
  readonly failed: number;
  readonly store?: string | undefined;
  /** Whether the chunk gets an isolated Pod if its program names /tmp. */
  readonly protectsTmp?: boolean | undefined;
  /** Set if the chunk combines the results in this ledger. */
  readonly combines?: Ledger | undefined;
  /** Set if the chunk copies these results of an earlier Batch. */
  readonly copies?: KeptResults | undefined;
}

const interpreters = { bash: ["bash"], python: ["python3", "-u"], node: ["node"] };

/** Copies the fields that are set. */
const pick = <T extends object, K extends keyof T>(object: T, ...keys: readonly K[]) =>
  Object.fromEntries(keys.flatMap((key) => (object[key] === undefined ? [] : [[key, object[key]]]))) as Pick<T, K>;

/**
 * Returns a function that builds the Run of a chunk. The Runs of a Batch take turns with the other work of its
 * submitter, as the Runs of a WorkflowRun do.
 */
export function buildChunk(
  { metadata, spec }: Batch,
  { spec: runtime }: Runtime,
  { attempt, sliceMs, failed, store, protectsTmp, combines, copies }: ChunkSettings,
): (chunk: Chunk) => NewChunk {
  const { name, uid, namespace = "" } = metadata;
  const { source, handler, maxFailedIndexes } = spec;
  const { server } = runtime;
  const items = combines || copies ? undefined : spec.items;
  const combine = combines && {
    completions: completionsOf(spec),
    failed: packIndexes(combines.failed),
    segments: packIndexes(combines.segments),
  };
  const lines = linesOf(items?.inline ?? "");
  const isScript = source !== undefined && handler === undefined;
  return ({ number, indexes }) => {
    const inline = () => [...rangesOf(indexes)].map(([start, end]) => `${lines.slice(start, end).join("\n")}\n`);
    const chunk: ChunkSpec = {
      number,
      attempt,
      indexes: packIndexes(indexes),
      timeSliceMs: sliceMs,
      ...(store !== undefined && { store }),
      ...pick(spec, "handler", "itemTimeout", "backoffLimitPerIndex", "keepFiles"),
      // A later job reads the combined results without a client that would report changed output.
      ...(spec.combine && { exactOutput: true }),
      ...(combine && { combine }),
      ...(copies && { copy: pick(copies, "batchUid", "segments") }),
      ...(items && { items: items.inline === undefined ? items : { ...items, inline: trimmed(inline().join("")) } }),
      ...(isScript && { interpreter: server?.command ?? interpreters[server?.interpreter ?? "bash"] }),
      ...(maxFailedIndexes !== undefined && { maxFailed: Math.max(0, maxFailedIndexes - failed) }),
    };
    const runSpec = {
      ...pick(spec, "runtime", "source", "env", "artifactInputs", "install", "resources", "isolation", "priority"),
      mode: { task: { ...pick(spec, "args", "entrypoint"), chunk } },
    };
    return {
      metadata: {
        name: chunkName(metadata, number),
        namespace,
        labels: { [labels.batch]: name },
        annotations: {
          ...pick(metadata.annotations ?? {}, annotations.submitter),
          [annotations.shareGroup]: metadata.annotations?.[annotations.shareGroup] || uid,
          // The Batch of a job must not take the capacity that another job keeps between its steps.
          ...(metadata.labels?.[labels.job] !== undefined && { [annotations.handoffSeconds]: "0" }),
          ...groupsAnnotation(inheritedGroups(metadata)),
        },
        ownerReferences: [{ apiVersion, kind: batches.kind, name, uid, controller: true }],
      },
      spec: { ...runSpec, ...(protectsTmp && needsOwnTmp(runSpec, runtime) && { isolation: "Pod" }) },
    };
  };
}

/**
 * Removes the last newline unless it ends an empty item, so that a chunk's list is never longer than the Batch's list.
 */
const trimmed = (list: string): string => list.replace(/(?<=[^\n])\n$/, "");
