import type { FieldError } from "#api/kubernetes/field-error.ts";
import type { KubeObject } from "#api/meta.ts";
import { platformCrds } from "#apiserver/crds.ts";
import { createApiServer } from "#apiserver/index.ts";
import { createClient } from "#kube/client.ts";
import { memoryTransport } from "#kube/in-process-transport.ts";
import type { Client } from "#kube/resource.ts";
import { admissionWarnings, localAdmission } from "#local/admission.ts";
import type { Clock, Random } from "#system/ports.ts";

export interface ValidationServer {
  readonly client: Client;
  /** Returns the warnings of admission about a valid object, given the objects that are stored now. */
  warningsAbout(kind: string, object: KubeObject): Promise<readonly (string | FieldError)[]>;
  close(): void;
}

/** Creates an in-process API server with a cluster's schemas and admission rules, but no controllers. */
export function validationServer(clock: Clock, random: Random): ValidationServer {
  const client = createClient(memoryTransport({ handle: (r) => api.handle(r), watch: (r) => api.watch(r) }, clock));
  const api = createApiServer({
    crds: platformCrds(),
    admission: [localAdmission(() => client, clock)],
    clock,
    random,
  });
  return {
    client,
    warningsAbout: (kind, object) => admissionWarnings(kind, object, client, clock),
    close: () => api.close(),
  };
}
