import { type Static, Type } from "@sinclair/typebox";
import { maxItems, maxParallelism } from "../batches/limits.ts";
import type { Resource } from "../meta.ts";
import {
  AtomicList,
  Conditions,
  Described,
  Enum,
  immutable,
  ObservedGeneration,
  reasonAndMessage,
  Time,
} from "../schema/kind.ts";
import {
  Amount,
  CombinedArtifacts,
  Items,
  itemSettings,
  KeptResults,
  ListedItems,
  maxPackedLength,
  PackedIndexes,
} from "./chunk.ts";
import { HistoryFields } from "./history.ts";
import { Reads } from "./reads.ts";
import { RunSpec, RunStatus } from "./run.ts";
import { Mode } from "./run-program.ts";

export const batchPhases = ["Pending", "Running", "Suspended", "Stopping", "Succeeded", "Failed", "Cancelled"] as const;
export type BatchPhase = (typeof batchPhases)[number];

/** The maximum length of `completedIndexes` and `failedIndexes`. */
export const maxRangesLength = 4096;

const run = RunSpec.properties;
const task = Mode.properties.task.properties;

/** The fields that determine what the items are, and what runs for each of them. */
export const batchWork = {
  source: Described(run.source, "Source of the script or the handler. If not set, `args` is the command."),
  entrypoint: task.entrypoint,
  args: Described(
    task.args,
    "Arguments of the script or, without a source, the command. `{}` in an argument is replaced with the item. If no argument has `{}`, the item is appended.",
  ),
  ...itemSettings,
  items: Type.Optional(Items),
  completions: Type.Optional(
    Type.Integer({
      description:
        "Number of items. With `items.inline`, it defaults to the number of lines. With `items.artifact`, it must not be set.",
      minimum: 0,
      maximum: maxItems,
    }),
  ),
  maxFailedIndexes: Type.Optional(
    Type.Integer({
      description: "The Batch stops when more than this number of items have failed. If not set, all items run.",
      minimum: 0,
      maximum: maxItems,
    }),
  ),
  combine: Type.Optional(
    Type.Boolean({
      description:
        "If true, when every item has a result, the Batch stores the artifacts `results.jsonl` and `files` before it ends.",
    }),
  ),
  env: run.env,
  // Every chunk has a copy of this list.
  artifactInputs: { ...run.artifactInputs, maxItems: 32 } as typeof run.artifactInputs,
  install: run.install,
  resources: run.resources,
  isolation: Described(
    run.isolation,
    "Set this to `Pod` to give each chunk of items an isolated Pod. On Kubernetes, the default for a Batch that names `/tmp` is `Pod`.",
  ),
  priority: run.priority,
};

const hasTree = "has(self.source) && (has(self.source.repoURL) || has(self.source.archive) || has(self.source.upload))";

export const BatchSpec = Type.Object(
  {
    runtime: Described(run.runtime, "Name of the Runtime that executes the items."),
    ...batchWork,
    parallelism: Type.Optional(
      Type.Integer({
        description: `Maximum number of items that run at the same time. Each uses one slot of the Runtime. Defaults to the number of slots that the Runtime has at its largest size, up to ${maxParallelism}.`,
        minimum: 1,
        maximum: maxParallelism,
      }),
    ),
    backoffLimit: Type.Optional(
      Type.Integer({
        description:
          "Number of consecutive times to retry after the loss of a Pod, while no item finishes. Defaults to 6.",
        minimum: 0,
        maximum: 100,
      }),
    ),
    suspend: Type.Optional(
      Type.Boolean({ description: "If true, the Batch starts no more chunks of items. Running chunks finish." }),
    ),
    cancel: Type.Optional(Type.Boolean({ description: "If true, running items are killed and the Batch ends." })),
    attempts: Type.Optional(
      Type.Integer({
        description:
          "Number of attempts of the Batch. Increase it to run the failed and unfinished items of a Batch that has ended. Defaults to 1.",
        minimum: 1,
        maximum: 1000,
      }),
    ),
    ttlSecondsAfterFinished: Described(
      run.ttlSecondsAfterFinished,
      "Number of seconds after the Batch ends before it is deleted. If not set, the cluster's retention applies.",
    ),
    // The schema keeps this field so that it is rejected instead of dropped.
    workspace: Described(run.workspace, "Not allowed, because the items of a Batch run on many Pods."),
  },
  {
    description: "Specification of the items, and of the program to run for each item.",
    "x-kubernetes-validations": [
      ...immutable("runtime", ...Object.keys(batchWork)),
      {
        rule: "!has(self.workspace)",
        message: "a Batch cannot use a workspace; pass files in source or artifactInputs",
        fieldPath: ".workspace",
        reason: "FieldValueForbidden",
      },
      {
        rule: "has(self.completions) || (has(self.items) && !has(self.items.upload))",
        message: "completions is required unless items.inline or items.artifact is set",
        fieldPath: ".completions",
      },
      {
        rule: "!has(self.completions) || !has(self.items) || !has(self.items.artifact)",
        message: "completions cannot be combined with items.artifact",
        fieldPath: ".completions",
      },
      {
        rule: `has(self.args) || (has(self.source) && has(self.source.inline)) || (${hasTree})`,
        message: "a Batch requires a program: a source, or a command in args",
        fieldPath: ".source",
      },
      {
        rule: "!has(self.handler) || (!has(self.args) && !has(self.entrypoint))",
        message: "handler cannot be combined with args or entrypoint",
        fieldPath: ".handler",
      },
      {
        rule: "!has(self.source) || !has(self.source.inline) || has(self.source.inlinePath) == has(self.handler)",
        message: "with source.inline, set both handler and source.inlinePath, or neither",
        fieldPath: ".source",
      },
      {
        rule: `!has(self.entrypoint) || (${hasTree})`,
        message: "entrypoint requires source.repoURL, source.archive or source.upload",
        fieldPath: ".entrypoint",
      },
    ],
  },
);
export type BatchSpec = Static<typeof BatchSpec>;

