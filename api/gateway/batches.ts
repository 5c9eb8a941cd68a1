/** The query and the response of the Results API, and the views of a Batch that the SDKs return. */
import { Type } from "@sinclair/typebox";
import { batchPhases } from "../kinds/batch.ts";
import { Closed, Count, Flag, type Infer, Model, Text } from "../schema/contract.ts";
import { Described, Enum, MapOf, Time } from "../schema/kind.ts";

export const ResultsQuery = Closed({
  order: Type.Optional(Enum(["index", "finished"], { description: "The order of the results. Defaults to `index`." })),
  indexes: Type.Optional(
    Type.String({ description: "Selects items, such as `0-4,7`.", minLength: 1, maxLength: 4096 }),
  ),
  failed: Type.Optional(Enum(["true", "false"], { description: "Whether to select only the items that failed." })),
  cursor: Type.Optional(Type.String({ description: "The cursor of the previous page.", maxLength: 8192 })),
  wait: Type.Optional(
    Enum(["true", "false"], { description: "Whether to wait up to a second if the Batch has no results yet." }),
  ),
  files: Type.Optional(
    Type.String({
      description: "Reads the contents of the items' files instead of results, as `SEGMENT.PAGE`. A page has 2 MiB.",
      pattern: "^[0-9]{1,9}\\.[0-9]{1,9}$",
      maxLength: 19,
      "x-expected": "two numbers in the form SEGMENT.PAGE",
    }),
  ),
});
export type ResultsQuery = Infer<typeof ResultsQuery>;

export const ResultsPage = Type.Object({
  results: Text("One ItemResult as JSON on each line."),
  cursor: Text("Pass this with the same query to read the next page."),
  more: Flag("Whether the next page has results already. Otherwise, wait until the Batch's status changes."),
  done: Flag("Whether the Batch has ended and this is the last page."),
  data: Type.Optional(Text("The page that `files` selects, in base64.")),
});
export type ResultsPage = Infer<typeof ResultsPage>;

export const ItemFile = Model("ItemFile", "A file that an item of a Batch has created or changed.", {
  path: Text("The path in the item's working directory, with `/` as the separator."),
  sizeBytes: Count("The size in bytes."),
  digest: Text("The SHA-256 digest of the content."),
  executable: Type.Optional(Type.Boolean({ description: "Whether the file is executable.", default: false })),
  segment: Count("The stored segment that has the content."),
  offset: Count("The position of the content in the segment."),
});
export type ItemFile = Infer<typeof ItemFile>;

export const ItemError = Model("ItemError", "Why an item of a Batch failed.", {
  reason: Enum(
    [
      "ExitNonZero",
      "HandlerFailed",
      "Timeout",
      "OutOfMemory",
      "WorkerFailed",
      "InvalidItem",
      "OutputsInvalid",
      "OutputsTooLarge",
      "FilesInvalid",
    ],
    { description: "A machine-readable reason, such as `ExitNonZero`, `HandlerFailed` or `Timeout`." },
  ),
  message: Text("A human-readable explanation."),
  item: Type.Optional(Text("The first 256 characters of the item.")),
  files: Type.Optional(
    Type.Array(ItemFile, { description: "The files that the item's last attempt left. They may be incomplete." }),
  ),
});
export type ItemError = Infer<typeof ItemError>;

export const ItemResult = Model("ItemResult", "The result of one item of a Batch.", {
  index: Count("The position of the item, starting at 0."),
  error: Type.Optional(
    Described(
      ItemError,
      "Why the item failed. The SDKs also set it if the item returned no value, and its standard output was truncated, masked or not UTF-8.",
    ),
  ),
  value: Type.Optional(Type.Unknown({ description: "The value that the handler returned." })),
  exitCode: Type.Optional(Type.Integer({ description: "The exit code of the command or script." })),
  outputs: Type.Optional(
    MapOf(Type.String(), { description: "The values that the item wrote to `$KRUNTIME_OUTPUTS`." }),
  ),
  stdout: Type.Optional(Type.String({ description: "The item's standard output, as UTF-8 text.", default: "" })),
  stderr: Type.Optional(Type.String({ description: "The item's standard error, as UTF-8 text.", default: "" })),
  truncated: Type.Optional(
    Type.Boolean({ description: "Whether standard output exceeded its limit.", default: false }),
  ),
  invalidUtf8: Type.Optional(
    Type.Boolean({
      description: "Whether standard output had bytes that are not UTF-8, which were replaced with U+FFFD.",
      default: false,
    }),
  ),
  attempts: Type.Optional(Type.Integer({ description: "How often the item was tried.", default: 1 })),
  masked: Type.Optional(
    Type.Array(Enum(["value", "outputs", "stdout", "stderr", "error"], { description: "The name of a field." }), {
      description: "The fields in which the value of a Secret was replaced with `***`.",
    }),
  ),
  input: Type.Optional(Text("The path of the item's input file, if the items are files.")),
  files: Type.Optional(Type.Array(ItemFile, { description: "The files that were kept, if the item succeeded." })),
});
export type ItemResult = Infer<typeof ItemResult>;

export const BatchInfo = Model("BatchInfo", "The state of a Batch at one point in time.", {
  name: Text("The name of the Batch."),
  phase: Enum(batchPhases, {
    description: "`Pending`, `Running`, `Suspended`, `Stopping`, `Succeeded`, `Failed` or `Cancelled`.",
  }),
  done: Flag("Whether the Batch has ended, and no retry is pending."),
  completions: Count("The number of items."),
  succeeded: Count("The number of items that succeeded."),
  failed: Count("The number of items that failed."),
  completedIndexes: Text("The items that succeeded, such as `0-4,7`. A list that is too long ends with `,...`."),
  failedIndexes: Text("The items that failed, in the same format."),
  reason: Type.Optional(Text("A machine-readable reason for the current state.")),
  message: Type.Optional(Text("A human-readable explanation of the current state.")),
  startTime: Type.Optional(Time("The time at which the current attempt started.")),
  completionTime: Type.Optional(Time("The time at which the Batch ended.")),
});
export type BatchInfo = Infer<typeof BatchInfo>;
