/**
 * Replaces the entry points of the agent and the executor in the compiled programs. Every new Pod starts both, so each
 * has a separate build with bytecode (see scripts/build/pod-programs.ts).
 */
import { chunkLoader } from "../../system/code-cache.ts";

type Start = (args: readonly string[]) => Promise<void>;

const load = (name: string) =>
  chunkLoader(`${import.meta.dirname}/${name}`)("./main.cjs") as { start: Start; main: Start };

/** Replaces `agent.ts`. */
export const start: Start = (args) => load("agent").start(args);

/** Replaces `runtime/executor/command.ts`. */
export const main: Start = (args) => load("executor").main(args);
