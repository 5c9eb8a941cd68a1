import { beforeAll, expect, test } from "vitest";
import { runtimes } from "#api/resources.ts";
import { serviceAccounts } from "#kube/builtin.ts";
import { bashRuntime, clientAs, installPlatform, podsOf, readyPods } from "#test/cluster/platform.ts";
import { adminClient, kubectl, testNamespace, until } from "#test/cluster/support.ts";
import { tokenWith } from "#test/cluster/users.ts";

beforeAll(() => installPlatform());

const key = "eks.amazonaws.com/role-arn";
const role = (arn: string | null) => ({ serviceAccount: { annotations: { [key]: arn } } });
const polling = { timeout: 60_000, interval: 250 };

test("annotations of a Runtime's ServiceAccount need permission, survive recreation, and replace the Pods", async () => {
  const admin = adminClient();
  await using own = await testNamespace("annotations");
  const namespace = own.name;
  await tokenWith(namespace, "author", [{ apiGroups: ["kruntimes.io"], resources: ["runtimes"], verbs: ["*"] }]);
  await kubectl(["create", "rolebinding", "edit", "-n", namespace, "--clusterrole=edit", "--user=editor"]);
  const author = clientAs({ user: "author" }).of(runtimes);
  const editor = clientAs({ user: "editor" }).of(runtimes);
  const runtime = bashRuntime(namespace, { serviceAccount: { annotations: { [key]: "first" } } });
  const needsPatch = "requires the verb patch on ServiceAccount runtime-bash";
  await expect.poll(() => author.create(runtime).catch(String), polling).toContain(needsPatch);
  await expect.poll(() => editor.create(runtime).then(() => "created", String), polling).toBe("created");

  const ref = { namespace, name: "runtime-bash" };
  const accountWith = (arn: string | undefined, notUid?: string) =>
    until(
      admin,
      serviceAccounts,
      ref,
      ({ metadata }) => metadata.annotations?.[key] === arn && metadata.uid !== notUid,
    );
  const { uid } = (await accountWith("first")).metadata;
  const [pod] = await readyPods(admin, namespace, "bash", 1);
  expect(pod?.metadata.annotations).toMatchObject({
    "eks.amazonaws.com/skip-containers": "runtime",
  });
  await admin.of(serviceAccounts).delete(ref);
  await accountWith("first", uid);

  await expect(author.patch(runtime.metadata, { spec: role("second") })).rejects.toThrow(needsPatch);
  await author.patch(runtime.metadata, { metadata: { labels: { harmless: "yes" } } });
  await editor.patch(runtime.metadata, { spec: role("second") });
  await accountWith("second");
  const hasNewPod = async () =>
    (await podsOf(admin, namespace, "bash")).some(({ metadata }) => metadata.uid !== pod?.metadata.uid);
  await expect.poll(hasNewPod, polling).toBe(true);

  await admin.of(serviceAccounts).patch(ref, { metadata: { annotations: { manual: "kept" } } });
  await author.patch(runtime.metadata, { spec: role(null) });
  expect((await accountWith(undefined)).metadata.annotations).toEqual({ manual: "kept" });
});
