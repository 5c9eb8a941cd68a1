import type { RunArtifactInput, RunSpec } from "#api/kinds/run.ts";
import type { Runtime } from "#api/kinds/runtime.ts";
import { workflowSecrets } from "#api/labels.ts";
import type { AvailableArtifact } from "../contract.ts";
import { launch } from "../runner/launch.ts";
import type { RunnerCall } from "./request.ts";
import { secretVariable } from "./secrets.ts";

/** Returns whether the Runs of a Runtime can read the workflow Secret. */
export const hasSecrets = ({ spec }: Runtime): boolean => spec.secrets?.includes(workflowSecrets) === true;

/**
 * Returns the part of a Run's spec that starts the step runner. As on GitHub, a secret that does not exist is empty.
 *
 * @param variables the environment variables that configure the step runner
 * @throws Error if the request is too large
 */
export function runnerSpec(
  { request, secretKeys, timeout }: RunnerCall,
  runtime: Runtime,
  variables: Readonly<Record<string, string>>,
  artifacts?: { readonly available: readonly AvailableArtifact[]; readonly inputs: RunArtifactInput[] },
): Omit<RunSpec, "runtime" | "workspace"> {
  const env = [
    ...Object.entries(variables).map(([name, value]) => ({ name, value })),
    ...(hasSecrets(runtime) ? secretKeys.map((key) => secretVariable(key, true)) : []),
  ];
  return {
    ...launch({ ...request, ...(artifacts && { artifacts: artifacts.available }) }),
    mode: { task: { shared: { maskedSecret: workflowSecrets } } },
    ...(env.length > 0 && { env }),
    ...(timeout !== undefined && { timeout }),
    ...(artifacts !== undefined && artifacts.inputs.length > 0 && { artifactInputs: artifacts.inputs }),
  };
}
