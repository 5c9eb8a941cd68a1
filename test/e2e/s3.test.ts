/** Uses a bucket on this machine as the store. Pods of an external cluster may not be able to reach it. */
import { readFile } from "node:fs/promises";
import { expect, test } from "vitest";
import { annotations } from "#api/labels.ts";
import { runs, runtimes, workflowRuns } from "#api/resources.ts";
import { pods, secrets } from "#kube/builtin.ts";
import { KrtUser } from "#test/cluster/krt.ts";
import { bashRun, finished, installPlatform, podsOf, readyPods } from "#test/cluster/platform.ts";
import {
  adminClient,
  apply,
  helm,
  image,
  kubectl,
  nodeAddress,
  testNamespace,
  until,
  untilDeleted,
} from "#test/cluster/support.ts";
import { onRuns, tokenWith } from "#test/cluster/users.ts";
import { ownCluster } from "#test/cluster/volumes.ts";
import { bucketSecret, bucketStore, keys, startVersitygw } from "#test/support/s3/versitygw.ts";

test.runIf(ownCluster)(
  "over S3 the demo runs, no program sees the credentials, and logs and artifacts outlive all Pods",
  async () => {
    await installPlatform();
    await using server = await startVersitygw(await nodeAddress());
    await using own = await testNamespace("s3");
    const namespace = own.name;
    const client = adminClient();
    await client.of(secrets).create(bucketSecret(namespace));
    const [repository, tag] = image("kruntimes-bash").split(/:(?=[^/:]*$)/);
    const bash = {
      replicas: 1,
      // The test scales the pool to zero, which autoscaling would do only after the idle timeout.
      autoscaling: { enabled: false },
      image: { repository, tag, pullPolicy: "IfNotPresent" },
      resources: { requests: { cpu: "10m" } },
    };
    const values = {
      artifacts: { enabled: true, s3: bucketStore(server.endpoint).s3 },
      runtimes: { bash, python: { enabled: false }, node: { enabled: false } },
    };
    await helm(["install", "runtimes", "charts/kruntimes-runtimes", "-n", namespace, "--values", "-"], {
      input: JSON.stringify(values),
    });
    await readyPods(client, namespace, "bash", 1);

    await apply(await readFile("examples/data-sharing/workflow.yaml", "utf8"), namespace);
    const demo = await client
      .of(workflowRuns)
      .create({ metadata: { name: "demo", namespace }, spec: { workflowRef: { name: "ci-data-sharing-demo" } } });
    const ended = await until(
      client,
      workflowRuns,
      demo.metadata,
      ({ status }) => status?.completionTime !== undefined,
    );
    expect(ended.status).toMatchObject({
      phase: "Succeeded",
      jobs: { build: { artifacts: { "dist.tgz": { driver: "S3" } } } },
    });

    // The brackets keep the script from matching itself.
    const search = `grep -rlsa '${keys.AWS_SECRET_ACCESS_KEY.replace(/^./, "[$&]")}' /proc/*/environ /proc/*/cmdline /run /workspace /artifacts /var/tmp`;
    const script = `${search}; echo searched | tee $KRUNTIME_ARTIFACTS_DIR/a`;
    const { status } = await finished(client, await client.of(runs).create(bashRun(namespace, "look", script)));
    const pod = { namespace, name: status?.assignedPod ?? "" };
    await client.of(pods).delete(pod);
    await untilDeleted(client, pods, pod);
    const log = `/apis/logs.kruntimes.io/v1alpha1/namespaces/${namespace}/runs/look/log`;
    await expect
      .poll(async () => JSON.parse(await kubectl(["get", "--raw", log])).items, { timeout: 60_000, interval: 500 })
      .toMatchObject([{ message: "searched" }]);

    const rules = [
      onRuns("get"),
      { apiGroups: ["logs.kruntimes.io"], resources: ["runs/log"], verbs: ["get"] },
      { apiGroups: ["artifacts.kruntimes.io"], resources: ["runs/proxy"], resourceNames: ["look"], verbs: ["get"] },
    ];
    await using krt = await KrtUser.make(async () => ({ token: await tokenWith(namespace, "ann", rules) }));
    expect(await krt.run(["logs", "-n", namespace, "look"])).toMatchObject({ code: 0, stdout: "searched\n" });

    // Reading the log may have requested a temporary Pod.
    const metadata = { annotations: { [annotations.readUntil]: null } };
    await client.of(runtimes).patch({ namespace, name: "bash" }, { metadata, spec: { replicas: 0 } });
    await expect.poll(() => podsOf(client, namespace, "bash"), { timeout: 60_000 }).toEqual([]);
    const file = `${krt.kubeconfig}.a`;
    const { code, stderr } = await krt.run(["artifact", "download", "-n", namespace, "look", "a", "--to", file]);
    expect(code, stderr).toBe(0);
    expect(await readFile(file, "utf8")).toBe("searched\n");

    // Only the named Run is allowed for ann, and the view role allows every Run and WorkflowRun.
    const artifacts = `/apis/artifacts.kruntimes.io/v1alpha1/namespaces/${namespace}`;
    const getAs = (user: string, path: string) => kubectl(["get", "--raw", `${artifacts}/${path}`, "--as", user]);
    expect(await getAs("ann", "runs/look/proxy/a")).toBe("searched\n");
    await expect(getAs("ann", "workflowruns/demo/proxy/build/dist.tgz")).rejects.toThrow(/forbidden/i);
    await expect(getAs("vera", "runs/look/proxy/a")).rejects.toThrow(/forbidden/i);
    await kubectl(["create", "rolebinding", "vera", "-n", namespace, "--clusterrole=view", "--user=vera"]);
    await expect.poll(() => getAs("vera", "runs/look/proxy/a"), { timeout: 30_000 }).toBe("searched\n");
    expect(await getAs("vera", "workflowruns/demo/proxy/build/dist.tgz")).not.toBe("");

    const deletion = { annotations: { [annotations.artifactsDeleted]: status?.completionTime } };
    await client.of(runs).patch({ namespace, name: "look" }, { metadata: deletion });
    const artifactInputs = (status?.artifactRefs ?? []).map((ref) => ({ ref, path: "in" }));
    const late = client.of(runs).create(bashRun(namespace, "late", "cat in", { artifactInputs }));
    await expect(late).rejects.toThrow('artifact "a" was deleted by a user');
  },
  300_000,
);
