/** Applies every example to Kubernetes, and checks that it produces the result that it describes. */
import { readdir, readFile } from "node:fs/promises";
import { join } from "node:path";
import { beforeAll, expect, test } from "vitest";
import { parseAllDocuments, stringify } from "yaml";
import type { Run } from "#api/kinds/run.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { recordsOf } from "#api/logs/record-line.ts";
import type { KubeObject } from "#api/meta.ts";
import { runs, workflowActions, workflowRuns } from "#api/resources.ts";
import { strictestConfinement } from "#runtime/testing/landlock.ts";
import { finished, installPlatform } from "#test/cluster/platform.ts";
import { adminClient, apply, kubectl, nodeAddress, testNamespace, until } from "#test/cluster/support.ts";
import { ownCluster, volumeFor } from "#test/cluster/volumes.ts";
import { exampleRepository, startGitServer, withRepository } from "#test/integration/support/git-server.ts";
import { applyExampleActions, exampleWithLongTimeouts } from "#test/support/actions-example.ts";
import { withBucket } from "#test/support/s3/example.ts";
import { startVersitygw } from "#test/support/s3/versitygw.ts";

beforeAll(() => installPlatform());

interface Ending {
  /** Lines that the example's programs print. */
  readonly prints: readonly string[];
  /** Expected status fields, by the name of the Run or of the started Workflow. */
  readonly status?: Readonly<Record<string, object>>;
}

/** Every Run and workflow of an example must succeed. These are the additional expectations. */
const endings: Record<string, Ending> = {
  "run-bash": { prints: ["Hello, world, from Run hello"] },
  "run-python": { prints: ["25 primes below 100"], status: { primes: { outputs: { largest: "97" } } } },
  retry: {
    prints: ["the service does not answer", "attempt 3 reached the service"],
    status: { flaky: { attempt: 3, attempts: [{ reason: "ExitNonZero" }, { reason: "ExitNonZero" }] } },
  },
  timeout: {
    prints: ["attempt 2 was quick"],
    status: { patient: { attempt: 2, attempts: [{ reason: "Timeout" }] } },
  },
  affinity: { prints: ["done with the noise", "now it is calm"] },
  outputs: { prints: ["Released v1.4.2"], status: { outputs: { jobs: { version: { outputs: { tag: "v1.4.2" } } } } } },
  secrets: {
    prints: ["Good morning, a password of 28 characters", "this line would show it: ***", "proxy: none"],
  },
  "private-repository": { prints: ["built from a private repository"] },
  "fan-out": { prints: ["The sums are 20 and 25"] },
  "job-resources": { prints: ["Training with 512Mi", "Training with 0.7Gi"] },
  "retry-inputs": { prints: ["deployed to north", "deployed to south", "the regions are north and south"] },
  priority: { prints: ["first", "second", "third"] },
  "workspace-shared": { prints: ["written by writer"] },
  "workspace-volume": { prints: ["fetched once"] },
  "workspace-permissions": { prints: ["1"] },
  artifacts: {
    prints: ["<h1>Hello</h1>", "links is fine", "spelling is fine"],
    status: { site: { jobs: { "check.0": { artifacts: { "links.txt": {} } } } } },
  },
  actions: { prints: ["deployed to staging", "tidied up"] },
  schedule: { prints: ["backed up staging"] },
  "s3-artifacts": {
    prints: ["stored in the bucket"],
    status: { bucket: { jobs: { upload: { artifacts: { "note.txt": { driver: "S3" } } } } } },
  },
  "data-sharing": {
    prints: ["artifact verified"],
    status: { "ci-data-sharing-demo": { jobs: { build: { artifacts: { "dist.tgz": {} } } } } },
  },
};

const folder = join(import.meta.dirname, "../../examples");

/** Returns an example's files in the order in which `kubectl apply -f` applies the directory. */
async function textsOf(name: string): Promise<string[]> {
  const files = (await readdir(join(folder, name))).filter((file) => file.endsWith(".yaml")).sort();
  return Promise.all(files.map((file) => readFile(join(folder, name, file), "utf8")));
}

const objectsOf = (texts: readonly string[]) =>
  texts.flatMap((text) => parseAllDocuments(text).map((document) => document.toJS() as KubeObject));

const confinement = ownCluster ? strictestConfinement : "BestEffort";

/** The examples must also work on the Runtimes that the chart creates. */
const withConfinement = (object: KubeObject & { readonly spec?: object }) =>
  object.kind === "Runtime" ? { ...object, spec: { ...object.spec, confinement } } : object;

