import { workspaceLayout } from "#files/layout.ts";
import type { AgentDeps } from "#runtime/agent/deps.ts";
import { secretPatterns } from "#runtime/logs/masker.ts";
import type { RunLogOptions } from "#runtime/logs/run-log.ts";

/** What the Runs of one workspace may name with `::add-mask::`, together. */
const maxBytes = 256 * 1024;
const maxLines = 1024;

/**
 * What is masked in the log of a Run with `shared`: beside its own secrets those that an earlier Run may have written to a file, and what
 * Runs of its workspace have named. These lie beside the workspace: they outlive the agent, and go with its files.
 */
export async function sharedMasks(
  { files, references, logger }: AgentDeps,
  { workspace, maskedSecret }: { readonly workspace: string; readonly maskedSecret?: string },
  own: readonly string[],
): Promise<Pick<RunLogOptions, "secrets" | "onMasks">> {
  const path = workspaceLayout(files.root, workspace).masks;
  // Most have neither. A program that spoils the file could as well print the values in another shape.
  const [secrets, stored] = await Promise.all([
    maskedSecret === undefined ? undefined : references.read("Secret", maskedSecret).catch(() => undefined),
    files.readFile(path, maxBytes).catch(() => undefined),
  ]);
  const named = new Set(new TextDecoder().decode(stored).split("\n", maxLines));
  let patterns = secretPatterns([...own, ...(secrets?.values() ?? []), ...named]);
  return {
    secrets: patterns,
    async onMasks(values) {
      const fresh = values.flatMap((value) => value.split(/\r?\n/)).filter((line) => !named.has(line));
      if (fresh.length === 0) return patterns;
      for (const line of fresh) named.add(line);
      const text = Buffer.from([...named].join("\n"));
      if (text.length > maxBytes || named.size > maxLines) return undefined;
      await files
        .writeFile(path, text)
        .catch((error) => logger.warn("could not save the masked values for later Runs", { workspace, error }));
      patterns = secretPatterns([...patterns, ...fresh]);
      return patterns;
    },
  };
}
