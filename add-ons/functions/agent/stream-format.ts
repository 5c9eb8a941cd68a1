import { encodeStreamFrame, frameTypes, framingHeader, framingVersion } from "#api/functions/stream.ts";
import type { ApiStatus } from "#api/meta.ts";
import type { FunctionResponse } from "#runtime/agent/workers/call.ts";

/** How a streamed response is written for one caller. */
export interface StreamFormat {
  readonly headers: Readonly<Record<string, string>>;
  /** If false, the caller recognizes a failure only by a response that is incomplete. */
  readonly isFramed: boolean;
  chunk(bytes: Buffer): Buffer;
  /** The last bytes of the body. */
  end(failure?: ApiStatus): Buffer;
}

const noBytes = Buffer.alloc(0);
const dataField = Buffer.from("data: ");
const newline = Buffer.from("\n");
const blankLine = Buffer.from("\n\n");

export function streamFormat(response: FunctionResponse, request: Readonly<Record<string, unknown>>): StreamFormat {
  const plain = plainFormat(response, String(request.accept ?? ""));
  // HTTP clients would decompress the frames instead of their payload.
  if (request[framingHeader] !== framingVersion || response.headers?.["content-encoding"] !== undefined) return plain;
  return {
    headers: { ...plain.headers, [framingHeader]: framingVersion },
    isFramed: true,
    chunk: (bytes) => encodeStreamFrame(frameTypes.data, plain.chunk(bytes)),
    end: (failure) => encodeStreamFrame(frameTypes.end, failure ? Buffer.from(JSON.stringify(failure)) : noBytes),
  };
}

function plainFormat({ contentType, isRaw }: FunctionResponse, accept: string): StreamFormat {
  const format = (type: string, chunk: StreamFormat["chunk"], end: StreamFormat["end"] = () => noBytes) => ({
    headers: { "content-type": type },
    isFramed: false,
    chunk,
    end,
  });
  if (isRaw || contentType !== "application/json") return format(contentType, (bytes) => bytes);
  if (!accept.includes("text/event-stream"))
    return format("application/x-ndjson", (item) => Buffer.concat([item, newline]));
  return format(
    "text/event-stream",
    (item) => Buffer.concat([dataField, item, blankLine]),
    (failure) => (failure ? Buffer.from(`event: error\ndata: ${JSON.stringify(failure)}\n\n`) : noBytes),
  );
}
