import type { ReferenceKind } from "#api/runtimes/pod-layout.ts";
import type { References } from "#runtime/references/port.ts";

/** In-memory {@link References}, for the simulation and for tests. */
export class MemoryReferences implements References {
  readonly #objects = new Map<string, ReadonlyMap<string, Uint8Array>>();

  /** Lists an object. Without data, the object is listed but does not exist. */
  put(kind: ReferenceKind, name: string, data: Readonly<Record<string, string | Uint8Array>> = {}): void {
    const values = Object.entries(data).map(([key, value]) => [key, Buffer.from(value as string)] as const);
    this.#objects.set(`${kind}/${name}`, new Map(values));
  }

  async read(kind: ReferenceKind, name: string): Promise<ReadonlyMap<string, Uint8Array> | undefined> {
    return this.#objects.get(`${kind}/${name}`);
  }

  async secretValues(): Promise<Uint8Array[]> {
    return [...this.#objects].flatMap(([key, data]) => (key.startsWith("Secret/") ? [...data.values()] : []));
  }
}
