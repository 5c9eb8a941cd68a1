import { isFromArchive } from "#api/archive/api.ts";
import type { Run } from "#api/kinds/run.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import type { KubeObject } from "#api/meta.ts";
import { runs, workflowRuns } from "#api/resources.ts";
import { readArchivedFamily } from "#clients/archive-client.ts";
import { listAll } from "#kube/client.ts";
import type { ResourceType } from "#kube/resource.ts";
import { StatusError } from "#kube/transport.ts";
import type { ClientContext } from "#sdk/context.ts";
import { maxLevels } from "#workflows/templates/uses.ts";
import { readAdoptedRuns } from "./adopted-runs.ts";
import { type Family, hasEarlierAttempts } from "./step-runs.ts";
import { childrenOf, usesWorkflows } from "./used-runs-watch.ts";

/**
 * Reads the descendants of a WorkflowRun if its status does not list them all.
 *
 * @returns the descendants, and the kinds that the caller may not list
 */
export async function readFamily(
  run: WorkflowRun,
  { client, namespace }: Pick<ClientContext, "client" | "namespace">,
): Promise<Family & { readonly hidden: readonly string[] }> {
  if (isFromArchive(run)) {
    const family = await readArchivedFamily(client, run.metadata);
    return { runs: family.runs, workflowRuns: family.calledRuns, hidden: [] };
  }

  const hidden = new Set<string>();
  const children = async <T extends KubeObject>(resource: ResourceType<T>, parents: readonly WorkflowRun[]) => {
    const read = async (parent: WorkflowRun): Promise<readonly T[]> => {
      try {
        return (await listAll(client.of(resource), { namespace, labelSelector: childrenOf(parent) })).items;
      } catch (error) {
        if (!(error instanceof StatusError && error.code === 403)) throw error;

        hidden.add(resource.plural);
        return [];
      }
    };

    return (await Promise.all(parents.map(read))).flat();
  };

  const family: { runs: Run[]; workflowRuns: WorkflowRun[] } = {
    runs: [],
    workflowRuns: await readAdoptedRuns(run, client),
  };
  let parents = [run];
  for (let level = 0; level < maxLevels && parents.length > 0; level++) {
    const [ownRuns, used] = await Promise.all([
      children(runs, parents.filter(hasEarlierAttempts)),
      children(
        workflowRuns,
        parents.filter((parent) => usesWorkflows(parent) || hasEarlierAttempts(parent)),
      ),
    ]);
    family.runs.push(...ownRuns);
    family.workflowRuns.push(...used);
    parents = used;
  }

  return { ...family, hidden: [...hidden] };
}
