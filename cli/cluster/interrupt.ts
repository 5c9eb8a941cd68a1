import { errorMessage } from "#util/error-message.ts";
import { wasAbortedBy } from "../aborted.ts";
import type { ClusterContext } from "./context.ts";
import { clusterError } from "./errors.ts";

/** A Run or WorkflowRun that the user is watching and can stop with Ctrl-C. */
export interface Ending {
  /** For example `Run hello`. */
  readonly what: string;
  /** The verb for the prompt and for the progress message: `Cancel`, `Cancelling`. */
  readonly verb: readonly [ask: string, doing: string];
  readonly end: () => Promise<unknown>;
  /** Called before and after the prompt, so that nothing else writes to the terminal during it. */
  readonly asking?: (begins: boolean) => void;
}

/**
 * Handles Ctrl-C. The first one prompts the user. The second one stops the run, as does the first if there is no terminal. One more
 * Ctrl-C exits without waiting.
 *
 * @param leaving aborted when the command should stop watching immediately
 * @returns a function that removes the handlers
 */
export function onInterrupt(ending: Ending, cluster: ClusterContext, leaving: AbortController): () => void {
  const { env } = cluster;
  const { what, verb, asking = () => {} } = ending;
  const answered = new AbortController();
  let ended = false;
  const end = async () => {
    if (ended) return;
    ended = true;
    answered.abort();
    const hint = wasAbortedBy(env.interrupted, "SIGINT") ? " Press Ctrl-C again to exit without waiting." : "";
    env.err.write(`${verb[1]} ${what}.${hint}\n`);
    try {
      await ending.end();
    } catch (thrown) {
      const error = await clusterError(thrown, cluster);
      const why = errorMessage(error);
      env.err.write(`krt: could not ${verb[0].toLowerCase()} ${what}: ${why}\n`);
      leaving.abort();
    }
  };
  const ask = async () => {
    asking(true);
    const question = `\n${verb[0]} ${what}? [y]es, [n]o, [d]etach and leave it running: `;
    let answer: string | undefined;
    do answer = (await env.ask(question, answered.signal))?.trim();
    while (answer !== undefined && !/^[ynd]/i.test(answer));
    asking(false);
    if (/^n/i.test(answer ?? "")) return;
    if (/^d/i.test(answer ?? "")) leaving.abort();
    else await end();
  };
  // Only Ctrl-C comes from a user who can answer.
  const interrupted = () => void (wasAbortedBy(env.interrupted, "SIGTERM", "SIGHUP") ? end() : ask());
  const forget = env.onSecondInterrupt(() => (ended ? leaving.abort() : void end()));
  env.interrupted.addEventListener("abort", interrupted, { once: true });
  if (env.interrupted.aborted) interrupted();
  return () => {
    forget();
    answered.abort();
    env.interrupted.removeEventListener("abort", interrupted);
  };
}
