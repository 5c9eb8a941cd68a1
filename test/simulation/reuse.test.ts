import { expect, test } from "vitest";
import { runs, runtimes, workflowRuns, workflows } from "#api/resources.ts";
import { persistentVolumeClaims } from "#kube/builtin.ts";
import { workflowOf } from "#test/workflows/generator/program.ts";
import { sourceUploader } from "#test/workflows/sources.ts";
import { namespace } from "./cluster.ts";
import { createFaultFreeSimulation } from "./fault-free.ts";
import { workflowRules } from "./rules/workflows.ts";
import { storeIn } from "./workloads/pools.ts";

test("a run whose earlier run is deleted during the comparison fails only after the comparison has ended", async () => {
  using simulation = await createFaultFreeSimulation({ replicas: 1, artifactStore: storeIn("artifacts") }, 10);
  const { cluster, node, elapse } = simulation;
  const { user } = cluster;
  cluster.addRules(workflowRules(cluster, cluster.report));
  await user.of(persistentVolumeClaims).create({
    metadata: { name: "artifacts", namespace },
    spec: { accessModes: ["ReadWriteMany"], resources: { requests: { storage: "1Gi" } } },
  });

  const upload = sourceUploader(node.storeOf("cluster", "artifacts"));
  const jobs = { report: { "runs-on": "bash", steps: [{ run: "sim exits 3" }] } };
  const run = { workflowRef: { name: "sales" } };
  const specWith = async (path: string) =>
    workflowOf(await upload({ actions: {}, workflows: { sales: { source: { path }, jobs } }, run }));
  const scaleTo = (replicas: number) => user.of(runtimes).patch({ name: "bash", namespace }, { spec: { replicas } });

  await user.of(workflows).create({ metadata: { name: "sales", namespace }, spec: await specWith("first") });
  await user.of(workflowRuns).create({ metadata: { name: "earlier", namespace }, spec: run });
  await elapse(5000);
  await scaleTo(0);
  await elapse(5000);

  await user.of(workflows).patch({ name: "sales", namespace }, { spec: await specWith("second") });
  const metadata = { name: "later", namespace };
  await user.of(workflowRuns).create({ metadata, spec: { ...run, reuse: { name: "earlier" } } });
  await elapse(1000);
  expect(cluster.objects(runs).find(({ spec }) => spec.mode?.task?.compareInputs)?.status?.phase).toBe("Pending");

  await user.of(workflowRuns).delete({ name: "earlier", namespace });
  await scaleTo(1);
  await elapse(10_000);

  expect(cluster.object(workflowRuns, "later")?.status).toMatchObject({ phase: "Failed", reason: "CannotReuse" });
});
