/** Tests how the webhook and the admission policy record and protect the submitter that fair sharing uses. */
import { beforeAll, expect, test } from "vitest";
import { annotations, apiVersion, labels } from "#api/labels.ts";
import { runs, workflowRuns } from "#api/resources.ts";
import { bashRun, bashRuntime, clientAs, installPlatform, readyRuntime } from "#test/cluster/platform.ts";
import { adminClient, kubectl, testNamespace, until } from "#test/cluster/support.ts";

beforeAll(() => installPlatform());

const alice = () => clientAs({ user: "alice", groups: ["system:masters"] });
const forged = { [annotations.submitter]: "bob", [annotations.shareGroup]: "extra" };
const recorded = { [annotations.submitter]: "alice" };

test("a Run records who created it, and the record cannot be forged, changed or removed", async () => {
  await using namespace = await testNamespace("submitter");
  await readyRuntime(adminClient(), bashRuntime(namespace.name));
  const manifest = bashRun(namespace.name, "run", "true");
  const client = alice().of(runs);
  const { metadata } = await client.create({ ...manifest, metadata: { ...manifest.metadata, annotations: forged } });
  expect(metadata.annotations).toEqual(recorded);
  for (const changed of [forged, null]) {
    const patched = await client.patch(metadata, { metadata: { annotations: changed } });
    expect(patched.metadata.annotations).toEqual(recorded);
  }
});

test("the Runs of a WorkflowRun form one group in the share of the user who created it", async () => {
  const admin = adminClient();
  await using namespace = await testNamespace("share-group");
  await readyRuntime(admin, bashRuntime(namespace.name));
  const { metadata } = await alice()
    .of(workflowRuns)
    .create({
      apiVersion,
      kind: workflowRuns.kind,
      metadata: { name: "ci", namespace: namespace.name, annotations: forged },
      spec: { jobs: { build: { "runs-on": "bash", steps: [{ name: "only", run: "true" }] } } },
    });
  await until(admin, workflowRuns, metadata, ({ status }) => status?.phase === "Succeeded");
  const selector = `${labels.workflowRunUID}=${metadata.uid}`;
  const { items } = JSON.parse(await kubectl(["get", "runs", "-n", namespace.name, "-l", selector, "-o", "json"]));
  expect(items).toMatchObject([{ metadata: { annotations: { ...recorded, [annotations.shareGroup]: metadata.uid } } }]);
});
