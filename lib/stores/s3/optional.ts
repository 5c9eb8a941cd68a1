import { httpCodeOf } from "./failures.ts";

/** The status codes with which servers reject an unsupported request. */
const unknown: ReadonlySet<number | undefined> = new Set([400, 403, 405, 501]);
/** The same codes, from one that has understood it. */
const understood = /Digest|Mismatch|Token|Time|^KMS\./;

/** Whether the server does not know the request, or does not grant it. */
export const isUnsupported = (error: unknown): boolean =>
  error instanceof Error && unknown.has(httpCodeOf(error)) && !understood.test(error.name);

/** An S3 feature that some servers lack. It is used until the server rejects it and accepts the fallback. */
export class Optional {
  #isMissing = false;

  /** The server has ignored it. */
  giveUp(): void {
    this.#isMissing = true;
  }

  async use<T>(preferred: () => Promise<T>, plain: () => Promise<T>): Promise<T> {
    if (this.#isMissing) return plain();
    try {
      return await preferred();
    } catch (error) {
      if (!isUnsupported(error)) throw error;
      const result = await plain();
      this.#isMissing = true;
      return result;
    }
  }
}
