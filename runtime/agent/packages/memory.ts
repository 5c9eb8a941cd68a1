import type { ProjectSummary } from "./summary.ts";

const maxEntries = 256;

/** Forgets its oldest entry when it is full. */
class BoundedMap<Value> extends Map<string, Value> {
  override set(key: string, value: Value): this {
    const [oldest] = this.keys();
    if (oldest !== undefined && this.size >= maxEntries) this.delete(oldest);
    return super.set(key, value);
  }
}

/** What an agent remembers, so that a Run on a warm Pod needs no download and no extra process. */
export class PackageMemory {
  /** By the digest of the artifact. */
  readonly projects = new BoundedMap<ProjectSummary>();
  /** By the executor's boot ID, because a restarted container can have a newer image. */
  readonly interpreters = new BoundedMap<string>();
  /** The last installation that timed out, by its key. */
  readonly timeouts = new BoundedMap<{ readonly timeoutMs: number; readonly error: Error }>();
}
