import { parse } from "yaml";
import type { Surroundings } from "#workflows/github/model.ts";
import { translateWorkflow } from "#workflows/github/workflow.ts";

/** A cluster with a Runtime for each Ubuntu, and the secret TOKEN. */
export const cluster: Surroundings = {
  github: { sha: "abc" },
  isLocal: false,
  runner: {},
  hasSecret: (name) => name === "TOKEN",
  runtimeOf: (label) => (label.startsWith("ubuntu") ? label : undefined),
};

/**
 * A workflow file as a Workflow; `said` has its findings, a line each.
 * @param action the text of the action `./own`
 */
export function translate(text: string, around: Partial<Surroundings> = {}, action = "") {
  const made = translateWorkflow(parse(text), "ci.yml", { ...cluster, ...around }, (uses) =>
    uses === "./own" ? parse(action) : undefined,
  );
  return { ...made, said: made.findings.map(({ severity, path, message }) => `${severity} ${path}: ${message}`) };
}

/** What the steps of one job become, without the one that sets it up. */
export function translateSteps(steps: string, action = "") {
  const { spec, said } = translate(`jobs: {a: {runs-on: ubuntu, steps: [${steps}]}}`, {}, action);
  return { steps: spec.jobs.a?.steps?.slice(1) ?? [], said };
}
