/** The responses of the log API, and the report that the console extracts from a log. */
import { Type } from "@sinclair/typebox";
import type { ApiStatus } from "../meta.ts";
import { Count, type Infer, Resource, Text } from "../schema/contract.ts";
import { Enum, Time } from "../schema/kind.ts";

const Position = (description: string) => Type.Integer({ description, format: "int64" });

// These two schemas also appear in OpenAPI 2.0 and 3.0 documents, which have no `const`.
export const LogItem = Type.Object(
  {
    attempt: Position("The Run's attempt number, starting at 1."),
    seq: Type.Optional(
      Position("The position in the attempt's log, starting at 1. Absent in messages from the log service itself."),
    ),
    time: Time("When the output was written, in RFC 3339 format with microseconds."),
    stream: Enum(["stdout", "stderr", "system"], {
      description: "`system` records are messages from kruntimes, never output of the Run.",
    }),
    message: Text("The line without its newline. It is base64-encoded if `encoding` is set."),
    partial: Type.Optional(
      Type.Unsafe<true>({
        type: "boolean",
        description:
          "The line continues in the next record of the same stream, or it is the last line and has no newline.",
      }),
    ),
    encoding: Type.Optional(Enum(["base64"], { description: "Set if the output is not valid UTF-8." })),
    status: Type.Optional(
      Resource<ApiStatus>(
        "A Status on the last record of a stream that ended before the Run's log did. It explains why.",
      ),
    ),
    cursor: Type.Optional(
      Text("An opaque value that you pass back to resume after this record. Present when the log is followed."),
    ),
  },
  { description: "One record of a Run's log." },
);
export type LogItem = Infer<typeof LogItem>;

export const LogSnapshot = Type.Object(
  {
    items: Type.Array(LogItem, { description: "The records." }),
    cursor: Text("An opaque value that you pass back to resume after the last record."),
    complete: Type.Optional(
      Type.Unsafe<true>({
        type: "boolean",
        description: "Set on the last page of a finished log, so that you need not request an empty page.",
      }),
    ),
  },
  { description: "The log of a Run. It contains only the output of that Run's program." },
);
export type LogSnapshot = Infer<typeof LogSnapshot>;

export const Excerpt = Type.Object({
  text: Text("The message."),
  line: Count("The number of the log line that the message comes from."),
});
export type Excerpt = Infer<typeof Excerpt>;

export const Annotation = Type.Object({ ...Excerpt.properties, level: Enum(["error", "warning", "notice"]) });
export type Annotation = Infer<typeof Annotation>;

export const FinalMessage = Type.Object({ ...Excerpt.properties, stream: Enum(["stdout", "stderr"]) });
export type FinalMessage = Infer<typeof FinalMessage>;

export const LogReport = Type.Object({
  annotations: Type.Array(Annotation, {
    description: "The first `::error::`, `::warning::` and `::notice::` lines, up to 10 of each level.",
  }),
  omitted: Count("The number of annotations beyond that limit."),
  likelyErrors: Type.Array(Excerpt, {
    description:
      "The last ordinary lines that look like the error message of a compiler, a test runner or an interpreter.",
  }),
  finalMessages: Type.Array(FinalMessage, {
    description:
      "The last message of each stream, without stack traces and closing remarks. The likelier error is first.",
  }),
  lastLine: Type.Optional(
    Type.Object(Excerpt.properties, {
      description: "The last message of standard error or, if there is none, of standard output.",
    }),
  ),
  summary: Type.Optional(Text("The Markdown that the step wrote to `$KRUNTIME_STEP_SUMMARY`.")),
});
export type LogReport = Infer<typeof LogReport>;
