/**
 * Loads one handler and calls it for each message that comes; see worker-link.ts for the other side.
 *
 * Usage: worker.mjs SOCKET FILE FUNCTION, with the name and secret of the worker in KRUNTIME_WORKER.
 */
import { once } from "node:events";
import { connect } from "node:net";
import { resolve } from "node:path";
import { pathToFileURL } from "node:url";

/** An answer with its own HTTP status and headers. */
class Response {
  constructor(body = null, { status = 200, headers = {}, contentType } = {}) {
    this.body = body;
    this.status = status;
    this.headers = Symbol.iterator in headers ? Object.fromEntries(headers) : headers;
    this.contentType = contentType ?? Object.entries(this.headers).find(([name]) => /^content-type$/i.test(name))?.[1];
  }
}

const [path = "", file = "", name = ""] = process.argv.slice(2);
const worker = JSON.parse(process.env.KRUNTIME_WORKER ?? "{}");
delete process.env.KRUNTIME_WORKER;
process.argv.length = 2;

const socket = connect(path);
await once(socket, "connect");
socket.on("close", () => process.exit(0)); // the agent has left
socket.on("error", () => {});

function send(head, body = Buffer.alloc(0)) {
  const text = Buffer.from(JSON.stringify(head));
  const lengths = Buffer.allocUnsafe(8);
  lengths.writeUInt32BE(text.length, 0);
  lengths.writeUInt32BE(body.length, 4);
  socket.write(Buffer.concat([lengths, text, body]));
}

let held = Buffer.alloc(0);
/** Takes the next message: a call, or during a stream what its reader wants. */
let take = () => {};

socket.on("data", (chunk) => {
  held = held.length === 0 ? chunk : Buffer.concat([held, chunk]);
  while (held.length >= 8) {
    const bodyAt = 8 + held.readUInt32BE(0);
    const end = bodyAt + held.readUInt32BE(4);
    if (held.length < end) return;
    const head = JSON.parse(held.toString("utf8", 8, bodyAt));
    const body = held.subarray(bodyAt, end);
    held = held.subarray(end);
    take(head, body);
  }
});

const memory = () => process.resourceUsage().maxRSS * 1024;

/** Bytes go as they are, everything else as JSON. */
function encode(value) {
  if (value instanceof Uint8Array) return ["application/octet-stream", value];
  const text = JSON.stringify(value ?? null);
  if (text === undefined) throw new TypeError(`a ${typeof value} cannot be sent as JSON`);
  return ["application/json", Buffer.from(text)];
}

function decode(contentType = "application/json", body) {
  const kind = contentType.split(";")[0].trim().toLowerCase();
  if (kind === "application/json" || kind.endsWith("+json")) {
    return body.length === 0 ? null : JSON.parse(body.toString("utf8").replace(/^\uFEFF/, ""));
  }
  return kind.startsWith("text/") ? body.toString("utf8") : Buffer.from(body);
}

function fail(reason, message, trace) {
  if (trace) console.error(trace);
  const error = { type: "error", reason, message: message.slice(0, 4000), memory: memory() };
  send(trace ? { ...error, trace: trace.slice(0, 8000) } : error);
}

const describe = (error) => (error instanceof Error ? `${error.name}: ${error.message}` : String(error));
const traceOf = (error) => (error instanceof Error ? (error.stack ?? "") : "");

class TooLarge extends Error {}

function checked(body) {
  if (body.length > worker.maxAnswerBytes) throw new TooLarge(`the handler answered with ${body.length} bytes`);
  return body;
}

async function call(handler, head, body) {
  let event;
  try {
    event = decode(head.contentType, body);
  } catch (error) {
    fail("InvalidInput", `the body is not what its content type says: ${error.message}`);
    return;
  }
  try {
    const { id: callId, contentType, request = {} } = head;
    let result = handler(event, {
      method: "POST",
      path: "/",
      query: "",
      headers: {},
      ...request,
      callId,
      contentType,
      Response,
    });
    if (typeof result?.then === "function") result = await result;
    // By its tag: to name the global would load all of fetch into each worker.
    if (result?.[Symbol.toStringTag] === "Response") result = await fromFetch(result);
    const isStream = typeof result === "object" && result !== null && typeof result.next === "function";
    if (isStream && (result[Symbol.asyncIterator] || result[Symbol.iterator])) {
      await stream(result);
      return;
    }
    if (!(result instanceof Response)) {
      const [type, data] = encode(result);
      send({ type: "answer", contentType: type, memory: memory() }, checked(data));
      return;
    }
    const { status, headers } = result;
    const isText = typeof result.body === "string" && result.contentType !== undefined;
    const [type, data] = isText ? [result.contentType, Buffer.from(result.body)] : encode(result.body);
    const answer = { type: "answer", contentType: result.contentType ?? type, status, headers, memory: memory() };
    send(answer, checked(data));
  } catch (error) {
    if (error instanceof TooLarge) fail("AnswerTooLarge", error.message);
    else fail("HandlerFailed", describe(error), traceOf(error));
  }
}

async function fromFetch(response) {
  const own = new Response(Buffer.from(await response.arrayBuffer()), response);
  // What was fetched is decoded already.
  if (response.url !== "") delete own.headers["content-encoding"];
  return own;
}

async function stream(items) {
  for await (const item of items) {
    const [contentType, data] = encode(item);
    send({ type: "chunk", contentType }, checked(data));
    const whenCalled = take;
    const wish = new Promise((answered) => {
      take = answered;
    });
    const { type } = await wish;
    take = whenCalled;
    if (type === "stop") break;
  }
  send({ type: "end", memory: memory() });
}

send({ type: "hello", worker: worker.name, secret: worker.secret });
try {
  const module = await import(pathToFileURL(resolve(file)).href);
  const handler = module[name] ?? module.default?.[name];
  if (typeof handler !== "function") throw new TypeError(`${file} exports no function ${JSON.stringify(name)}`);
  take = (head, body) => void call(handler, head, body);
  send({ type: "ready" });
} catch (error) {
  fail("HandlerFailed", `the handler ${name} of ${file} cannot be loaded: ${describe(error)}`, traceOf(error));
}
