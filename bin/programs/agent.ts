/** The agent with its add-ons. It has a separate build (see scripts/build/pod-programs.ts). */
import { loadAddOns } from "../../add-ons/index.ts";
import { start as startAgent } from "../../runtime/agent/start.ts";

export const start = (args: readonly string[]): Promise<void> => startAgent(args, () => loadAddOns("agent"));
