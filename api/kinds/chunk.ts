/**
 * The schemas that a Batch shares with its chunks. A chunk is a Run that executes some items of a Batch, one after
 * another.
 */

import { type Static, Type } from "@sinclair/typebox";
import { UploadRef } from "../artifacts/upload-api.ts";
import { maxInlineItemsBytes, maxInputPieces } from "../batches/limits.ts";
import { AtomicList, Described, Duration, Enum } from "../schema/kind.ts";
import { ArtifactRef } from "./artifact-ref.ts";
import { Reads } from "./reads.ts";

/** A set in the format of packed-indexes.ts. The default limit fits any set of one chunk. */
export const PackedIndexes = (description: string, maxLength = 131_072) =>
  Type.String({ description: `${description} A set with many ranges is compressed.`, maxLength });

export const Amount = (description: string) => Type.Integer({ description, minimum: 0, format: "int32" });

/** Any set of a million indexes fits, because compression needs less than three bits for each index. */
export const maxPackedLength = 500_000;

export const Items = Type.Object(
  {
    inline: Type.Optional(Type.String({ description: "The items, one per line.", maxLength: maxInlineItemsBytes })),
    upload: Type.Optional(
      Type.Object(UploadRef.properties, {
        description: "A file with one item per line that was uploaded to the Runtime's artifact store.",
      }),
    ),
    artifact: Type.Optional(
      Described(
        ArtifactRef,
        "A file with one item per line or with one JSON array, or a directory whose files are the items.",
      ),
    ),
    allowEmpty: Type.Optional(
      Type.Boolean({ description: "If true, an `artifact` without items is not an error. Defaults to false." }),
    ),
    format: Type.Optional(
      Enum(["Lines", "JSON", "Files"], {
        description:
          "With `Lines`, each line is a string. With `JSON`, each line is a JSON value. With `Files`, which `krt map` and the SDKs write, each line describes a file in `contents`. Defaults to `Lines`.",
      }),
    ),
    contents: Type.Optional(
      AtomicList(UploadRef, {
        description: "With the format `Files`, the uploads that contain the concatenated contents of the files.",
        maxItems: maxInputPieces,
      }),
    ),
  },
  {
    description: "List of items. If not set, the items are the indexes, starting at 0.",
    "x-kubernetes-validations": [
      {
        rule: "has(self.artifact) ? !has(self.inline) && !has(self.upload) : has(self.inline) != has(self.upload)",
        message: "exactly one of inline, upload and artifact must be set",
      },
      { rule: "!has(self.artifact) || !has(self.format)", message: "format cannot be combined with artifact" },
      { rule: "!has(self.allowEmpty) || has(self.artifact)", message: "allowEmpty requires artifact" },
      {
        rule: "!has(self.contents) || (has(self.format) && self.format == 'Files')",
        message: "contents requires the format Files",
      },
    ],
  },
);
export type Items = Static<typeof Items>;

export const ListedItems = Type.Object(
  {
    completions: Amount("Number of items."),
    items: Type.Optional(Described(Items, "The stored list, unless it is empty.")),
  },
  { description: "The items that were found in `items.artifact`." },
);
export type ListedItems = Static<typeof ListedItems>;

export const CombinedArtifacts = AtomicList(ArtifactRef, {
  description: "The results and the files of all items, as artifacts.",
  maxItems: 2,
});

/** The settings that each chunk copies from its Batch. */
export const itemSettings = {
  handler: Type.Optional(
    Type.String({
      description:
        "Function in `source` to call with each item, as `module.function`. Dependencies are installed as for a Function.",
      minLength: 1,
      maxLength: 512,
    }),
  ),
  itemTimeout: Type.Optional(Duration("Maximum duration of one attempt of an item. If not set, there is no limit.")),
  backoffLimitPerIndex: Type.Optional(
    Type.Integer({ description: "Number of times to retry a failed item. Defaults to 0.", minimum: 0, maximum: 100 }),
  ),
  keepFiles: Type.Optional(
    Type.Boolean({
      description:
        "If true, each item runs in a separate working directory. The files that it has created or changed there are stored with its result.",
    }),
  ),
};

export const KeptResults = Type.Object({
  batchUid: Type.String({ description: "UID of the earlier Batch.", maxLength: 64 }),
  segments: PackedIndexes("Numbers of its stored files that have the results.", maxPackedLength),
});
export type KeptResults = Static<typeof KeptResults>;

export const ChunkSpec = Type.Object(
  {
    number: Amount("Number of the chunk in its Batch."),
    attempt: Amount("Attempt of the Batch to which the chunk belongs."),
    indexes: PackedIndexes("Indexes of the items."),
    items: Type.Optional(Described(Items, "List of items. An inline list has only the items of this chunk.")),
    ...itemSettings,
    interpreter: Type.Optional(
      AtomicList(Type.String({ maxLength: 4096 }), {
        description: "Command that runs a script that has no shebang line.",
        maxItems: 32,
      }),
    ),
    store: Type.Optional(
      Type.String({
        description:
          "Location of the artifact store for the results. The chunk runs only on a Pod that has this store.",
        maxLength: 4096,
      }),
    ),
    timeSliceMs: Amount("Number of milliseconds after which the chunk starts no more items."),
    maxFailed: Type.Optional(Amount("The chunk starts no more items when more than this number have failed.")),
    exactOutput: Type.Optional(
      Type.Boolean({ description: "If true, an item fails if its standard output is truncated, masked or not UTF-8." }),
    ),
    usesFiles: Type.Optional(
      Type.Boolean({
        description:
          "Set only during an upgrade, by a controller that requires the confirmation in `status.chunk.usesFiles`.",
      }),
    ),
    combine: Type.Optional(
      Type.Object(
        {
          completions: Amount("Number of items."),
          failed: PackedIndexes("Indexes of the failed items.", maxPackedLength),
          segments: PackedIndexes("Numbers of the stored files that have the results.", maxPackedLength),
        },
        { description: "If set, the chunk has no items, and stores these results as artifacts." },
      ),
    ),
    copy: Type.Optional(
      Described(KeptResults, "If set, the chunk has no items, and copies the successful results of an earlier Batch."),
    ),
  },
  { description: "Runs the program once for each of some items of a Batch. Only the controller can set this field." },
);
export type ChunkSpec = Static<typeof ChunkSpec>;

export const ChunkReport = Type.Object(
  {
    succeeded: PackedIndexes("Indexes of the items that succeeded."),
    failed: PackedIndexes("Indexes of the items that failed."),
    held: PackedIndexes("Indexes of the items that the chunk is still executing. It does not start any others."),
    segments: Amount("Number of files with results that the chunk has stored."),
    startupMs: Amount("Number of milliseconds that the program took to load."),
    workMs: Amount("Number of milliseconds that the finished items took."),
    usesFiles: Type.Optional(Type.Boolean({ description: "Confirms that the agent has applied `usesFiles`." })),
    listed: Type.Optional(ListedItems),
    artifacts: Type.Optional(CombinedArtifacts),
    copied: Type.Optional(Type.Boolean({ description: "Confirms that the agent has applied `copy`." })),
    reads: Type.Optional(Reads),
  },
  { description: "Items that a chunk of a Batch has finished, and whose results are stored." },
);
export type ChunkReport = Static<typeof ChunkReport>;
