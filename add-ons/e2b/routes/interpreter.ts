/** The HTTP API of E2B's code interpreter, on the interpreters of a session. */

import { Type } from "@sinclair/typebox";
import type { SessionOperation } from "#api/sessions/api.ts";
import type { CodeContext, CodeEvent, CodeLanguage } from "#api/sessions/code.ts";
import { OperationFailedError } from "#sdk/sessions/errors.ts";
import type { RemoteOperation } from "#sdk/sessions/remote-operation.ts";
import { errorMessage } from "#util/error-message.ts";
import type { SandboxSession } from "./connections.ts";
import { hasFailed, httpError, unsupported } from "./errors.ts";
import { ResultBuilder } from "./results.ts";
import { Variables } from "./sandbox.ts";
import { absolutePath, type SandboxRoutes } from "./sandbox-call.ts";

const Language = Type.Optional(Type.String());
const ExecuteRequest = Type.Object({
  code: Type.String(),
  context_id: Type.Optional(Type.String()),
  language: Language,
  env_vars: Type.Optional(Variables),
});
const ContextRequest = Type.Object({ language: Language, cwd: Type.Optional(Type.String()) });

/** The SDK enforces the caller's timeout by disconnecting, which interrupts the code. */
const maxTimeoutMs = 2 ** 31 - 1;

const languages = new Map<string, CodeLanguage>([
  ["python", "python"],
  ["javascript", "javascript"],
  ["js", "javascript"],
]);

function languageOf(name: string | undefined): { language?: CodeLanguage } {
  if (name === undefined) return {};

  const language = languages.get(name.trim().toLowerCase());
  if (language !== undefined) return { language };
  throw unsupported(`the language ${JSON.stringify(name)}`, "use python or javascript, or run a command");
}

const contextOf = ({ name, language, directory }: CodeContext) => ({ id: name, language, cwd: directory });

/**
 * E2B's Python SDK also splits lines at Unicode's line separators, so they are escaped.
 * @param message an object, or its JSON
 */
function lineOf(message: object | string): string {
  const json = typeof message === "string" ? message : JSON.stringify(message);
  return `${json.replace(/[\x85\u2028\u2029]/g, (char) => `\\u${char.charCodeAt(0).toString(16).padStart(4, "0")}`)}\n`;
}

const contextIn = (path: string) => path.split("/")[2] ?? "";

/** `ID` stands for the name of a context. */
export const interpreterRoutes: SandboxRoutes = {
  async "POST /execute"({ exchange, session, clock }) {
    const { code: source, context_id: name, language, env_vars: env = {} } = await exchange.readJson(ExecuteRequest);
    const runCode = { source, env, timeoutMs: maxTimeoutMs, ...languageOf(language) };
    const call = await beginInContext(session, name || (runCode.language ?? "python"), (context) => ({
      runCode: { ...runCode, context },
    }));
    exchange.begin({ "content-type": "application/x-ndjson" }, lineOf({ type: "keepalive" }));
    exchange.response.flushHeaders();
    const results = new ResultBuilder(session.reserve);
    try {
      for await (const { data } of call.output()) {
        const lines = Buffer.from(data).toString().split("\n").filter(Boolean);
        const messages = lines.flatMap((line) => messageOf(JSON.parse(line), results, clock.now()) ?? []);
        if (messages.length > 0) await exchange.write(messages.map(lineOf).join(""));
      }

      const { executionCount } = await call.result;
      exchange.response.end(lineOf({ type: "number_of_executions", execution_count: executionCount }));
    } catch (error) {
      if (!(error instanceof OperationFailedError)) throw error;

      exchange.response.end(lineOf({ type: "error", name: "InterpreterError", value: error.message, traceback: "" }));
    }
  },
  async "GET /contexts"({ exchange, session }) {
    const { contexts = [] } = await session.begin({ listContexts: {} }).result;
    exchange.send(200, contexts.filter(({ name }) => !isHiddenContext(name)).map(contextOf));
  },
  async "POST /contexts"({ exchange, session }) {
    const { language, cwd } = await exchange.readJson(ContextRequest);
    const createContext = { ...languageOf(language), directory: absolutePath(cwd), env: session.envs() };
    const { context } = await session.begin({ createContext }).result.catch((error: unknown) => {
      // The interpreter did not start, which the directory or the image explains.
      if (!hasFailed(error, "Lost")) throw error;
      throw httpError(400, `could not create a context in ${createContext.directory}: ${errorMessage(error)}`);
    });
    exchange.send(200, contextOf(context as CodeContext));
  },
  async "DELETE /contexts/ID"({ exchange, session }) {
    await beginInContext(session, contextIn(exchange.path), (context) => ({ removeContext: { context } }));
    exchange.send(200, {});
  },
  async "POST /contexts/ID/restart"({ exchange, session }) {
    await beginInContext(session, contextIn(exchange.path), (context) => ({ restartContext: { context } }));
    exchange.send(200, {});
  },
};

function messageOf(event: CodeEvent, results: ResultBuilder, now: number): object | string | undefined {
  switch (event.type) {
    case "text":
      return { type: event.stream, text: event.text, timestamp: Math.floor(now) * 1e6 };
    case "error":
      return { type: "error", name: event.error.name, value: event.error.message, traceback: event.error.traceback };
    case "part":
      results.add(event);
      return undefined;
    case "result":
      return results.finish(event);
  }
}

/**
 * The built-in contexts of a session start without the `envs` of the sandbox, and variables such as PYTHONPATH only
 * work at startup. In a sandbox that has `envs`, the gateway therefore replaces each built-in context with a hidden
 * context.
 */

const prefix = "e2b-default-";
const isBuiltIn = (name: string): name is CodeLanguage => name === "python" || name === "javascript";

const isHiddenContext = (name: string): boolean => name.startsWith(prefix);

/** Starts an operation on the context that the SDK knows by this name. @throws OperationFailedError */
async function beginInContext(
  session: SandboxSession,
  name: string,
  operationOn: (context: string) => SessionOperation,
): Promise<RemoteOperation> {
  const begin = async (context: string) => {
    const operation = session.begin(operationOn(context));
    if (!(await operation.started)) await operation.result;
    return operation;
  };

  if (session.sandbox.encryptedEnvs === undefined || !isBuiltIn(name)) return begin(name);

  const hidden = prefix + name;
  try {
    return await begin(hidden);
  } catch (error) {
    if (!hasFailed(error, "NotFound")) throw error;
  }

  const createContext = { name: hidden, language: name, env: session.envs() };
  await session.begin({ createContext }).result.catch((error: unknown) => {
    if (!hasFailed(error, "AlreadyExists")) throw error;
  });
  return begin(hidden);
}
