/** The row of examples/revenue. A Kubernetes Job cannot express it. */
import { join } from "node:path";
import type { Runtime } from "#api/kinds/runtime.ts";
import { runtimes } from "#api/resources.ts";
import { loadClusterAccess } from "#kube/kubeconfig.ts";
import { imagePythonVersion, startWheelServer, type WheelServer } from "#test/support/wheel-server.ts";
import { settle } from "../argo/comparison.ts";
import { projectSpecOf } from "../argo/project.ts";
import { copyRevenueProject, example } from "../revenue.ts";
import { type Contest, type Sample, sample, sampleArgo } from "./contest.ts";
import { podsOfRuntime, resetPool, sampleTwice } from "./idle-pool.ts";

function withEnv(runtime: Runtime, env: WheelServer["env"]): Runtime {
  const { template } = runtime.spec;
  const containers = template.spec.containers.map((container) => ({ ...container, env }));
  return { ...runtime, spec: { ...runtime.spec, template: { ...template, spec: { ...template.spec, containers } } } };
}

/** The first run installs the packages. The Pods of the later runs are new, and restore the packages. */
async function* measureKruntimes(contest: Contest): AsyncIterable<Sample> {
  const { client, namespace } = contest;
  await using created = contest.cleanup.use(new AsyncDisposableStack());
  const project = await copyRevenueProject(created, namespace);
  // The API server of the test cluster listens on an address of this machine that Pods can reach.
  const { hostname } = new URL(loadClusterAccess({ file: process.env.KUBECONFIG ?? "" }).server);
  const wheels = created.use(await startWheelServer(hostname, join(example, "requirements.txt"), imagePythonVersion));
  const installed = await client.of(runtimes).get({ namespace, name: "python" });
  const runtime = withEnv(installed, wheels.env);
  created.defer(() => resetPool(contest, installed));

  await resetPool(contest, runtime);
  await project.invalidatePackages();
  yield await sample(contest, "kruntimes installing the packages", podsOfRuntime("python"), project.run);
  await settle();
  await resetPool(contest, runtime);
  const downloads = wheels.downloads.length;
  yield* sampleTwice(contest, "python", project.run);

  await resetPool(contest, { ...runtime, spec: { ...runtime.spec, replicas: 0 } });
  yield await sample(contest, "kruntimes without Pods", podsOfRuntime("python"), project.run);
  if (wheels.downloads.length > downloads)
    throw new Error("the new Pods installed the packages instead of restoring them");
}

export async function* measureProject(contest: Contest, image: string): AsyncIterable<Sample> {
  const { engines, argo } = contest;
  if (engines.has("kruntimes")) yield* measureKruntimes(contest);
  if (argo)
    yield await sampleArgo(contest, "Argo with the packages in its image", projectSpecOf(example, { ...argo, image }));
}
