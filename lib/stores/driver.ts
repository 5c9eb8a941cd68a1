import type { Clock, Random } from "#kube/ports.ts";
import type { Store, StoreOwner } from "./port.ts";

export interface StoreDeps {
  readonly owner: StoreOwner;
  readonly random: Random;
  readonly clock: Clock;
  /** The values of a Secret that is mounted at a directory, as they are now. */
  readonly readSecret: (directory: string) => Promise<ReadonlyMap<string, Uint8Array>>;
}

/** How the agent opens the stores of one driver. The place of the driver writes its flags into Pod templates. */
export interface StoreDriver<Flag extends string> {
  /** Names of its flags, without `--`. */
  readonly flags: readonly Flag[];
  /** The store that the flags name; undefined when they name none of this driver. */
  open(flags: Readonly<Partial<Record<Flag, string>>>, deps: StoreDeps): Promise<Store | undefined>;
}
