import { expect, test } from "vitest";
import { requestIn } from "#add-ons/github/runner/launch.ts";
import { importGithub } from "#add-ons/github/testing/import-github.ts";
import type { Run } from "#api/kinds/run.ts";
import { runs, workflowActions, workflowRuns, workflows } from "#api/resources.ts";
import type { JsonObject } from "#workflows/step-runner/protocol.ts";
import { namespace, resourceOf } from "./cluster.ts";
import { createFaultFreeSimulation } from "./fault-free.ts";
import { SimArchive } from "./sim-archive.ts";

test("a Retry from the archive keeps the ID, the number and the commit of a GitHub run", async () => {
  using simulation = await createFaultFreeSimulation({ replicas: 1 }, 100, new SimArchive());
  const { cluster } = simulation;
  const contexts: JsonObject[] = [];
  cluster.addRules({
    change({ type, resource, object }) {
      if (type === "ADDED" && resource === resourceOf(runs))
        contexts.push(requestIn((object as unknown as Run).spec.source?.inline ?? "").contexts.github);
    },
  });
  const { ci = { jobs: {} } } = importGithub("on: push\njobs: {a: {runs-on: bash, steps: [{run: x}]}}").specs;
  await cluster.user.of(workflows).create({ metadata: { name: "ci", namespace }, spec: ci });
  const spec = { workflowRef: { name: "ci" }, github: { context: { sha: "own" } } };
  await cluster.user.of(workflowRuns).create({ metadata: { name: "first", namespace }, spec });
  await simulation.elapse(1000);
  const { metadata } = await cluster.user.of(workflowRuns).create({ metadata: { name: "second", namespace }, spec });
  await simulation.elapse(30_000);
  await cluster.user.of(workflows).delete({ name: "ci", namespace });
  expect(cluster.objects(workflowRuns)).toEqual([]);
  const before = contexts.at(-1);
  expect(before).toMatchObject({ run_number: "2", sha: "own" });
  expect(before?.run_id).not.toBe(contexts[0]?.run_id);

  const retry = { restartSuccessful: true, nodeFieldSelector: "type=Job" };
  await cluster.user.of(workflowActions).create({
    metadata: { name: "retry", namespace },
    spec: { action: "Retry", workflowRef: { name: "second", uid: metadata.uid }, retry },
  });
  await simulation.elapse(3000);
  expect(contexts.at(-1)).toEqual({ ...before, run_attempt: "2" });
});
