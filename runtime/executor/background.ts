/** Processes that outlive their execution until their owner is cancelled, such as a server that one Run starts for the next. */
import { type KillTarget, type KillWorld, killAll } from "#runtime/executor/kill.ts";
import { type ExecutionId, executionKey } from "#runtime/executor-client.ts";

interface Kept {
  readonly owner: string;
  /** Absent if no process was visible at the end. A sweep finds any hidden process once it is no longer kept. */
  readonly target: KillTarget | undefined;
}

export class Background {
  readonly #world: KillWorld;
  readonly #kept = new Map<string, Kept>();

  constructor(world: KillWorld) {
    this.#world = world;
  }

  get owners(): string[] {
    return [...new Set(this.#kept.values().map(({ owner }) => owner))];
  }

  keep(id: ExecutionId, kept: Kept): void {
    this.#kept.set(executionKey(id), kept);
  }

  has(id: ExecutionId): boolean {
    return this.#kept.has(executionKey(id));
  }

  /** Stops the processes that one execution left. */
  endOf(id: ExecutionId, graceMs: number): Promise<void> {
    return this.#end(executionKey(id), graceMs);
  }

  /** Stops all processes of an owner. */
  async endFor(owner: string, graceMs: number): Promise<void> {
    const own = [...this.#kept].filter(([, kept]) => kept.owner === owner);
    await Promise.all(own.map(([key]) => this.#end(key, graceMs)));
  }

  async #end(key: string, graceMs: number): Promise<void> {
    const { target } = this.#kept.get(key) ?? {};
    if (target !== undefined) await killAll(target, { due: this.#world.clock.monotonic() + graceMs }, this.#world);
    this.#kept.delete(key);
  }
}
