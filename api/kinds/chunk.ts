/** The schemas that a Batch shares with its chunks. A chunk is a Run that executes some items of a Batch, one after another. */
import { type Static, Type } from "@sinclair/typebox";
import { maxInlineItemsBytes } from "../batch-limits.ts";
import { AtomicList, Described, Duration, Enum } from "../schema.ts";
import { UploadRef } from "../upload-api.ts";

/** A set in the format of packed-indexes.ts. The default limit fits any set of one chunk. */
export const PackedIndexes = (description: string, maxLength = 131_072) =>
  Type.String({ description: `${description} A set with many ranges is compressed.`, maxLength });

export const Amount = (description: string) => Type.Integer({ description, minimum: 0, format: "int32" });

export const Items = Type.Object(
  {
    inline: Type.Optional(
      Type.String({ description: "The items, one per line.", minLength: 1, maxLength: maxInlineItemsBytes }),
    ),
    upload: Type.Optional(
      Type.Object(UploadRef.properties, {
        description: "A file with one item per line that was uploaded to the Runtime's artifact store.",
      }),
    ),
    format: Type.Optional(
      Enum(["Lines", "JSON"], {
        description:
          "With `Lines`, each line is a string. With `JSON`, each line is a JSON value. Defaults to `Lines`.",
      }),
    ),
  },
  {
    description: "List of items. If not set, the items are the indexes, starting at 0.",
    "x-kubernetes-validations": [
      { rule: "has(self.inline) != has(self.upload)", message: "exactly one of inline and upload must be set" },
    ],
  },
);
export type Items = Static<typeof Items>;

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
};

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
  },
  { description: "Items that a chunk of a Batch has finished, and whose results are stored." },
);
export type ChunkReport = Static<typeof ChunkReport>;
