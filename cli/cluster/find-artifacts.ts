import { runs, workflowRuns } from "#api/resources.ts";
import { isForbidden, isNotFound } from "#kube/transport.ts";
import { type ArtifactEntry, artifactsOfRun, artifactsOfWorkflowRun } from "#sdk/artifacts/artifact-refs.ts";
import { artifactsNamed } from "#sdk/artifacts/find-artifact.ts";
import { noneUsed } from "#sdk/workflows/used-runs.ts";
import { readUsedRuns } from "#sdk/workflows/used-runs-watch.ts";
import { suggestion } from "../closest.ts";
import { CliError } from "../errors.ts";
import { exitCodes } from "../exit-codes.ts";
import type { ClusterContext } from "./context.ts";
import { readFailedStepArtifacts } from "./failed-step-artifacts.ts";
import { bareName } from "./object-name.ts";

type ListedArtifact = ArtifactEntry & { readonly failedStep?: string };

/**
 * Returns the artifacts of the Run with this name or, if there is no such Run, of the WorkflowRun and its failed steps.
 *
 * @throws StatusError 404 about the Run when there is neither
 */
export async function artifactsOf(text: string, { client, namespace }: ClusterContext): Promise<ListedArtifact[]> {
  const name = bareName(workflowRuns, bareName(runs, text));
  const ref = { name, namespace };
  try {
    return artifactsOfRun(await client.of(runs).get(ref));
  } catch (missing) {
    if (!isNotFound(missing)) throw missing;
    try {
      const run = await client.of(workflowRuns).get(ref);
      const used = await readUsedRuns(run, { client, namespace }).catch((error: unknown) =>
        isForbidden(error) ? noneUsed : Promise.reject(error),
      );
      return [...artifactsOfWorkflowRun(run), ...(await readFailedStepArtifacts(client, run, used))];
    } catch (error) {
      throw isNotFound(error) ? missing : error;
    }
  }
}

/** The name of an artifact on the command line. It includes the job, and the step if that step failed. */
export const longName = ({ name, job, failedStep }: ListedArtifact): string =>
  [job, failedStep, name].filter((part) => part !== undefined).join("/");

/** The artifact of a successful step takes precedence over a failed step's artifact with the same name. */
function matching(entries: readonly ListedArtifact[], name: string): ListedArtifact[] {
  const successful = entries.filter(({ failedStep }) => failedStep === undefined);
  const exact = entries.filter((entry) => longName(entry) === name);
  return [artifactsNamed(successful, name), exact].find((found) => found.length > 0) ?? artifactsNamed(entries, name);
}

/** Finds an artifact by name. @throws CliError unless exactly one artifact matches */
export function pickArtifact(entries: readonly ListedArtifact[], name: string, holder: string): ArtifactEntry {
  const found = matching(entries, name);
  const [first] = found;
  if (first !== undefined && found.length === 1) return first;
  const names = entries.map(longName);
  if (first !== undefined) {
    throw new CliError(`${holder} has more than one artifact named "${name}"`, {
      advice: `Specify ${found.map(longName).join(" or ")}.`,
    });
  }
  const there = names.length === 0 ? "It has no artifacts." : `Available artifacts: ${names.join(", ")}.`;
  throw new CliError(`${holder} has no artifact named "${name}"`, {
    advice: suggestion(name, [...names, ...entries.map((entry) => entry.name)]) ?? there,
    exitCode: exitCodes.refused,
  });
}
