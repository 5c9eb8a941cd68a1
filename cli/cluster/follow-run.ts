import { errorMessage } from "#api/error-message.ts";
import type { Run } from "#api/kinds/run.ts";
import { DeletedError } from "#kube/watch-object.ts";
import { fromStart } from "#sdk/logs/logs.ts";
import { cancelRun, waitForRun } from "#sdk/runs/runs.ts";
import { printable } from "#sdk/text.ts";
import { CliError } from "../errors.ts";
import { type ExitCode, exitCodes } from "../exit-codes.ts";
import { clusterError } from "./errors.ts";
import { onInterrupt } from "./interrupt.ts";
import { ItemWriter } from "./item-writer.ts";
import { adviceFor, endOf, exitCodeOf } from "./run-end.ts";
import { isMissing, readLog } from "./run-logs.ts";
import type { Session } from "./session.ts";
import { tell } from "./several.ts";
import { shellAdvice } from "./shell-advice.ts";

/** Shows what a Run prints until it has ended. @returns what `krt run` exits with */
export async function followRun(run: Run, session: Session): Promise<ExitCode> {
  const { env } = session;
  const { name } = run.metadata;
  const leaving = new AbortController();
  const ending = {
    what: `Run ${name}`,
    verb: ["Cancel", "Cancelling"] as const,
    end: () => cancelRun(name, undefined, session),
  };
  const stopAsking = onInterrupt(ending, session, leaving);
  const output = showOutput(name, session, leaving.signal);
  try {
    let told: string | undefined;
    const onChange = ({ status }: Run) => {
      const why = status?.phase === "Pending" ? status.reason : undefined;
      if (why !== undefined && why !== told)
        env.err.write(`Run ${name} is waiting: ${why}: ${printable(status?.message ?? "")}\n`);
      told = why;
    };
    const ended = await waitForRun(name, { onChange, signal: leaving.signal }, session);
    await output;
    if (ended === undefined) {
      env.err.write(
        `Run ${name} continues in the background. To follow its output, run \`${env.invokedAs} logs -f ${name}\`.\n`,
      );
      return exitCodes.interrupted;
    }
    if (ended.status?.phase !== "Succeeded") {
      const known = ended.status?.reason === "ExitNonZero" ? undefined : adviceFor(ended.status?.reason);
      const advice = shellAdvice(ended) ?? known;
      tell(env, new CliError(`Run ${name} ${endOf(ended)}`, advice === undefined ? {} : { advice }));
    }
    return exitCodeOf(ended);
  } catch (error) {
    if (!(error instanceof DeletedError)) throw error;
    throw new CliError(error.message, {
      exitCode: exitCodes.noExitCode,
      advice: "Another user or process deleted the Run.",
    });
  } finally {
    leaving.abort();
    stopAsking();
  }
}

/** A log that cannot be read is told, but the Run is what counts. */
async function showOutput(name: string, session: Session, signal: AbortSignal): Promise<void> {
  try {
    const options = { follow: true, cursor: fromStart };
    using writer = new ItemWriter(session.env);
    for await (const items of await readLog(name, options, session, signal)) {
      for (const item of items) writer.write(item);
    }
  } catch (thrown) {
    if (signal.aborted) return;
    // Of a Run that was deleted the watch tells.
    if (isMissing(thrown)) return;
    const error = await clusterError(thrown, session);
    session.env.err.write(`krt: cannot show the output of Run ${name}: ${errorMessage(error)}\n`);
  }
}
