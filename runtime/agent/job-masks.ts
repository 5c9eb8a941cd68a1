import { workflowSecrets } from "#api/labels.ts";
import { workspaceLayout } from "#files/layout.ts";
import { secretPatterns } from "#runtime/logs/masker.ts";
import type { RunLogOptions } from "#runtime/logs/run-log.ts";
import type { AgentDeps } from "./deps.ts";

/** What the steps of one job may name with `::add-mask::`, together. */
const maxBytes = 256 * 1024;
const maxLines = 1024;

/**
 * What is masked in the log of a step: beside its own secrets all those of workflows, which an earlier step may have written to a file,
 * and what steps of its job have named. These lie beside the workspace: they outlive the agent, and go with the files of the job.
 *
 * @param job name of its workspace
 */
export async function jobMasks(
  { files, references, logger }: AgentDeps,
  job: string,
  own: readonly string[],
): Promise<Pick<RunLogOptions, "secrets" | "onMasks">> {
  const path = workspaceLayout(files.root, job).masks;
  // Most jobs have neither. A program that spoils the file could as well print the values in another shape.
  const [secrets, stored] = await Promise.all([
    references.read("Secret", workflowSecrets).catch(() => undefined),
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
        .catch((error) => logger.warn("masks are not kept for the next steps", { job, error }));
      patterns = secretPatterns([...patterns, ...fresh]);
      return patterns;
    },
  };
}
