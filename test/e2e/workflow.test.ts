/** Runs the demo workflow on Runtimes that the second chart creates. */
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { beforeAll, expect, test } from "vitest";
import { workflowRuns } from "#api/resources.ts";
import { installPlatform } from "#test/cluster/platform.ts";
import { adminClient, apply, helm, image, kubectl, testNamespace, until } from "#test/cluster/support.ts";
import { volumeFor } from "#test/cluster/volumes.ts";

beforeAll(() => installPlatform());

const volumes = {
  "a volume that everybody may write to": { mode: 0o777, chown: false, level: "restricted" },
  // Most file servers create root-owned volumes, and only root can change the owner.
  "a volume of root, which the chart gives to the Pods": { mode: 0o755, chown: true, level: "baseline" },
};

test.each(Object.entries(volumes))(
  "the demo: jobs on shared files, an artifact from Pod to Pod, Runtimes from the chart, on %s",
  async (_, input) => {
    const { mode, chown, level } = input;
    const client = adminClient();
    await using namespace = await testNamespace("demo", { "pod-security.kubernetes.io/enforce": level });
    await using volume = await volumeFor(namespace.name, "artifacts", { mode });
    const [repository, tag] = image("kruntimes-bash").split(/:(?=[^/:]*$)/);
    const values = {
      artifacts: { enabled: true, size: "1Gi", storageClassName: volume.storageClassName ?? "", chown },
      runtimes: {
        bash: {
          image: { repository, tag, pullPolicy: "IfNotPresent" },
          // The artifact must pass from one Pod to another.
          replicas: 2,
          resources: { requests: { cpu: "10m", memory: "64Mi" } },
        },
        python: { enabled: false },
        node: { enabled: false },
      },
    };
    const install = ["install", "runtimes", "charts/kruntimes-runtimes", "-n", namespace.name];
    await helm([...install, "--values", "-"], { input: JSON.stringify(values) });
    await kubectl(["wait", "runtime", "--all", "-n", namespace.name, "--for=condition=Available", "--timeout=60s"]);
    await apply(
      await readFile(join(import.meta.dirname, "../../examples/data-sharing/workflow.yaml"), "utf8"),
      namespace.name,
    );
    const created = await client.of(workflowRuns).create({
      metadata: { name: "demo", namespace: namespace.name },
      spec: { workflowRef: { name: "ci-data-sharing-demo" } },
    });
    const { status } = await until(
      client,
      workflowRuns,
      created.metadata,
      (run) => run.status?.completionTime !== undefined,
    );
    expect(status?.phase, JSON.stringify(status?.jobs)).toBe("Succeeded");
    expect(Object.keys(status?.jobs?.build?.artifacts ?? {})).toEqual(["dist.tgz"]);

    // Data from Runs remains after the Runtimes are uninstalled.
    await helm(["uninstall", "runtimes", "-n", namespace.name, "--wait"]);
    expect(await kubectl(["get", "pvc", "-n", namespace.name, "-o", "name"])).toBe("persistentvolumeclaim/artifacts\n");
  },
);
