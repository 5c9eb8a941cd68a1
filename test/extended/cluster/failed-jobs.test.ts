/** Debugs and continues a failed job after its pool has lost all Pods, with the defaults of a new installation. */
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { annotations, labels } from "#api/labels.ts";
import { persistentWorkspaces, runs, workflowRuns } from "#api/resources.ts";
import { serveSingleUserConsole } from "#console/server/single-user-console.ts";
import { pods } from "#kube/builtin.ts";
import { systemClock, systemRandom } from "#system/adapters.ts";
import { clientAs } from "#test/cluster/platform.ts";
import { script } from "#test/cluster/setup.ts";
import { adminClient, testNamespace, until } from "#test/cluster/support.ts";
import { ownCluster } from "#test/cluster/volumes.ts";
import { startChromium } from "#test/integration/browser/browser.ts";
import { PageShell } from "#test/support/task-page.ts";

const timeoutMs = 900_000;
const polling = { timeout: timeoutMs, interval: 2000 };

let shell: PageShell;
let namespace: string;

const kubectl = (command: string) => shell.run(`kubectl -n ${namespace} ${command}`);

/** Opens a Run in the console of a user, and waits until its log shows the text. */
async function readInConsole(user: string, runName: string, text: string): Promise<void> {
  const options = { client: clientAs({ user }), server: "test", namespace, clock: systemClock, random: systemRandom };
  const server = await serveSingleUserConsole(options, 0, false);
  onTestFinished(() => server.close());
  await using browser = await startChromium();

  const page = await browser.newPage();
  await page.goto(server.link.replace("/#", `/ns/${namespace}/runs/${runName}#`));
  await page.getByRole("log").getByText(text).waitFor({ timeout: timeoutMs });
}

describe.runIf(ownCluster)("on the two-command installation", { timeout: 2 * timeoutMs }, () => {
  beforeAll(async () => {
    shell = await PageShell.open({}, {});
    await shell.run(script("install-cluster.sh", "prepare"));
    await shell.run(`ln -s '${join(import.meta.dirname, "../../../scripts")}' scripts`);
    namespace = (await testNamespace("failed")).name;
    await shell.run('scripts/push-images.sh "$REGISTRY" $BUILD_FLAGS --tag test');
    await shell.run(`scripts/install.sh "$REGISTRY" --tag test -n ${namespace}`);
  }, 2_400_000);

  afterAll(async () => {
    await shell[Symbol.asyncDispose]();
    script("install-cluster.sh", "restore");
  });

  test("a failed job keeps its log and its files while its Runtime is rolled out, empty and drained", async () => {
    const client = adminClient();
    const key = { namespace, name: "train" };
    const steps = [
      { name: "fit", shell: "bash", run: "echo weights >> model" },
      { name: "publish", shell: "bash", run: 'echo publishing; test "${FIXED:-}" = yes; cat model note' },
    ];
    await client.of(workflowRuns).create({ metadata: key, spec: { jobs: { job: { "runs-on": "node", steps } } } });
    const failed = await until(client, workflowRuns, key, ({ status }) => !!status?.completionTime, timeoutMs);
    expect(failed.status?.jobs?.job?.steps).toMatchObject([{ phase: "Succeeded" }, { phase: "Failed" }]);

    const cure = [
      { op: "add", path: "/spec/template/spec/containers/0/env", value: [{ name: "FIXED", value: "yes" }] },
    ];
    await kubectl(`patch runtime node --type json -p '${JSON.stringify(cure)}'`);
    const podsOfNode = () => client.of(pods).list({ namespace, labelSelector: `${labels.runtime}=node` });
    const hasNoPods = () => expect.poll(async () => (await podsOfNode()).items.length, polling).toBe(0);
    await hasNoPods();

    await kubectl("create rolebinding reader --clusterrole view --user reader");
    const runName = failed.status?.jobs?.job?.steps?.[1]?.runName ?? "";
    const logPath = `/apis/logs.kruntimes.io/v1alpha1/namespaces/${namespace}/runs/${runName}/log`;
    expect(await kubectl(`get --raw ${logPath} --as reader`)).toContain("publishing");

    // The console must request its own temporary Pod.
    await kubectl(`annotate runtime node ${annotations.readUntil}-`);
    await hasNoPods();
    await readInConsole("reader", runName, "publishing");

    const commands = "cat model; echo checked > note";
    expect(await shell.run(`echo '${commands}' | krt -n ${namespace} workflow exec train -i`)).toContain("weights");

    const restored = await client.of(persistentWorkspaces).list({ namespace, labelSelector: `${labels.runtime}=node` });
    const pod = await client.of(pods).get({ namespace, name: restored.items[0]?.status?.boundPod ?? "" });
    const selector = `--pod-selector=${labels.runtime}=node`;
    await kubectl(`drain ${pod.spec.nodeName} ${selector} --delete-emptydir-data --timeout=5m`);
    await kubectl(`uncordon ${pod.spec.nodeName}`);

    await shell.run(`krt -n ${namespace} workflow retry train --from-failed-step`);
    const hasEndedAgain = ({ status }: typeof failed) => status?.attempt === 2 && !!status.completionTime;
    const retried = await until(client, workflowRuns, key, hasEndedAgain, timeoutMs);
    expect(retried.status?.phase, retried.status?.message).toBe("Succeeded");
    expect(await shell.run(`krt -n ${namespace} workflow logs train`)).toMatch(/weights\n.*checked\n/);

    const fits = await client.of(runs).list({ namespace, labelSelector: `${labels.step}=fit` });
    expect(fits.items).toHaveLength(1);
  });
});
