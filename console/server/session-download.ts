import { PassThrough, type Readable } from "node:stream";
import { failure, StatusError } from "#kube/transport.ts";
import { drained } from "#process/drained.ts";
import { SessionConnection } from "#sdk/sessions/connection.ts";
import { OperationFailedError, SessionEndedError } from "#sdk/sessions/errors.ts";
import type { Clock, Random } from "#system/ports.ts";
import { whileAuthorized } from "./artifact-stream.ts";
import type { Caller } from "./authentication.ts";
import { connectToSession, type SessionRef, sessionPermission } from "./session-access.ts";

interface Deps {
  readonly caller: Caller;
  readonly clock: Clock;
  readonly random: Random;
  /** Ends the download. It must be aborted when the response has closed. */
  readonly signal: AbortSignal;
}

/**
 * Streams a file of a session, for as long as the caller may connect to the session. Resolves when the first bytes have
 * arrived. A later failure destroys the stream, so that browsers report a failed download.
 *
 * @throws StatusError
 */
export async function streamSessionFile(
  session: SessionRef,
  path: string,
  { caller, clock, random, signal }: Deps,
): Promise<Readable> {
  signal.throwIfAborted();
  const connection = new SessionConnection({
    clock,
    random,
    open: (stop) => connectToSession(caller.client, session, stop),
    getEndReason: async () => `session ${session.name} is not ready`,
  });
  const reading = connection.begin(random.uuid(), { readFile: { path } });
  const permissions = ["get", "create"].map((verb) => sessionPermission(verb, session));
  const cancelChecks = whileAuthorized(caller, permissions, clock, (error) => reading.abandon(error));
  const body = new PassThrough().on("error", () => {});
  signal.addEventListener("abort", () => {
    cancelChecks();
    reading.abandon(signal.reason);
    connection.close();
    body.destroy();
  });

  const first = Promise.withResolvers<void>();
  const copy = async () => {
    for await (const { data } of reading.output()) {
      first.resolve();
      if (!body.write(data)) await drained(body);
    }
  };

  Promise.all([copy(), reading.result]).then(
    () => {
      first.resolve();
      body.end();
    },
    (error: Error) => {
      first.reject(statusErrorOf(error));
      body.destroy(error);
    },
  );
  await first.promise;
  return body;
}

function statusErrorOf(error: Error): Error {
  if (error instanceof OperationFailedError) return new StatusError(failure(422, error.reason, error.message));
  return error instanceof SessionEndedError ? new StatusError(failure(409, "Conflict", error.message)) : error;
}
