import type { KubeList, KubeObject } from "#api/meta.ts";
import { reasons } from "#api/reasons.ts";
import { runs, workflowRuns } from "#api/resources.ts";
import { runPhases } from "#api/run-phases.ts";
import { workflowRunPhases } from "#api/workflow-phases.ts";
import { namespaces, pods } from "#kube/builtin.ts";
import { pathOf, type ResourceType } from "#kube/resource.ts";
import { inCluster } from "../cluster/context.ts";
import { resourceCalled } from "../cluster/object-name.ts";
import type { Environment } from "../environment.ts";
import { kubeconfigOf, stateDirectory } from "../local/state-directory.ts";
import type { Next, WordKind } from "./next.ts";
import { shells } from "./scripts.ts";

/** A short timeout, because the user is waiting at the prompt. */
const timeoutMs = 2000;

/** The maximum number of names to fetch. */
const maxNames = 500;

/** Requests only metadata, not full objects. */
const accept = "application/json;as=PartialObjectMetadataList;v=v1;g=meta.k8s.io";

/** The resources to list for the words that are not the name of a kruntimes kind. */
const objects: Partial<Record<WordKind, readonly ResourceType<KubeObject>[]>> = {
  session: [runs],
  runOrWorkflowRun: [runs, workflowRuns],
  pod: [pods],
  namespace: [namespaces],
};

/** Only sessions (and functions) are ever Ready. */
const selectors: Partial<Record<WordKind, string>> = { session: "status.phase=Ready" };

const fixed: Partial<Record<WordKind, readonly string[]>> = {
  reason: Object.keys(reasons),
  shell: shells,
  format: ["json", "yaml", "wide", "name", "jsonpath="],
  runPhase: runPhases,
  workflowRunPhase: workflowRunPhases,
};

/** Returns all completions for the next word. Errors from the cluster are ignored. */
export async function candidates({ words, kind, taken, cluster }: Next, env: Environment): Promise<string[]> {
  const named = kind === undefined ? [] : await namesOf(kind, cluster, env).catch(() => []);
  return [...named.filter((name) => !taken.includes(name)), ...words];
}

async function namesOf(kind: WordKind, cluster: Next["cluster"], env: Environment): Promise<readonly string[]> {
  if (kind === "context") return env.contexts(cluster.kubeconfig);
  const own = resourceCalled(kind);
  const resources = own === undefined ? objects[kind] : [own];
  if (resources === undefined) return fixed[kind] ?? [];
  const flags =
    kind === "pod" ? { kubeconfig: kubeconfigOf(stateDirectory(cluster.stateDir, env.variables)) } : cluster;
  const late = new AbortController();
  const cancel = env.clock.after(timeoutMs, () => late.abort());
  try {
    return await inCluster(flags, env, async ({ client, namespace }) => {
      const lists = await Promise.all(
        resources.map((resource) =>
          client.transport.request<KubeList<KubeObject>>({
            method: "GET",
            path: pathOf(resource, { namespace }),
            query: { limit: String(maxNames), fieldSelector: selectors[kind] },
            accept,
            signal: late.signal,
          }),
        ),
      );
      return lists.flatMap(({ items }) => items.map(({ metadata }) => metadata.name));
    });
  } finally {
    cancel();
  }
}
