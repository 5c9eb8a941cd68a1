/**
 * The built-in contexts of a session start without the `envs` of the sandbox, and variables such as PYTHONPATH only work at startup.
 * In a sandbox that has `envs`, the gateway therefore replaces each built-in context with a hidden context.
 */
import type { SessionOperation } from "#api/session-api.ts";
import type { CodeLanguage } from "#api/sessions/code.ts";
import type { RemoteOperation } from "#sdk/sessions/remote-operation.ts";
import type { SandboxSession } from "./connections.ts";
import { hasFailed } from "./errors.ts";

const prefix = "e2b-default-";
const isBuiltIn = (name: string): name is CodeLanguage => name === "python" || name === "javascript";

export const isHiddenContext = (name: string): boolean => name.startsWith(prefix);

/** Starts an operation on the context that the SDK knows by this name. @throws OperationFailedError */
export async function beginInContext(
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
