import { loadAddOns, loadDialects } from "#add-ons/index.ts";
import type { FieldError } from "#api/kubernetes/field-error.ts";
import type { KubeObject } from "#api/meta.ts";
import { platformCrds } from "#apiserver/crds.ts";
import { type AdmissionRule, createApiServer } from "#apiserver/index.ts";
import { createClient } from "#clients/client.ts";
import { memoryTransport } from "#kube/in-process-transport.ts";
import type { Client } from "#kube/resource.ts";
import { admissionWarnings, localAdmission } from "#local/admission.ts";
import type { Clock, Random } from "#system/ports.ts";
import { propertiesOf } from "#util/json.ts";

export interface ValidationServer {
  readonly client: Client;
  /** Returns the warnings of admission about a valid object, given the objects that are stored now. */
  warningsAbout(kind: string, object: KubeObject): Promise<readonly (string | FieldError)[]>;
  close(): void;
}

/** Creates an in-process API server with a cluster's schemas and admission rules, but no controllers. */
export async function validationServer(clock: Clock, random: Random): Promise<ValidationServer> {
  await loadDialects();
  const addOns = await loadAddOns("webhook");

  const client = createClient(memoryTransport({ handle: (r) => api.handle(r), watch: (r) => api.watch(r) }, clock));
  const api = createApiServer({
    crds: platformCrds(),
    admission: [withoutEarlierRuns(localAdmission(() => client, clock, addOns))],
    clock,
    random,
  });
  return {
    client,
    warningsAbout: (kind, object) => admissionWarnings(kind, object, client, clock, addOns),
    close: () => api.close(),
  };
}

/** Only a cluster has the run that `spec.reuse` names, and the inputs that come from it. */
const withoutEarlierRuns =
  (rule: AdmissionRule): AdmissionRule =>
  async (request) => {
    const violations = (await rule(request)) ?? [];
    if (propertiesOf(propertiesOf(request.object).spec).reuse === undefined) return violations;
    return violations.filter(({ field = "" }) => !/^spec\.(reuse\.name|inputs)\b/.test(field));
  };
