import type { EnvVar, RunArtifactInput } from "#api/kinds/run-inputs.ts";
import { workflowSecrets } from "#api/labels.ts";
import type { StepRunSpec } from "#workflows/children/run.ts";
import type { AvailableArtifact } from "#workflows/step-runner/protocol.ts";
import { launch } from "../runner/launch.ts";
import { cacheScopes, trialScopes } from "./cache-scopes.ts";
import type { RunnerCall } from "./request.ts";

export interface RunnerInputs {
  /** The variables of the Run, including its secrets. */
  readonly env: EnvVar[];
  /** The variables that override those which earlier steps have exported. */
  readonly ownEnv?: string[];
  readonly artifacts?:
    | { readonly available: readonly AvailableArtifact[]; readonly inputs: RunArtifactInput[] }
    | undefined;
  /** Whether the step belongs to a trial. */
  readonly isTrial?: boolean;
}

/**
 * Returns the part of a Run's spec that starts the step runner.
 *
 * @throws Error if the request is too large
 */
export function runnerSpec(
  { request, timeout }: RunnerCall,
  { env, ownEnv = [], artifacts, isTrial }: RunnerInputs,
): StepRunSpec {
  const regular = cacheScopes(request, env.find(({ name }) => name === "RUNNER_SOURCE")?.value);
  const scopes = regular && isTrial ? trialScopes(regular) : regular;
  // GitHub steps read each other's outputs from the job's files. Only the outputs of the job must be exact in the
  // status.
  const maskOutputs = !request.native && request.task.phase !== "complete";
  const shared = {
    maskedSecret: workflowSecrets,
    ...(maskOutputs && { maskOutputs }),
    ...(ownEnv.length > 0 && { ownEnv }),
  };
  return {
    ...launch({ ...request, ...(artifacts && { artifacts: artifacts.available }) }),
    mode: { task: { shared, ...(scopes && { cache: { scopes } }) } },
    ...(env.length > 0 && { env }),
    ...(timeout !== undefined && { timeout }),
    ...(artifacts !== undefined && artifacts.inputs.length > 0 && { artifactInputs: artifacts.inputs }),
  };
}
