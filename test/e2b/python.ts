import { join } from "node:path";
import { cachedPython } from "../support/data-python.ts";

const pins = join(import.meta.dirname, "requirements.txt");

/** Returns the directory of a `python3` that has E2B's published SDKs and the agent framework smolagents. */
export const e2bPython = (): Promise<string> => cachedPython("e2b", pins, ["-r", pins]);

/** The OpenAI Agents SDK requires older versions of E2B's SDKs, so it has a separate environment. */
export const openAiPython = (): Promise<string> =>
  cachedPython("openai", join(import.meta.dirname, "openai-requirements.txt"), ["openai-agents[e2b]"]);
