/** Validates an Execute request. It is pure, and used by both the executor and its simulated double. */
import { type ExecuteRequest, InvalidExecuteRequestError } from "#runtime/executor-client.ts";

/**
 * Rejects requests that could not start on any machine. A missing directory or program is not rejected here, because
 * that is the outcome of the execution.
 *
 * @throws {InvalidExecuteRequestError} naming the first invalid field and how to fix it.
 */
export function checkRequest(request: ExecuteRequest): void {
  if (request.runUid === "" || request.runUid.length > 256) reject("runUid", "must be 1 to 256 characters");

  checkText("runUid", request.runUid);
  if (!Number.isInteger(request.attempt) || request.attempt < 1) reject("attempt", "must be a positive integer");

  checkPath("workingDir", request.workingDir);
  if (request.script !== undefined) checkPath("script", request.script);

  request.interpreter?.forEach((word, index) => {
    checkText(`interpreter[${index}]`, word);
  });
  request.args.forEach((arg, index) => {
    checkText(`args[${index}]`, arg);
  });
  if (request.script === undefined && (request.args[0] ?? "") === "") {
    reject("args", "must start with the name of a program when there is no script; set script or args");
  }

  checkText("pathPrefix", request.pathPrefix ?? "");
  for (const path of request.allowedPaths ?? []) checkPath("allowedPaths", path);
  for (const path of request.readOnlyPaths ?? []) checkPath("readOnlyPaths", path);
  checkVariables("env", request.env);
  checkVariables("platformEnv", request.platformEnv ?? {});
}

function checkVariables(field: string, variables: Readonly<Record<string, string>>): void {
  for (const [name, value] of Object.entries(variables)) {
    if (name === "" || name.includes("=")) reject(`${field}[${JSON.stringify(name)}]`, "needs a name without '='");

    checkText(`${field}[${JSON.stringify(name)}]`, name + value);
  }
}

function checkPath(field: string, path: string): void {
  checkText(field, path);
  if (!path.startsWith("/")) reject(field, `must be an absolute path, not ${JSON.stringify(path.slice(0, 64))}`);
}

/** The kernel ends arguments, names and paths at a zero byte, so anything after it would be silently lost. */
function checkText(field: string, text: string): void {
  if (text.includes("\0"))
    reject(field, "contains a NUL byte, which is not allowed in arguments, variables or paths; remove it");
}

function reject(field: string, problem: string): never {
  throw new InvalidExecuteRequestError(`${field} ${problem}`);
}
