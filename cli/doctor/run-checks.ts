import { StatusError } from "#kube/transport.ts";
import { agents } from "./agents.ts";
import { archive } from "./archive.ts";
import { includedStores, objects } from "./capacity.ts";
import { confinement } from "./confinement.ts";
import { type CheckContext, type Finding, read } from "./finding.ts";
import { history } from "./history/check.ts";
import { autoscalers, istio, restoredData, restoredWork, signingKey } from "./integrations.ts";
import { clientSubjects, eksAccess, nodeRestrictions } from "./managed.ts";
import { apiServices, certificates, clocks, components, versions } from "./platform.ts";
import { saves } from "./saves.ts";
import { spread } from "./spread.ts";
import { kinds, pools, runtimeClasses, storage, webhook } from "./work.ts";
import { storedWorkflows } from "./workflows.ts";

/**
 * Yields all findings, with causes before their effects. If the cluster rejects one check, the other checks still run.
 */
export async function* runChecks(context: CheckContext): AsyncGenerator<Finding & { readonly check: string }> {
  const { groups } = await read<{ groups: { name: string }[] }>(context, "/apis");
  // A local cluster is a single process, with no aggregation layer and none of the Helm chart's components.
  const isInstalled = groups.some(({ name }) => name === "apiregistration.k8s.io");
  const checks = {
    kinds,
    ...(isInstalled && {
      versions,
      components,
      agents,
      spread,
      certificates,
      APIServices: apiServices,
      clocks,
      RuntimeClasses: runtimeClasses,
      bindings: clientSubjects,
      EKS: eksAccess,
      nodes: nodeRestrictions,
      Istio: istio,
      autoscalers,
      GitOps: signingKey,
      "restored work": restoredWork,
      "restored data": restoredData,
      objects,
      history,
      "included store": includedStores,
    }),
    webhook,
    storage: () => storage(context, isInstalled),
    "saved workspaces": saves,
    archive,
    Runtimes: pools,
    confinement,
    Workflows: storedWorkflows,
  };
  for (const [check, runCheck] of Object.entries(checks)) {
    try {
      for (const finding of await runCheck(context)) yield { check, ...finding };
    } catch (error) {
      if (!(error instanceof StatusError)) throw error;

      yield {
        check,
        level: "unknown",
        text: error.code === 404 ? `a resource type is not installed (${error.message})` : error.message,
      };
    }
  }
}
