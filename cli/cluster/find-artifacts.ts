import { runs, workflowRuns } from "#api/resources.ts";
import { isNotFound } from "#kube/transport.ts";
import { type ArtifactEntry, artifactsOfRun, artifactsOfWorkflowRun } from "#sdk/artifacts/artifact-refs.ts";
import { artifactsNamed } from "#sdk/artifacts/find-artifact.ts";
import { suggestion } from "../closest.ts";
import { CliError } from "../errors.ts";
import { exitCodes } from "../exit-codes.ts";
import type { ClusterContext } from "./context.ts";
import { bareName } from "./object-name.ts";

/**
 * Returns the artifacts of the Run with this name or, if there is no such Run, of the WorkflowRun.
 *
 * @throws StatusError 404 about the Run when there is neither
 */
export async function artifactsOf(text: string, { client, namespace }: ClusterContext): Promise<ArtifactEntry[]> {
  const name = bareName(workflowRuns, bareName(runs, text));
  const ref = { name, namespace };
  try {
    return artifactsOfRun(await client.of(runs).get(ref));
  } catch (missing) {
    if (!isNotFound(missing)) throw missing;
    try {
      return artifactsOfWorkflowRun(await client.of(workflowRuns).get(ref));
    } catch (error) {
      throw isNotFound(error) ? missing : error;
    }
  }
}

/** The name of an artifact on the command line. It includes the job for an artifact of a WorkflowRun. */
export const longName = ({ name, job }: ArtifactEntry): string => (job === undefined ? name : `${job}/${name}`);

/** Finds an artifact by name. @throws CliError unless exactly one artifact matches */
export function pickArtifact(entries: readonly ArtifactEntry[], name: string, holder: string): ArtifactEntry {
  const found = artifactsNamed(entries, name);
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
