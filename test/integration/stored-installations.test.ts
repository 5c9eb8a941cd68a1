import { expect, onTestFinished, test } from "vitest";
import { runtimes, workflowRuns } from "#api/resources.ts";
import { persistentVolumeClaims, pods } from "#kube/builtin.ts";
import { eventually } from "#system/testing/eventually.ts";
import { folderOf } from "../support/folders.ts";
import { bashRuntime, claim, namespace, TestCluster } from "./support/cluster.ts";
import { krtInProcess } from "./support/krt-in-process.ts";
import { startPackageIndex } from "./support/package-index.ts";

test("a new Pod needs no package index, until the installations are refreshed", async () => {
  const [cluster, index] = await Promise.all([TestCluster.start(), startPackageIndex()]);
  onTestFinished(async () => {
    index.close();
    await cluster.stop();
  });
  await cluster.create(persistentVolumeClaims, claim);
  await cluster.create(runtimes, bashRuntime());
  const krt = (...args: string[]) => krtInProcess(`${cluster.directory}/kubeconfig`, args);

  const env = { ...Object.fromEntries(index.env.map(({ name, value }) => [name, value])), PIP_RETRIES: "0" };
  const spec = {
    source: { path: ".", install: { language: "python", env } },
    jobs: { a: { "runs-on": "bash", steps: [{ run: "greet" }] } },
  };
  const workflow = { apiVersion: "kruntimes.io/v1alpha1", kind: "Workflow", metadata: { name: "nightly" }, spec };
  const folder = await folderOf({ "requirements.txt": "greeting\n", "workflow.yaml": JSON.stringify(workflow) });
  expect(await krt("workflow", "deploy", "-f", `${folder}/workflow.yaml`)).toMatchObject({ code: 0 });

  async function logOfRun(name: string, phase: string): Promise<string> {
    await cluster.create(workflowRuns, { metadata: { name, namespace }, spec: { workflowRef: { name: "nightly" } } });
    const { status } = await cluster.workflowFinished(name);
    const { out, err } = await krt("workflow", "logs", name);
    expect(status?.phase, out + err).toBe(phase);
    return out + err;
  }

  const first = await logOfRun("first", "Succeeded");
  expect(first).toContain("greeting 2.0.0");
  expect(first).toMatch(/Stored .* for other Pods/);

  index.close();
  const oldPods = await cluster.pods("bash");
  for (const { metadata } of oldPods) await cluster.client.of(pods).delete(metadata);
  await eventually("the Pod is replaced", async () =>
    (await cluster.pods("bash")).every(({ metadata }) => metadata.uid !== oldPods[0]?.metadata.uid),
  );
  const restored = await logOfRun("second", "Succeeded");
  expect(restored).toContain("greeting 2.0.0");
  expect(restored).toMatch(/Restored .* \(installed .* ago\)/);
  expect(restored).not.toMatch(/could not|Installing/);

  expect(await krt("runtime", "refresh-installations", "bash")).toMatchObject({ code: 0 });
  expect(await logOfRun("refreshed", "Failed")).toContain("Installing");
}, 120_000);
