import { agentVersionOf, agentVersions } from "#api/agent-version.ts";
import type { RuntimeSpec } from "#api/kinds/runtime.ts";
import { labels } from "#api/labels.ts";
import { identityOfPod } from "#api/program-identity.ts";
import { listedKeys } from "#api/references.ts";
import { describeStore } from "#api/store-location.ts";
import { referencesOfPod } from "#controllers/scheduler/pod-view.ts";
import type { PodTemplateSpec } from "#kube/builtin.ts";
import { storeOfPod } from "#stores/descriptors.ts";

/**
 * Whether the Pods of a template provide everything that the Runtime's spec promises to Runs. A workspace never moves, so its Runs
 * cannot wait for a newer Pod.
 */
export function isUpToDate(template: PodTemplateSpec, runtime: RuntimeSpec): boolean {
  const mounted = referencesOfPod(template);
  return (
    agentVersionOf(template) >= (runtime.saveWorkspaces ? agentVersions.savedWorkspaces : agentVersions.limits) &&
    describeStore(storeOfPod(template)) === describeStore(runtime.artifactStore) &&
    (runtime.confinement !== "Required" || template.metadata?.labels?.[labels.confinement] === "Required") &&
    identityOfPod(template)?.serviceAccountName === runtime.identity?.serviceAccountName &&
    listedKeys(runtime).every((key) => mounted.includes(key))
  );
}
