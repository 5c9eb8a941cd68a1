/**
 * `npm run bench -- argo` runs the same workflows with kruntimes and with Argo Workflows, and measures what each engine costs while it
 * is idle. The cluster in KUBECONFIG needs the two-command installation, and an Argo controller that watches the same namespace.
 */
import { setTimeout } from "node:timers/promises";
import type { Command } from "commander";
import { approximateAmount } from "#api/kubernetes/quantity.ts";
import { labels } from "#api/labels.ts";
import type { KubeObject } from "#api/meta.ts";
import { runtimes, workflowRuns } from "#api/resources.ts";
import { networkPolicies, type Pod, pods, roleBindings, serviceAccounts } from "#kube/builtin.ts";
import { ignoreNotFound } from "#kube/ignore-not-found.ts";
import type { Client, ResourceType } from "#kube/resource.ts";
import { wholeNumber } from "../options.ts";
import {
  type ArgoSettings,
  argoWorkflows,
  comparedWorkflows,
  withContainerSets,
  withPodForEachStep,
} from "./argo/workflows.ts";
import { countCpu, largestMemory } from "./cpu.ts";
import { createTracker, type PhasedObject } from "./pool.ts";
import { connectTo } from "./setup.ts";
import { componentOf } from "./site.ts";
import type { Table } from "./table.ts";
import { poll, timed } from "./timing.ts";

interface Target {
  readonly client: Client;
  readonly namespace: string;
}

const argoPods = "workflows.argoproj.io/workflow";

export const addOptions = (command: Command): Command =>
  command
    .requiredOption("-n, --namespace <name>", "the namespace in which scripts/install.sh has installed the Runtimes")
    .option("--repeats <number>", "number of samples for each workflow", wholeNumber(1), 3);

/** Gives the Pods of Argo the image and the artifact store of the Runtime `bash`, and the permission to report their results. */
async function prepareArgo({ client, namespace }: Target, cleanup: AsyncDisposableStack): Promise<ArgoSettings> {
  const name = `argo-benchmark-${process.pid}`;
  async function create<T extends KubeObject>(resource: ResourceType<T>, fields: object): Promise<void> {
    await client.of(resource).create({ metadata: { namespace, name }, ...fields } as T);
    cleanup.defer(async () => void (await client.of(resource).delete({ namespace, name })));
  }
  const { spec } = await client.of(runtimes).get({ namespace, name: "bash" });
  const { bucket, endpoint, credentialsSecretName } = spec.artifactStore?.s3 ?? {};
  const image = spec.template.spec.containers[0]?.image;
  if (endpoint === undefined || image === undefined) throw new Error('Runtime "bash" does not use the included store');

  const rule = { apiGroups: [argoWorkflows.group], resources: ["workflowtaskresults"], verbs: ["create", "patch"] };
  await create(serviceAccounts, {});
  await create({ ...roleBindings, kind: "Role", plural: "roles" }, { rules: [rule] });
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

const podsWith = async ({ client, namespace }: Target, labelSelector: string): Promise<Pod[]> =>
  (await client.of(pods).list({ namespace, labelSelector })).items;

/** Returns the seconds from creation to success. The run is then deleted, so that its cleanup cannot slow down the other engine. */
async function secondsOf<T extends PhasedObject>(
  target: Target,
  resource: ResourceType<T>,
  spec: T["spec"],
): Promise<number> {
  using tracker = await createTracker(target, resource);
  const last = (await tracker.create(spec)).at(-1);
  if (last === undefined) throw new Error(`the ${resource.kind} was never seen`);
  await target.client.of(resource).delete(last.object.metadata);
  await poll("the deletion of Argo's Pods", async () => (await podsWith(target, argoPods)).length === 0, 1000);
  await setTimeout(3000);
  return last.ms / 1000;
}

/** CPU time and memory are known only for processes on this machine. */
async function addIdleCost(target: Target, table: Table): Promise<void> {
  const warmPods = await podsWith(target, labels.runtime);
  const [{ containers = [], initContainers = [] } = {}] = warmPods.flatMap(({ metadata, spec }) =>
    metadata.labels?.[labels.runtime] === "bash" ? [spec] : [],
  );
  const requested = (resource: string) =>
    [...containers, ...initContainers].reduce(
      (sum, { resources }) => sum + approximateAmount(resources?.requests?.[resource]),
      0,
    );
  table.add("requests of a warm Pod, millicores", 1000 * requested("cpu"));
  table.add("requests of a warm Pod, MiB", requested("memory") / 1024 ** 2);

  const nameOf = (command: string) =>
    /^\S*workflow-controller /.test(command) ? "Argo's controller" : componentOf(command);
  await setTimeout(30_000);
  const used = countCpu(nameOf);
  const ms = await timed(() => setTimeout(20_000));
  const memory = largestMemory(nameOf);
  for (const [name, cpu] of [...used()].sort()) {
    const isPerPod = /agent|executor/.test(name);
    const component = isPerPod ? `each ${name}` : name;
    const count = isPerPod ? warmPods.length : 1;
    table.add(`idle, % of a core, ${component}`, (100 * cpu) / ms / count);
    table.add(`idle, resident MB, ${component}`, memory.get(name) ?? 0);
  }
}

export async function measure(
  table: Table,
  cleanup: AsyncDisposableStack,
  { namespace, repeats }: { namespace: string; repeats: number },
): Promise<void> {
  if (!process.env.KUBECONFIG) throw new Error("The benchmark puts a cluster under load. Select it with KUBECONFIG.");
  const target = { client: connectTo(cleanup).client, namespace };
  if ((await ignoreNotFound(target.client.of(argoWorkflows).list({ namespace, limit: 1 }))) === undefined)
    throw new Error("The cluster does not have Argo Workflows. See docs/operations/performance.md for its settings.");
  const settings = await prepareArgo(target, cleanup);

  // The first run of each engine loads code and pulls images.
  const warmUp = comparedWorkflows["the data-sharing example"] ?? {};
  await secondsOf(target, workflowRuns, { jobs: warmUp });
  await secondsOf(target, argoWorkflows, withContainerSets(warmUp, settings));
  for (let round = 0; round < repeats; round++) {
    for (const [name, jobs] of Object.entries(comparedWorkflows)) {
      console.error(`measuring ${name}`);
      const floor = await secondsOf(target, workflowRuns, { jobs });
      table.add(`${name}, kruntimes, s`, floor);
      const sets = await secondsOf(target, argoWorkflows, withContainerSets(jobs, settings));
      table.add(`${name}, Argo with container sets, s`, sets, { floor, budget: "at least 10" });
      // This setup takes minutes, and is never the faster one.
      const spec = round === 0 ? withPodForEachStep(jobs, settings) : undefined;
      if (spec)
        table.add(`${name}, Argo with a Pod for each step, s`, await secondsOf(target, argoWorkflows, spec), { floor });
    }
  }
  await addIdleCost(target, table);
}
