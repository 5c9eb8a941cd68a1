/** Pure functions for the environment of a process, and the marks in it that identify its descendants. */
import type { ExecuteRequest, ExecutionId } from "#runtime/executor-client.ts";

/** Identifies the owner of a process by its attempt, and by the socket path of the executor that started it. */
export interface Marks extends ExecutionId {
  readonly executor: string;
}

const runUidName = "KRUNTIME_RUN_UID";
const attemptName = "KRUNTIME_ATTEMPT";
const executorName = "KRUNTIME_EXECUTOR";
const operationName = "KRUNTIME_OPERATION";

/**
 * Merges the container's, the user's and the platform's variables and the marks. Later values override earlier ones.
 */
export function environmentOf(
  request: ExecuteRequest,
  containerEnv: Readonly<Record<string, string | undefined>>,
  executor: string,
): Record<string, string | undefined> {
  return {
    ...containerEnv,
    ...request.env,
    ...(request.pathPrefix && {
      PATH: `${request.pathPrefix}:${request.env.PATH ?? containerEnv.PATH ?? "/usr/bin:/bin"}`,
    }),
    ...request.platformEnv,
    ...(request.deniesTmp && request.platformEnv?.TMPDIR && { JAVA_TOOL_OPTIONS: javaOptions(request, containerEnv) }),
    // The commands of a session share their platform variables, but not their directory.
    ...(request.platformEnv?.PWD !== undefined && { PWD: request.workingDir }),
    [runUidName]: request.runUid,
    [attemptName]: String(request.attempt),
    [executorName]: executor,
    ...(request.operation !== undefined && { [operationName]: request.operation }),
  };
}

/** The JVM ignores TMPDIR. The user's options come last, so they can override this property. */
function javaOptions(request: ExecuteRequest, containerEnv: Readonly<Record<string, string | undefined>>): string {
  const own = request.env.JAVA_TOOL_OPTIONS ?? containerEnv.JAVA_TOOL_OPTIONS ?? "";
  return `-Djava.io.tmpdir="${request.platformEnv?.TMPDIR}" ${own}`.trim();
}

/**
 * Returns the marks in an environment in the format of `/proc/PID/environ`, where each `NAME=value` item ends with a
 * zero byte.
 */
export function marksIn(environ: Buffer): Marks | undefined {
  const runUid = valueIn(environ, runUidName);
  const attempt = valueIn(environ, attemptName);
  const executor = valueIn(environ, executorName);
  if (runUid === undefined || attempt === undefined || executor === undefined) return undefined;

  const operation = valueIn(environ, operationName);
  return { runUid, attempt: Number(attempt), executor, ...(operation !== undefined && { operation }) };
}

/** Returns the first value of a name, as getenv does. */
function valueIn(environ: Buffer, name: string): string | undefined {
  const prefix = `${name}=`;
  for (let at = environ.indexOf(prefix); at >= 0; at = environ.indexOf(prefix, at + 1)) {
    if (at > 0 && environ[at - 1] !== 0) continue; // the end of a longer name, or part of a value

    const end = environ.indexOf(0, at);
    return environ.toString("utf8", at + prefix.length, end < 0 ? environ.length : end);
  }

  return undefined;
}