/** Returns the output of the Runs on all Pods in the namespace. */
async function printed(namespace: string): Promise<string> {
  // A Pod that is not ready yet has printed nothing.
  const args = [
    "logs",
    "-n",
    namespace,
    "-l",
    "kruntimes.io/runtime",
    "-c",
    "runtimed",
    "--tail=-1",
    "--ignore-errors",
  ];
  const lines = (await kubectl([...args, "--prefix=false"])).split("\n");
  return lines.flatMap((line) => recordsOf(line).map(({ message }) => message)).join("\n");
}

const entries = await readdir(folder, { withFileTypes: true });
// These examples use servers on this machine, which the Pods of an external cluster may not be able to reach.
const needsServer = ["private-repository", "s3-artifacts"];
const names = entries
  // The extended suite `archive` runs these examples.
  .filter(({ name }) => name !== "sensors" && name !== "revenue")
  .filter((entry) => entry.isDirectory() && (ownCluster || !needsServer.includes(entry.name)))
  .map(({ name }) => name);

test.concurrent.each(names)("example %s", { timeout: 180_000 }, async (name) => {
  const ending = endings[name] ?? { prints: [] };
  const client = adminClient();
  await using namespace = await testNamespace("example");
  await using server =
    name === "private-repository"
      ? await startGitServer({ ...exampleRepository, host: await nodeAddress() })
      : undefined;
  await using s3 = name === "s3-artifacts" ? await startVersitygw(await nodeAddress()) : undefined;
  let texts = await textsOf(name);
  if (server) texts = texts.map((text) => withRepository(text, server));
  if (s3) texts = texts.map((text) => withBucket(text, s3));

  const objects = objectsOf(texts);
  const claims = objects.filter(({ kind }) => kind === "PersistentVolumeClaim");
  // The claims of the examples do not specify a storage class.
  await using _ = claims[0] && (await volumeFor(namespace.name, claims[0].metadata.name, { storageClassName: "" }));
  await apply(
    objects.map((object) => stringify(withConfinement(object), { version: "1.1" })).join("\n---\n"),
    namespace.name,
  );

  const named = (wanted: string) => objects.filter(({ kind }) => kind === wanted).map(({ metadata }) => metadata.name);
  const declaredRuns = named("WorkflowRun");
  // If the example has no WorkflowRun, start its Workflows, as `krt workflow run` does.
  const started = declaredRuns.length > 0 ? [] : named("Workflow");
  for (const workflow of started) {
    await client.of(workflowRuns).create({
      metadata: { name: workflow, namespace: namespace.name },
      spec: { workflowRef: { name: workflow } },
    });
  }

  const ref = (one: string) => ({ metadata: { name: one, namespace: namespace.name } });
  // Sessions and functions do not end on their own, so drain them once they are ready.
  for (const { metadata, spec } of objects.filter((object): object is Run => object.kind === "Run")) {
    if (spec.mode?.session === undefined && spec.mode?.function === undefined) continue;

    const run = ref(metadata.name).metadata;
    await until(client, runs, run, ({ status }) => status?.phase === "Ready", 150_000);
    await client.of(runs).patch(run, { spec: { termination: { mode: "Drain" } } });
  }

  const ends: Promise<Run | WorkflowRun>[] = [
    ...named("Run").map((name) => finished(client, ref(name) as Run, 150_000)),
    ...[...declaredRuns, ...started].map((run) =>
      until(client, workflowRuns, ref(run).metadata, ({ status }) => status?.completionTime !== undefined, 150_000),
    ),
  ];
  expect(ends.length).toBeGreaterThan(0);
  for (const { metadata, status } of await Promise.all(ends)) {
    expect(status, JSON.stringify(status)).toMatchObject({ phase: "Succeeded", ...ending.status?.[metadata.name] });
  }

  const text = await printed(namespace.name);
  for (const line of ending.prints) expect(text.split("\n")).toContain(line);
});

test("every WorkflowAction of the actions example is applied and has its effect", async () => {
  const client = adminClient();
  await using namespace = await testNamespace("actions");
  await apply(await exampleWithLongTimeouts(), namespace.name);
  const ref = (name: string) => ({ namespace: namespace.name, name });
  await applyExampleActions({
    client,
    namespace: namespace.name,
    run: (holds) =>
      until(client, workflowRuns, ref("rollout"), (run) => run.status !== undefined && holds(run.status, run)),
    action: (name, holds) => until(client, workflowActions, ref(name), holds),
  });
});

test("every expectation belongs to an existing example", () => {
  const all = entries.map(({ name }) => name);
  expect(all).toEqual(expect.arrayContaining(Object.keys(endings)));
});
