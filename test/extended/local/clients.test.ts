/**
 * Runs the scenarios in test/clients against every client, on one local cluster. `.ci/full clients` uses Kubernetes.
 */
import { join } from "node:path";
import { afterAll, beforeAll } from "vitest";
import { gatewayAddress } from "#api/gateway/api.ts";
import { runtimes } from "#api/resources.ts";
import { configMaps, persistentVolumeClaims } from "#kube/builtin.ts";
import { strictestConfinement } from "#runtime/testing/landlock.ts";
import { connect } from "#sdk/index.ts";
import { describeClient, type Target } from "#test/clients/list.ts";
import { pythonDependencies, sdks, thisMachine } from "#test/clients/machine.ts";
import { bashRuntime, claim, namespace, TestCluster } from "#test/integration/support/cluster.ts";

const cleanup = new AsyncDisposableStack();
let withKubeconfig: Target;
let throughGateway: Target;

beforeAll(async () => {
  const cluster = cleanup.adopt(await TestCluster.start(), (started) => started.stop());
  await cluster.create(persistentVolumeClaims, claim);
  await cluster.create(
    runtimes,
    bashRuntime({ confinement: strictestConfinement, capacity: { resources: { runs: 64 } } }, "python"),
  );
  await Promise.all([cluster.ready("python", 1), pythonDependencies()]);

  const settings = { kubeconfig: join(cluster.directory, "kubeconfig"), namespace };
  const admin = cleanup.use(await connect(settings));
  withKubeconfig = { machine: thisMachine(join(cluster.directory, "clients")), settings, runtime: "python", admin };
  const { data } = await cluster.client.of(configMaps).get(gatewayAddress);
  const gateway = { url: data?.url ?? "", ca: data?.["ca.crt"] ?? "", token: await cluster.token() };
  throughGateway = { ...withKubeconfig, settings: { gateway, namespace } };
}, 300_000);
afterAll(() => cleanup.disposeAsync());

for (const sdk of sdks) {
  describeClient({ sdk, route: "with a kubeconfig", target: () => withKubeconfig });
  describeClient({ sdk, route: "through the gateway", target: () => throughGateway });
}
