import { failure, StatusError } from "#kube/transport.ts";
import { type ArtifactEntry, fullName } from "./artifact-refs.ts";

/**
 * Returns the artifacts that a name can mean. An output of the Workflow takes precedence over the artifacts of jobs.
 */
export function artifactsNamed(entries: readonly ArtifactEntry[], name: string): ArtifactEntry[] {
  const output = entries.find(({ outputs }) => outputs?.includes(name));
  return output ? [output] : entries.filter((entry) => entry.name === name || fullName(entry) === name);
}

/**
 * Finds an artifact by its name or by `JOB/NAME`.
 *
 * @param holder the task or WorkflowRun, for messages
 * @throws StatusError 404 if there is no such artifact, or 400 if several jobs have one
 */
export function findArtifact(entries: readonly ArtifactEntry[], name: string, holder: string): ArtifactEntry {
  const found = artifactsNamed(entries, name);
  const [first, second] = found;
  if (first === undefined) {
    const message = `${holder} has no artifact ${name}; available artifacts: ${entries.map(fullName).join(", ") || "none"}`;
    throw new StatusError(failure(404, "NotFound", message));
  }

  if (second === undefined) return first;

  const message = `${holder} has several artifacts named ${name}; specify one of ${found.map(fullName).join(", ")}`;
  throw new StatusError(failure(400, "BadRequest", message));
}