const ActiveChunk = Type.Object({
  number: Amount("Number of the chunk, from which the name of its Run is derived."),
  indexes: PackedIndexes("Indexes of the chunk's unfinished items."),
  failures: Type.Optional(Amount("Value of `failures` when the chunk was created.")),
});
export type ActiveChunk = Static<typeof ActiveChunk>;

const Ledger = Type.Object(
  {
    pending: PackedIndexes("Indexes of the items that wait for a chunk.", maxPackedLength),
    failed: PackedIndexes("Indexes of all failed items.", maxPackedLength),
    segments: PackedIndexes("Numbers of the stored files that have the recorded results.", maxPackedLength),
    store: Type.Optional(
      Type.String({
        description: "Location of the artifact store that has the results, or `none` if results are not kept.",
        maxLength: 4096,
      }),
    ),
    chunks: AtomicList(ActiveChunk, { description: "Chunks that have not ended.", maxItems: maxParallelism }),
    nextChunk: Amount("Number of the next chunk."),
    itemMicroseconds: Type.Optional(Type.Integer({ description: "Recent duration of one item.", minimum: 0 })),
    startupMs: Type.Optional(Amount("Recent time that the program took to load.")),
    failures: Type.Optional(Amount("Number of consecutive times that chunks were lost while no item finished.")),
    retryTime: Type.Optional(
      Time("Earliest time at which the next chunk is created, after a failure or the first chunk."),
    ),
    problem: Type.Optional(Type.String({ description: "Why the last chunk was lost.", maxLength: 4096 })),
    listed: Type.Optional(ListedItems),
    kept: Type.Optional(
      Type.Object(
        { ...KeptResults.properties, succeeded: PackedIndexes("Indexes of its successful items.", maxPackedLength) },
        { description: "The results that the Batch of a job takes from a reused run, until they have been copied." },
      ),
    ),
    artifacts: Type.Optional(CombinedArtifacts),
    reads: Type.Optional(Reads),
  },
  { description: "The controller's exact record of the items. Its format is internal to kruntimes." },
);
export type StoredLedger = Static<typeof Ledger>;

const Ranges = (what: string) =>
  Type.Optional(
    Type.String({
      description: `Indexes of the items that ${what}, such as \`0-4,7\`. A list that is too long ends with \`,...\`.`,
      maxLength: maxRangesLength,
    }),
  );

export const BatchStatus = Type.Object(
  {
    phase: Enum(batchPhases, { description: "Current phase of the Batch." }),
    observedGeneration: ObservedGeneration(),
    ...reasonAndMessage,
    attempt: Type.Optional(Amount("Number of the current attempt, starting at 1.")),
    commit: Described(
      RunStatus.properties.commit,
      "ID of the commit that all items run, also in later attempts, if `spec.source` names a branch or a tag of a Git repository.",
    ),
    completions: Type.Optional(Amount("Number of items.")),
    succeeded: Type.Optional(Amount("Number of items that succeeded.")),
    failed: Type.Optional(Amount("Number of items that failed.")),
    active: Type.Optional(Amount("Number of chunks that are running or waiting for a slot.")),
    completedIndexes: Ranges("succeeded"),
    failedIndexes: Ranges("failed"),
    startTime: Type.Optional(Time("Time at which the current attempt started.")),
    completionTime: Type.Optional(Time("Time at which the Batch ended.")),
    ledger: Type.Optional(Ledger),
    conditions: Type.Optional(Conditions()),
    ...HistoryFields(),
  },
  { description: "Observed state of the Batch.", default: { phase: "Pending" } },
);
export type BatchStatus = Static<typeof BatchStatus>;

export interface Batch extends Resource<BatchSpec, BatchStatus> {}
