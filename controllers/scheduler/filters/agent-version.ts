import { oldestAgent } from "#api/runtimes/agent-version.ts";
import type { Filter, Verdict } from "../framework.ts";

const tooOld: Verdict = { reason: "NoReadyPods", message: `from a kruntimes release before ${oldestAgent.release}` };

export const agentVersion: Filter = {
  name: "agent-version",
  filter: (_, pod) => ((pod.view?.agentVersion ?? 0) < oldestAgent.version ? tooOld : undefined),
};
