import { archivedResource, archivedWorkflowRuns, lookupName, retriesSelector } from "#api/archive/api.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import type { KubeObject } from "#api/meta.ts";
import { workflowRuns } from "#api/resources.ts";
import { withArchive } from "#clients/archive-client.ts";
import { ignoreNotFound } from "#kube/ignore-not-found.ts";
import type { Client } from "#kube/resource.ts";
import type { Environment } from "../environment.ts";

/** Like `withArchive`, but tells the user, who may expect a newer run with the same name. */
export function withArchiveNotice(client: Client, { err, invokedAs }: Environment): Client {
  const announced = new Set<string>();
  return withArchive(client, async (resource, ref, signal) => {
    const object = await client.of(archivedResource(resource)).get(ref, signal);
    const { name, namespace, uid, ownerReferences = [] } = object.metadata;
    // A command can read thousands of steps.
    const isChild = ownerReferences.some(({ kind }) => kind === workflowRuns.kind);
    if (announced.has(uid) || (isChild && announced.size > 0)) return object;

    announced.add(uid);
    const kind = resource.kind === workflowRuns.kind ? "run" : resource.kind;
    err.write(`krt: showing the archived ${kind} ${name} with UID ${uid}\n`);
    // This hint must not fail the command, for example for a user who may not list the archive.
    const retry = isChild ? undefined : await latestRetry(client, object).catch(() => undefined);
    if (retry !== undefined) {
      const command = `${invokedAs} workflow get ${lookupName(retry)} -n ${namespace}`;
      err.write(`krt: this run was retried; to see the Retry (${retry.status?.phase}), run \`${command}\`\n`);
    }

    return object;
  });
}

async function latestRetry(
  client: Client,
  { metadata: { name, namespace, uid } }: KubeObject,
): Promise<WorkflowRun | undefined> {
  const live = await ignoreNotFound(client.of(workflowRuns).get({ name, namespace }));
  if (live?.status?.restoredFrom?.uid === uid) return live;
  return (await client.of(archivedWorkflowRuns).list({ namespace, fieldSelector: retriesSelector(uid), limit: 1 }))
    .items[0];
}
