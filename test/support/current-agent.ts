import { annotations } from "#api/labels.ts";
import { currentAgentVersion } from "#api/runtimes/agent-version.ts";

/** The annotations without which a Runtime Pod is too old to get work. */
export const currentAgent = { [annotations.agentVersion]: `${currentAgentVersion}` };
