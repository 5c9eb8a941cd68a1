import type { RunSpec } from "../kinds/run.ts";
import type { RunArtifactInput } from "../kinds/run-inputs.ts";

/**
 * The path of an initial input. Agents that do not know such inputs reject this path, so they cannot ignore the input.
 */
export const initialPath = ".";

/**
 * Returns the input that has the initial files of the working directory. Admission ensures that it is the first input.
 */
export function initialInputOf({ artifactInputs }: Pick<RunSpec, "artifactInputs">): RunArtifactInput | undefined {
  const first = artifactInputs?.[0];
  return first?.initial ? first : undefined;
}
