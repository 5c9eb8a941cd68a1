import type { CopiedFiles } from "#sdk/source/private-files.ts";
import type { Environment } from "../environment.ts";

/** Names the files of an upload that Git ignores, or that may contain secrets. */
export async function warnAboutPrivateFiles(
  { err }: Environment,
  directory: string,
  copied: CopiedFiles,
): Promise<void> {
  const { privateFilesWarning } = await import("#sdk/source/private-files.ts");
  const warning = await privateFilesWarning(directory, copied);
  if (warning !== undefined) err.write(`Warning: ${warning}\n`);
}
