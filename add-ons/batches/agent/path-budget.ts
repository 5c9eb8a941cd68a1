import { showBytes } from "#stores/artifact-limits.ts";
import { ArtifactInvalidError } from "#stores/port.ts";

/**
 * Limits the paths that the agent holds in memory. A limit on their number is not enough, because each path can have 4
 * KiB.
 */
export class PathBudget {
  readonly #maxBytes: number;
  #bytes = 0;

  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes;
  }

  /** @throws ArtifactInvalidError */
  take(path: string): void {
    this.#bytes += Buffer.byteLength(path);
    if (this.#bytes <= this.#maxBytes) return;
    throw new ArtifactInvalidError(
      `the paths of the files are longer than ${showBytes(this.#maxBytes)} in total; pack the files into an archive`,
    );
  }
}
