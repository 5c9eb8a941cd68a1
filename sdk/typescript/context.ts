import type { Client } from "#kube/resource.ts";
import type { Clock, Random } from "#system/ports.ts";

/** The context of a client: a cluster, the user's identity and a namespace. */
export interface ClientContext {
  readonly client: Client;
  readonly namespace: string;
  readonly clock: Clock;
  readonly random: Random;
}
