/** How full one storage budget is, and which Run is filling it. */
import type { StorageBudget } from "#api/limits.ts";
import { size } from "#util/text.ts";
import type { Account } from "./account.ts";

/** How long the files of a stopped Run have to disappear, before another Run is stopped. */
const releaseMs = 3000;

/** The last tenth of the storage, and at most 2 GiB, is the reserve. A Run is stopped when half of the reserve is used. */
export class SharedStorage {
  readonly budget: StorageBudget;
  used = 0;
  capacity: number;
  /** How much of the reserve each Run has used. What a Run wrote before that does not count, so a large but quiet Run is safe. */
  readonly #shares = new Map<Account, number>();
  #quietUntil = 0;

  constructor(budget: StorageBudget) {
    this.budget = budget;
    this.capacity = budget.bytes ?? Number.POSITIVE_INFINITY;
  }

  get #reserve(): number {
    return Math.min(this.capacity / 10, 2 * 2 ** 30);
  }

  get #usedReserve(): number {
    return this.used - (this.capacity - this.#reserve);
  }

  /** The bytes that can be written before a Run may have to be stopped. */
  get headroom(): number {
    return Math.max(this.#reserve / 2 - this.#usedReserve, this.#reserve / 10);
  }

  /** Undefined while there is enough space for new work. */
  get pressure(): string | undefined {
    if (this.#usedReserve <= 0) return undefined;
    return `${this.budget.name} is nearly full (${size(this.used)} of ${size(this.capacity)})`;
  }

  noteGrowth(account: Account, bytes: number): void {
    this.#shares.set(account, Math.max(0, (this.#shares.get(account) ?? 0) + bytes));
  }

  /** Returns the Run that must be stopped, if any. Call it after each update of `used`. */
  findFiller(active: readonly Account[], now: number): Account | undefined {
    if (this.#usedReserve <= 0) this.#shares.clear();
    const scale = Math.min(1, this.#usedReserve / this.#shares.values().reduce((sum, bytes) => sum + bytes, 1));
    for (const [account, bytes] of this.#shares) {
      if (active.includes(account)) this.#shares.set(account, bytes * scale);
      else this.#shares.delete(account);
    }
    if (this.#usedReserve <= this.#reserve / 2 || now < this.#quietUntil) return undefined;
    const [account, bytes = 0] = [...this.#shares].sort(([, a], [, b]) => b - a)[0] ?? [];
    return bytes > this.#reserve / 10 ? account : undefined;
  }

  noteStopped(now: number): void {
    this.#shares.clear();
    this.#quietUntil = now + releaseMs;
  }
}
