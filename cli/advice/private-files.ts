import type { Environment } from "../environment.ts";

/**
 * Names the files of an upload that Git ignores, or that may contain secrets.
 * @param paths the files to upload, relative to the directory. Default: all of them.
 */
export async function warnAboutPrivateFiles(
  { err }: Pick<Environment, "err">,
  directory: string,
  paths?: readonly string[],
): Promise<void> {
  const { privateFilesWarning } = await import("#sdk/source/private-files.ts");
  const warning = await privateFilesWarning(directory, paths);
  if (warning !== undefined) err.write(`Warning: ${warning}\n`);
}
