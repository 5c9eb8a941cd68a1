import { labels } from "#api/labels.ts";
import type { KubeObject } from "#api/meta.ts";
import { networkPolicies, roleBindings, serviceAccounts } from "#kube/builtin.ts";
import { ignoreNotFound } from "#kube/ignore-not-found.ts";
import type { ResourceType } from "#kube/resource.ts";
import type { Target } from "../context.ts";
import { readInstalledRuntime } from "../jobs/pools.ts";
import { type ArgoSettings, argoWorkflows } from "./workflows.ts";

/**
 * Gives the Pods of Argo the image and the artifact store of the Runtime `bash`, and the permission to report their
 * results.
 */
export async function prepareArgo({ client, namespace }: Target, cleanup: AsyncDisposableStack): Promise<ArgoSettings> {
  if ((await ignoreNotFound(client.of(argoWorkflows).list({ namespace, limit: 1 }))) === undefined)
    throw new Error("The cluster does not have Argo Workflows. See docs/development/benchmarks.md for its settings.");

  const name = `argo-benchmark-${process.pid}`;
  async function create<T extends KubeObject>(resource: ResourceType<T>, fields: object): Promise<void> {
    await client.of(resource).create({ metadata: { namespace, name }, ...fields } as T);
    cleanup.defer(async () => void (await client.of(resource).delete({ namespace, name })));
  }

  const { image, spec } = await readInstalledRuntime({ client, namespace }, "bash");
  const { bucket, endpoint, credentialsSecretName } = spec.artifactStore?.s3 ?? {};
  if (endpoint === undefined || credentialsSecretName === undefined)
    throw new Error('Runtime "bash" does not use the included store');

  // A hot worker also watches for tasks, and claims them.
  const [apiGroups, read] = [[argoWorkflows.group], ["get", "list", "watch"]];
  const rules = [
    { apiGroups, resources: ["workflowtaskresults"], verbs: [...read, "create", "patch", "delete"] },
    { apiGroups, resources: ["workflowtasksets"], verbs: read },
  ];
  await create(serviceAccounts, {});
  await create({ ...roleBindings, kind: "Role", plural: "roles" }, { rules });
  await create(roleBindings, {
    roleRef: { apiGroup: roleBindings.group, kind: "Role", name },
    subjects: [{ kind: "ServiceAccount", name, namespace }],
  });
  // A rule that selected Argo's Pods would make each new Pod wait until the rule covers it.
  const podSelector = { matchLabels: { [labels.name]: "artifact-store" } };
  await create(networkPolicies, { spec: { podSelector, ingress: [{}] } });
  const s3 = {
    bucket,
    endpoint: new URL(endpoint).host,
    insecure: true,
    accessKeySecret: { name: credentialsSecretName, key: "AWS_ACCESS_KEY_ID" },
    secretKeySecret: { name: credentialsSecretName, key: "AWS_SECRET_ACCESS_KEY" },
  };
  return { image, serviceAccountName: name, s3 };
}
