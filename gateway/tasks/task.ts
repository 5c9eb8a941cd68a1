import type { RunRequest } from "#api/gateway/tasks.ts";
import { nameForKey, type Task } from "#api/gateway-api.ts";
import { hash8 } from "#api/hash.ts";
import { jsonEqual } from "#api/json.ts";
import type { Run, RunSpec } from "#api/kinds/run.ts";
import type { Unnamed } from "#api/meta.ts";
import { modeOf } from "#api/runs.ts";
import { failure, StatusError } from "#kube/transport.ts";

export function taskOf({ metadata, status = {} as NonNullable<Run["status"]> }: Run): Task {
  const {
    phase = "Pending",
    reason,
    message,
    exitCode,
    outputs = {},
    artifactRefs = [],
    startTime,
    completionTime,
  } = status;
  return {
    name: metadata.name,
    namespace: metadata.namespace ?? "",
    labels: metadata.labels ?? {},
    phase,
    done: completionTime !== undefined,
    succeeded: phase === "Succeeded",
    ...(reason !== undefined && { reason }),
    ...(message !== undefined && { message }),
    ...(exitCode !== undefined && { exitCode }),
    outputs,
    artifacts: artifactRefs.map(({ name, type, sizeBytes, digest, contentType }) => ({
      name,
      type,
      sizeBytes,
      digest,
      ...(contentType !== undefined && { contentType }),
    })),
    ...(startTime !== undefined && { startTime }),
    ...(completionTime !== undefined && { completionTime }),
  };
}

const digestAnnotation = "kruntimes.io/request-digest";

/**
 * Builds the Run for a submitted spec.
 *
 * @param key the caller's idempotency key. The same key yields the same name, so the API server itself admits only one Run.
 * @throws StatusError 400
 */
export function runOf(
  body: RunRequest,
  namespace: string,
  key: string | undefined,
  mode: "task" | "session",
): Unnamed<Run> {
  const spec = { ...(mode === "session" && { mode: { session: {} } }), ...body } as RunSpec;
  if (modeOf(spec) !== mode)
    throw badRequest(
      `mode: this route accepts only ${mode}s; use /tasks for tasks, /sessions for sessions, and /functions/NAME for functions`,
    );
  const name = key === undefined ? { generateName: `${mode}-` } : { name: nameForKey(mode, key) };
  const metadata = {
    ...name,
    namespace,
    annotations: { [digestAnnotation]: hash8(spec) },
  };
  return { metadata, spec };
}

/**
 * Checks that a Run was created by an earlier request with the same key. @throws StatusError 409 if that request had different
 * contents
 */
export function checkRepeated(before: Run, wanted: Unnamed<Run>): void {
  const digest = (run: Unnamed<Run>) => run.metadata.annotations?.[digestAnnotation];
  if (jsonEqual(digest(before), digest(wanted))) return;
  const message = "the Idempotency-Key was already used for a different task; use a new key for each task";
  throw new StatusError(failure(409, "Conflict", message));
}

const badRequest = (message: string) => new StatusError(failure(400, "BadRequest", message));
