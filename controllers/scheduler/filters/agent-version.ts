import type { Filter, Verdict } from "../framework.ts";

const tooOld: Verdict = { reason: "NoReadyPods", message: "from a kruntimes release that is too old for this Run" };

/** An older agent would ignore some fields of the Run, and could still report success. */
export const agentVersion: Filter = {
  name: "agent-version",
  filter: (run, pod) => ((pod.view?.agentVersion ?? 0) < run.agentVersion ? tooOld : undefined),
};
