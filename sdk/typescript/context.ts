import type { Clock, Random } from "#kube/ports.ts";
import type { Client } from "#kube/resource.ts";

/** Where a front end works: a cluster, with the identity of whoever uses it, and a namespace. */
export interface ClientContext {
  readonly client: Client;
  readonly namespace: string;
  readonly clock: Clock;
  readonly random: Random;
}
