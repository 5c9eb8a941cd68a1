import { type Files, isFilesError } from "#files/port.ts";
import { EntryBudget, walkArtifact } from "#runtime/artifacts/walk.ts";
import type { ArtifactLimits } from "#stores/artifact-limits.ts";
import { ArtifactInvalidError } from "#stores/port.ts";

const maxNamedLinks = 50;

/**
 * Returns log lines that name the symbolic links which are stored as copies, because a copied script can lose its
 * relative imports. An invalid artifact gets no line, because its upload reports the error.
 *
 * @param directory the directory in KRUNTIME_ARTIFACTS_DIR
 */
export async function describeReplacedLinks(
  files: Files,
  directory: string,
  limits: ArtifactLimits,
): Promise<string[]> {
  const artifacts = await files.list(directory, limits.artifacts + 1).catch(ignoreInvalid);
  const budget = new EntryBudget(limits.tree.entries);

  async function describe(name: string): Promise<string[]> {
    const label = `artifact ${JSON.stringify(name)}`;
    const lines: string[] = [];
    let count = 0;
    for await (const entry of walkArtifact(files, `${directory}/${name}`, limits.tree, label, budget)) {
      if (!entry.isReplacedLink || ++count > maxNamedLinks) continue;
      lines.push(`${label}: the symbolic link "${entry.path}" is stored as a copy of "${entry.source}"`);
    }
    if (count > maxNamedLinks)
      lines.push(`${label}: ${count - maxNamedLinks} more symbolic links are stored as copies`);
    return lines;
  }

  const lines: string[] = [];
  for (const { name, kind } of artifacts) {
    if (kind === "Directory") lines.push(...(await describe(name).catch(ignoreInvalid)));
  }
  return lines;
}

function ignoreInvalid(error: unknown): never[] {
  if (error instanceof ArtifactInvalidError || isFilesError(error)) return [];
  throw error;
}
