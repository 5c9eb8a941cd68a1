import { expect, test } from "vitest";
import type { Run } from "#api/kinds/run.ts";
import { runs, workflowActions, workflowRuns, workflows } from "#api/resources.ts";
import { requestIn } from "#workflows/github/runner/launch.ts";
import type { JsonObject } from "#workflows/runner-protocol.ts";
import { importGithub } from "#workflows/testing/github.ts";
import { calmWorld } from "./calm-world.ts";
import { SimArchive } from "./sim-archive.ts";
import { namespace, resourceOf } from "./world.ts";

test("a Retry from the archive keeps the ID, the number and the commit of a GitHub run", async () => {
  using calm = await calmWorld({ replicas: 1 }, 100, new SimArchive());
  const { world } = calm;
  const contexts: JsonObject[] = [];
  world.addRules({
    change({ type, resource, object }) {
      if (type === "ADDED" && resource === resourceOf(runs))
        contexts.push(requestIn((object as unknown as Run).spec.source?.inline ?? "").contexts.github);
    },
  });
  const { ci = { jobs: {} } } = importGithub("on: push\njobs: {a: {runs-on: bash, steps: [{run: x}]}}").specs;
  await world.user.of(workflows).create({ metadata: { name: "ci", namespace }, spec: ci });
  const spec = { workflowRef: { name: "ci" }, github: { context: { sha: "own" } } };
  await world.user.of(workflowRuns).create({ metadata: { name: "first", namespace }, spec });
  await calm.elapse(1000);
  const { metadata } = await world.user.of(workflowRuns).create({ metadata: { name: "second", namespace }, spec });
  await calm.elapse(30_000);
  await world.user.of(workflows).delete({ name: "ci", namespace });
  expect(world.objects(workflowRuns)).toEqual([]);
  const before = contexts.at(-1);
  expect(before).toMatchObject({ run_number: "2", sha: "own" });
  expect(before?.run_id).not.toBe(contexts[0]?.run_id);

  const retry = { restartSuccessful: true, nodeFieldSelector: "type=Job" };
  await world.user.of(workflowActions).create({
    metadata: { name: "retry", namespace },
    spec: { action: "Retry", workflowRef: { name: "second", uid: metadata.uid }, retry },
  });
  await calm.elapse(3000);
  expect(contexts.at(-1)).toEqual({ ...before, run_attempt: "2" });
});
