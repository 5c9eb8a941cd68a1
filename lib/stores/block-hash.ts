import { createHash, subtle } from "node:crypto";

/** Part of the stored format. */
const blockBytes = 1024 * 1024;
const maxPendingBlocks = 4;

/**
 * The SHA-256 of the SHA-512 digests of a stream's blocks, the last of which is incomplete or empty. Unlike a plain digest, the
 * thread pool can compute it while the main thread handles files. SHA-512 is faster on processors without SHA instructions.
 */
export class BlockHash {
  readonly #outer = createHash("sha256");
  readonly #block = Buffer.allocUnsafe(blockBytes);
  readonly #pending: Promise<ArrayBuffer>[] = [];
  #used = 0;

  async update(chunk: Uint8Array): Promise<void> {
    for (let at = 0; at < chunk.length; ) {
      const part = chunk.subarray(at, at + blockBytes - this.#used);
      const block = part.length === blockBytes ? (part as Uint8Array<ArrayBuffer>) : this.#block;
      if (block !== part) block.set(part, this.#used);
      at += part.length;
      this.#used = (this.#used + part.length) % blockBytes;
      if (this.#used > 0) return;
      // The call copies its input, so the block can be reused at once.
      if (this.#pending.push(subtle.digest("SHA-512", block)) > maxPendingBlocks) await this.#collect(1);
    }
  }

  async digest(encoding: "hex"): Promise<string> {
    await this.#collect(this.#pending.length);
    const last = createHash("sha512").update(this.#block.subarray(0, this.#used));
    return this.#outer.update(last.digest()).digest(encoding);
  }

  async #collect(count: number): Promise<void> {
    for (const digest of this.#pending.splice(0, count)) this.#outer.update(new Uint8Array(await digest));
  }
}
