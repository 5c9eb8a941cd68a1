/**
 * The code interpreter of a session. The agent and the interpreter do the work, and this module collects their events.
 */

import type { SessionOperation, SessionResult } from "#api/sessions/api.ts";
import type { CodeContext, CodeError, CodeEvent } from "#api/sessions/code.ts";
import { millisecondsOf } from "#sdk/durations.ts";
import { rejectUnknownOptions } from "#sdk/options.ts";
import { decodeJson } from "#util/exact-json.ts";
import { tryOrUndefined } from "#util/fallback.ts";
import type { CodeExecution, CodeInterpreter, CodeResult, RunCodeOptions } from "./code.ts";
import { withOutput } from "./errors.ts";
import type { RemoteOperation } from "./remote-operation.ts";

/** The maximum size of the output and the results of one call. */
const maxOutputBytes = 64 * 1024 * 1024;

const runCodeOptions = ["language", "context", "env", "timeoutSeconds", "signal", "onStdout", "onStderr", "onResult"];

const nameOf = (context: CodeContext | string) => (typeof context === "string" ? context : context.name);

/** @param begin starts an operation, which the signal abandons */
export function codeInterpreter(
  begin: (content: SessionOperation, signal?: AbortSignal) => RemoteOperation,
): CodeInterpreter {
  // Encoding drops undefined values.
  const send = (name: keyof SessionOperation, fields: object, signal?: AbortSignal) =>
    begin({ [name]: fields }, signal);
  const manage = (name: keyof SessionOperation, context: CodeContext | string): Promise<SessionResult> =>
    send(name, { context: nameOf(context) }).result;
  return {
    async runCode(source, options = {}) {
      const { context, timeoutSeconds: _, signal, onStdout, onStderr, onResult, ...fields } = options;
      rejectUnknownOptions(options, runCodeOptions);
      signal?.throwIfAborted();
      const request = { source, ...fields, context: context && nameOf(context) };
      const ms = millisecondsOf(options, "timeout");
      const operation = send("runCode", { ...request, timeoutMs: ms && Math.ceil(ms) }, signal);
      return collect(operation, { signal, onStdout, onStderr, onResult });
    },
    async createContext(options = {}) {
      rejectUnknownOptions(options, ["name", "language", "directory", "env"]);
      return (await send("createContext", options).result).context as CodeContext;
    },
    listContexts: async () => (await send("listContexts", {}).result).contexts ?? [],
    restartContext: async (context = "python") => void (await manage("restartContext", context)),
    removeContext: async (context) => void (await manage("removeContext", context)),
    interrupt: async (context = "python") => void (await manage("interrupt", context)),
  };
}

async function collect(operation: RemoteOperation, options: RunCodeOptions): Promise<CodeExecution> {
  const output = { stdout: "", stderr: "" };
  const results: CodeResult[] = [];
  let formats: Record<string, string> = {};
  let error: CodeError | undefined;
  try {
    for await (const event of streamEvents(operation, output)) {
      options.signal?.throwIfAborted();
      if (event.type === "text") {
        output[event.stream] += event.text;
        await (event.stream === "stdout" ? options.onStdout : options.onStderr)?.(event.text);
      } else if (event.type === "part") formats[event.format] = (formats[event.format] ?? "") + event.text;
      else if (event.type === "error") error = event.error;
      else if (event.type === "result") {
        const result = resultOf(event, formats);
        formats = {};
        results.push(result);
        await options.onResult?.(result);
      }
    }

    const { executionCount = 0 } = await operation.result;
    return {
      ...output,
      results,
      text: results.findLast(({ isLastValue }) => isLastValue)?.text,
      error,
      executionCount,
    };
  } catch (failure) {
    operation.abandon(failure);
    throw withOutput(failure, output);
  }
}

async function* streamEvents(operation: RemoteOperation, output: object): AsyncGenerator<CodeEvent> {
  let size = 0;
  for await (const { data } of operation.output()) {
    size += data.byteLength;
    if (size > maxOutputBytes) {
      const message = `the code produced more than ${maxOutputBytes} bytes of output and was interrupted; write large data to a file`;
      throw Object.assign(new RangeError(message), output);
    }

    for (const line of data.toString().split("\n")) if (line !== "") yield JSON.parse(line);
  }
}

function resultOf(event: Extract<CodeEvent, { type: "result" }>, formats: Record<string, string>): CodeResult {
  const bytes = (base64: string | undefined) => (base64 === undefined ? undefined : Buffer.from(base64, "base64"));
  return {
    isLastValue: event.isLastValue,
    text: formats["text/plain"],
    html: formats["text/html"],
    markdown: formats["text/markdown"],
    svg: formats["image/svg+xml"],
    png: bytes(formats["image/png"]),
    jpeg: bytes(formats["image/jpeg"]),
    json: parseJson(formats["application/json"]),
    table: event.table,
    formats,
  };
}

/** The code may label any text as JSON. Such text stays available in `formats`. */
function parseJson(text: string | undefined): unknown {
  return tryOrUndefined(() => (text === undefined ? undefined : decodeJson(text)));
}
