/** Calls with values of JavaScript in place of bytes. */
import type { Gateway } from "#client/gateway/gateway.ts";
import { type CallAnswer, type CallOptions, callFunction } from "./functions.ts";

/** The function itself answered with an HTTP status of 400 or more. */
export class FunctionAnswerError extends Error {
  override readonly name = "FunctionAnswerError";
  readonly code: number;
  /** What it answered. */
  readonly answer: unknown;

  constructor(name: string, code: number, answer: unknown) {
    super(`function ${name} answered ${code}: ${typeof answer === "string" ? answer : JSON.stringify(answer)}`);
    this.code = code;
    this.answer = answer;
  }
}

const isBytes = (value: unknown): value is Uint8Array => value instanceof Uint8Array;

function jsonOf(input: unknown): Buffer {
  const text: string | undefined = input === undefined ? "" : JSON.stringify(input);
  if (text === undefined) throw new TypeError(`a ${typeof input} cannot be sent as JSON`);
  return Buffer.from(text);
}

async function send(gateway: Pick<Gateway, "send">, target: Target, input: unknown, options: CallOptions) {
  const { contentType = isBytes(input) ? "application/octet-stream" : "application/json" } = options;
  const bytes = isBytes(input) ? input : jsonOf(input);
  const answer = await callFunction(gateway, target, bytes, { ...options, contentType });
  if (answer.code >= 400) throw new FunctionAnswerError(target.name, answer.code, await readValue(answer));
  return answer;
}

interface Target {
  readonly namespace: string;
  readonly name: string;
}

/**
 * Calls a function with a value, or with bytes as they are.
 *
 * @returns its answer: JSON as a value, text as text, everything else as bytes; what it yields as an array
 * @throws StatusError when it has no answer (reasons HandlerFailed, CallTimeout, TooManyCalls and others), FunctionAnswerError
 */
export async function callWithValue(
  gateway: Pick<Gateway, "send">,
  target: Target,
  input: unknown,
  options: CallOptions = {},
): Promise<unknown> {
  return readValue(await send(gateway, target, input, options));
}

/**
 * Calls a function that yields, and gives each item when it comes; bytes and text come in pieces of any size, and a value that is
 * returned as the only item. Whoever stops reading ends the function.
 *
 * @throws as {@link callWithValue} does
 */
export async function* streamValues(
  gateway: Pick<Gateway, "send">,
  target: Target,
  input: unknown,
  options: CallOptions = {},
): AsyncGenerator<unknown> {
  const answer = await send(gateway, target, input, options);
  const type = mediaType(answer);
  if (type === "application/json") {
    const value = await readValue(answer);
    if (value !== undefined) yield value;
  } else if (type === "application/x-ndjson") yield* itemsIn(answer.body);
  else yield* type.startsWith("text/") ? textsIn(answer.body) : answer.body;
}

const mediaType = ({ contentType }: CallAnswer) => contentType.replace(/;.*/, "").trim().toLowerCase();

async function readValue(answer: CallAnswer): Promise<unknown> {
  const type = mediaType(answer);
  if (type === "application/x-ndjson") return Array.fromAsync(itemsIn(answer.body));
  const bytes = Buffer.concat(await Array.fromAsync(answer.body));
  if (type === "application/json") return bytes.length === 0 ? undefined : JSON.parse(bytes.toString("utf8"));
  return type.startsWith("text/") ? bytes.toString("utf8") : bytes;
}

async function* textsIn(body: CallAnswer["body"]): AsyncGenerator<string> {
  const decoder = new TextDecoder();
  for await (const chunk of body) yield decoder.decode(chunk, { stream: true });
}

async function* itemsIn(body: CallAnswer["body"]): AsyncGenerator<unknown> {
  let rest = "";
  for await (const text of textsIn(body)) {
    const lines = (rest + text).split("\n");
    rest = lines.pop() ?? "";
    for (const line of lines) if (line !== "") yield JSON.parse(line);
  }
  if (rest !== "") yield JSON.parse(rest);
}
