/**
 * The requirements for an executor, as checks. {@link runConformance} runs them against a socket, such as the socket of
 * an executor in another image. The real and simulated executors pass the same checks in their tests.
 */

import { mkdirSync } from "node:fs";
import type { ExecutorClient } from "#runtime/executor-client.ts";
import { connectExecutor } from "#runtime/link/connect.ts";
import { cancelChecks } from "#runtime/testing/conformance-cancel.ts";
import type { Check, Subject } from "#runtime/testing/conformance-check.ts";
import { executeChecks } from "#runtime/testing/conformance-execute.ts";
import { watchChecks } from "#runtime/testing/conformance-watch.ts";
import { writeShellProgram } from "#runtime/testing/shell-program.ts";
import { systemClock } from "#system/clock.ts";
import { type Clock, sleep } from "#system/ports.ts";

export const checks: readonly Check[] = [...executeChecks, ...watchChecks, ...cancelChecks];

export interface CheckResult {
  readonly name: string;
  /** Absent when the check passed. */
  readonly error?: Error;
}

/** A working server passes each check within a second or two. */
const checkDeadlineMs = 20_000;

/**
 * Runs the checks sequentially.
 *
 * @param directory where programs are written. The server must see it at the same path, and its container needs `sh`
 * and `cat`.
 * @param wanted selects the checks to run. Defaults to all.
 */
export async function runConformance(
  socketPath: string,
  directory: string,
  wanted: (check: Check) => boolean = () => true,
): Promise<readonly CheckResult[]> {
  const client = connectExecutor(socketPath);
  const subject = shellSubject(client, directory);
  const results: CheckResult[] = [];
  for (const check of checks.filter(wanted)) {
    const error = await withDeadline(check.run(subject), systemClock);
    results.push(error === undefined ? { name: check.name } : { name: check.name, error });
  }

  client.close();
  return results;
}

/** Wraps a server that runs real processes. Programs are written as shell scripts under `directory`. */
export function shellSubject(client: ExecutorClient, directory: string): Subject {
  const unique = crypto.randomUUID();
  let nextId = 0;
  return {
    client,
    async request(program, id = {}) {
      const { bootId } = await client.health();
      const number = nextId++;
      const checkDirectory = `${directory}/${unique}/${number}`;
      mkdirSync(checkDirectory, { recursive: true });
      const ids = { runUid: id.runUid ?? `conformance-${unique}-${number}`, attempt: id.attempt ?? 1 };
      const common = { ...ids, bootId, workingDir: checkDirectory, env: {} };
      if (program.startFailure !== undefined) return { ...common, args: [`${checkDirectory}/no-such-program`] };
      return {
        ...common,
        interpreter: ["sh"],
        script: writeShellProgram(`${checkDirectory}/program`, program),
        args: [],
      };
    },
  };
}

async function withDeadline(check: Promise<void>, clock: Clock): Promise<Error | undefined> {
  const finished = new AbortController();
  const timeout = sleep(clock, checkDeadlineMs, finished.signal).then(
    () => new Error(`took longer than ${checkDeadlineMs} ms`),
  );
  const outcome = check.then(
    () => undefined,
    (error) => (error instanceof Error ? error : new Error(String(error))),
  );
  return await Promise.race([outcome, timeout]).finally(() => finished.abort());
}
