import { StatusError } from "#kube/transport.ts";
import { type Finding, type Patient, read } from "./finding.ts";
import { apiServices, certificates, clocks, components, versions } from "./platform.ts";
import { sessionRoles } from "./session-roles.ts";
import { kinds, pools, storage, webhook } from "./work.ts";

/** All findings, causes before their effects. A check that the cluster refuses does not end the others. */
export async function* examine(patient: Patient): AsyncGenerator<Finding & { readonly check: string }> {
  const { groups } = await read<{ groups: { name: string }[] }>(patient, "/apis");
  // A local cluster is one process: it has no aggregation layer, and nothing that a chart would install.
  const isInstalled = groups.some(({ name }) => name === "apiregistration.k8s.io");
  const checks = {
    kinds,
    ...(isInstalled && {
      versions,
      components,
      certificates,
      APIServices: apiServices,
      clocks,
      sessions: sessionRoles,
    }),
    webhook,
    storage,
    Runtimes: pools,
  };
  for (const [check, look] of Object.entries(checks)) {
    try {
      for (const finding of await look(patient)) yield { check, ...finding };
    } catch (error) {
      if (!(error instanceof StatusError)) throw error;
      yield { check, level: "unknown", text: error.message };
    }
  }
}
