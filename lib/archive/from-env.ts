import type { Archive } from "./port.ts";

/** Opens the archive that the Helm chart has configured, if any. The driver is loaded only then. */
export async function archiveFromEnv(env: Readonly<Record<string, string | undefined>>): Promise<Archive | undefined> {
  const file = env.KRUNTIMES_ARCHIVE_URL_FILE;
  return file ? (await import("./postgres.ts")).postgresArchive(file) : undefined;
}
