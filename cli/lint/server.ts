import { platformCrds } from "#apiserver/crds.ts";
import { createApiServer } from "#apiserver/index.ts";
import { createClient } from "#kube/client.ts";
import { memoryTransport } from "#kube/in-process-transport.ts";
import type { Clock, Random } from "#kube/ports.ts";
import type { Client } from "#kube/resource.ts";
import { localAdmission } from "#local/admission.ts";

/** Creates an in-process API server with a cluster's schemas and admission rules, but no controllers. */
export function validationServer(clock: Clock, random: Random): { readonly client: Client; close(): void } {
  const client = createClient(memoryTransport({ handle: (r) => api.handle(r), watch: (r) => api.watch(r) }, clock));
  const api = createApiServer({
    crds: platformCrds(),
    admission: [localAdmission(() => client, clock)],
    clock,
    random,
  });
  return { client, close: () => api.close() };
}
