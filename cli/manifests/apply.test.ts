import { expect, test } from "vitest";
import { workflowRuns } from "#api/resources.ts";
import { platformCrds } from "#apiserver/crds.ts";
import { createApiServer } from "#apiserver/index.ts";
import { createClient } from "#clients/client.ts";
import { namespaces, secrets } from "#kube/builtin.ts";
import { memoryTransport } from "#kube/in-process-transport.ts";
import { localAdmission } from "#local/admission.ts";
import { seededRandom } from "#system/testing/seeded-random.ts";
import { VirtualClock } from "#system/testing/virtual-clock.ts";
import { webhookAddOns } from "#test/support/admission.ts";
import { joined, manifestsOf, problemsOf, run, runtime, workflow, workflowRun } from "../testing/manifests.ts";
import { apply } from "./apply.ts";
import { planOf } from "./plan.ts";

const crds = platformCrds();

/** The API server of a local cluster, with its admission rules but no controllers. */
function setup() {
  const clock = new VirtualClock();
  const client = createClient(memoryTransport({ handle: (r) => api.handle(r), watch: (r) => api.watch(r) }, clock));
  const api = createApiServer({
    crds,
    admission: [localAdmission(() => client, clock, webhookAddOns)],
    clock,
    random: seededRandom(7),
  });
  return { client, api };
}

const applied = (...documents: string[]) => apply(planOf(manifestsOf(joined(...documents))), setup().client);

test("executions are returned as the server created them", async () => {
  const created = await applied(workflow, runtime);
  expect(created.workflowRuns).toMatchObject([
    {
      metadata: { name: expect.stringMatching(/^ci-[a-z0-9]{5}$/), uid: expect.any(String) },
      status: { phase: "Pending" },
    },
  ]);
  const result = await applied(workflow, runtime, run, workflowRun);
  expect([...result.runs, ...result.workflowRuns].map(({ metadata }) => metadata.name)).toEqual(["hello", "ci-1"]);
});

test("missing namespaces are created", async () => {
  const { client } = setup();
  const secret = "apiVersion: v1\nkind: Secret\nmetadata: {name: s, namespace: own}\n";
  const defined = "apiVersion: v1\nkind: Namespace\nmetadata: {name: own, labels: {a: b}}\n";
  const standard = "apiVersion: v1\nkind: Namespace\nmetadata: {name: default}\n";
  const elsewhere = [runtime, run].map((text) => text.replace(/metadata: \{/, "metadata: {namespace: ci, "));
  await apply(planOf(manifestsOf(joined(secret, defined, standard, ...elsewhere))), client);
  expect(await client.of(namespaces).get({ name: "ci" })).toBeDefined();
  expect((await client.of(namespaces).get({ name: "own" })).metadata.labels).toMatchObject({ a: "b" });
  expect(await client.of(secrets).get({ name: "s", namespace: "own" })).toBeDefined();
});

const rejections: Record<string, { documents: string[]; want: string[] }> = {
  "unknown fields, with a suggestion": {
    documents: [runtime, workflow.replace("runs-on", "run-on").replace("run: make", "rnu: make")],
    want: [
      "f.yaml:13:7: Workflow ci: spec.jobs.build.run-on: unknown field. Did you mean runs-on?",
      "f.yaml:15:24: Workflow ci: spec.jobs.build.steps[0].rnu: unknown field. Did you mean run?",
    ],
  },
  "an unknown field with no close match, with the valid fields": {
    documents: [runtime, run.replace("source:", "colour: red, source:")],
    want: [
      expect.stringMatching(
        /^f\.yaml:10:23: Run hello: spec\.colour: unknown field\. Valid fields: runtime, source, mode,/,
      ),
    ] as string[],
  },
  "a field that is not supported, with what to write instead": {
    documents: [runtime, workflow.replace("runs-on: bash", "snapshot: x\n      runs-on: bash")],
    want: [
      "f.yaml:13:7: Workflow ci: spec.jobs.build.snapshot: not supported. Build a custom image and use it in the template of a Runtime.",
    ],
  },
  "a pattern mismatch, in plain language": {
    documents: [runtime, run.replace("source:", "timeout: soon, source:")],
    want: [
      'f.yaml:10:23: Run hello: spec.timeout: invalid value: "soon". Use a duration such as 250ms, 90s, 5m or 1h30m.',
    ],
  },
  "a wrong type": {
    documents: [runtime, run.replace('"true"', "[yes]")],
    want: [
      "f.yaml:10:32: Run hello: spec.source.inline: must be a string, but is a list. Use a string. Put numbers, true and false in quotes.",
    ],
  },
  "a violation of a validation rule": {
    documents: [runtime, run.replace('source: {inline: "true"}', "source: {commitSHA: abc}")],
    want: [
      "f.yaml:10:23: Run hello: spec.source: a task requires a program: source.inline, source.repoURL, source.archive, source.upload, or a command in mode.task.args",
      "f.yaml:10:23: Run hello: spec.source: commitSHA requires repoURL",
    ],
  },
  "a missing field, at its expected position": {
    documents: [runtime, workflow.replace(/ {6}steps:[\s\S]*/, "")],
    want: ["f.yaml:12:5: Workflow ci: spec.jobs[build]: exactly one of steps, uses and batch must be set"],
  },
  "a graph that does not compile": {
    documents: [runtime, workflow.replace("runs-on: bash", "runs-on: bash\n      needs: [test]")],
    want: [expect.stringMatching(/^f\.yaml:14:15: Workflow ci: spec\.jobs\.build\.needs\[0\]: .*test/)] as string[],
  },
  "an invalid object name": {
    documents: [runtime, run.replace("hello", "Hello_World")],
    want: [
      'f.yaml:9:12: Run Hello_World: metadata.name: invalid value: "Hello_World". Use only lowercase letters, digits, hyphens and dots, and start and end with a letter or digit.',
    ],
  },
  "problems of several objects": {
    documents: [runtime.replace("template:", "replics: 2\n  template:"), workflow.replace("runs-on", "run-on"), run],
    want: [
      "f.yaml:5:3: Runtime bash: spec.replics: unknown field. Did you mean replicas?",
      "f.yaml:14:7: Workflow ci: spec.jobs.build.run-on: unknown field. Did you mean runs-on?",
    ],
  },
};

test.each(Object.entries(rejections))("rejected: %s", async (_, { documents, want }) => {
  expect(await problemsOf(() => applied(...documents))).toEqual(want);
});

test("nothing is executed when a definition is rejected", async () => {
  const { client } = setup();
  const broken = planOf(manifestsOf(joined(runtime, workflow.replace("runs-on", "run-on"))));
  await expect(apply(broken, client)).rejects.toThrow();
  expect((await client.of(workflowRuns).list()).items).toEqual([]);
});

test("an error that is not from the server is not reported as a rejection", async () => {
  const { client, api } = setup();
  api.close();
  await expect(apply(planOf(manifestsOf(joined(runtime, run))), client)).rejects.toThrow("the API server is closed");
});
