/** The entries for one repository and one `path` input, in a directory or in the artifact store. */
export interface CacheStore {
  /**
   * For each key in turn, looks for an exact match, and then for the newest entry whose key starts with it. Returns the
   * entry's key.
   */
  restore(keys: readonly string[], lookupOnly: boolean): Promise<string | undefined>;
  save(key: string): Promise<"saved" | "exists" | "empty">;
}
