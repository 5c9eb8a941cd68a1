/** Confinement in a namespace that enforces `restricted`. */
import { expect, test } from "vitest";
import { runs, runtimes } from "#api/resources.ts";
import { landlockAbis } from "#api/runtimes/confinement.ts";
import { isTrue } from "#api/status/conditions.ts";
import { landlockAbi } from "#runtime/testing/landlock.ts";
import {
  bashRun,
  bashRuntime,
  finished,
  installPlatform,
  podSpec,
  readyRuntime,
  small,
} from "#test/cluster/platform.ts";
import { adminClient, image, testNamespace, until } from "#test/cluster/support.ts";
import { ownCluster } from "#test/cluster/volumes.ts";
import { wheel } from "#test/integration/support/package-index.ts";

const scripts = {
  pip: `
    echo ${Buffer.from(wheel("1.0.0")).toString("base64")} | base64 -d > greeting-1.0.0-py3-none-any.whl
    python3 -m pip install -q --no-index --target packages ./*.whl
    PYTHONPATH=packages python3 -c 'import greeting; print("ok")'`,
  git: `
    git init -q first; echo ok > first/file; git -C first add .
    git -C first -c user.name=test -c user.email=test@example.com commit -qm first; git -C first gc -q
    git clone -q first "$TMPDIR/second"; cat "$TMPDIR/second/file"`,
  multiprocessing: `python3 -c '
import multiprocessing
for method in "fork", "spawn", "forkserver":
    context = multiprocessing.get_context(method)
    with context.Pool(2) as pool, context.Manager() as manager:
        assert list(manager.list(pool.map(abs, [-1, -2]))) == [1, 2]
print("ok")'`,
  volumes: `ls /; touch /data/file /var/tmp/file; test "$(cat /etc/pod/name)" = "$HOSTNAME"`,
  denied: `
    for command in "cat /run/kruntimes/executor.sock.key" "cat /proc/1/environ" "mkdir /workspace/new"; do
      $command 2>&1 | grep "Permission denied"
    done`,
};

test.runIf(ownCluster && landlockAbi >= landlockAbis.files)(
  "confined Runs can use common tools and volumes",
  async () => {
    await installPlatform();
    const client = adminClient();
    await using own = await testNamespace("confinement");
    const volumeMounts = [
      { name: "data", mountPath: "/data" },
      { name: "pod", mountPath: "/etc/pod" },
    ];
    const spec = podSpec({
      containers: [
        {
          name: "runtime",
          image: image("kruntimes-python"),
          imagePullPolicy: "IfNotPresent",
          resources: small,
          volumeMounts,
        },
      ],
      volumes: [
        { name: "data", emptyDir: {} },
        { name: "pod", downwardAPI: { items: [{ path: "name", fieldRef: { fieldPath: "metadata.name" } }] } },
      ],
    });
    await readyRuntime(client, bashRuntime(own.name, { confinement: "Required", template: { spec } }));
    await until(client, runtimes, { namespace: own.name, name: "bash" }, ({ status }) =>
      isTrue(status?.conditions, "Confined"),
    );
    for (const [name, script] of Object.entries(scripts)) {
      const run = await client.of(runs).create(bashRun(own.name, name, `set -e\n${script}`));
      expect.soft((await finished(client, run)).status?.phase, name).toBe("Succeeded");
    }
  },
);
