/** Follows "Use an HTTP proxy" in the manual, with Squid and with servers that Pods cannot reach directly. */
import { readFile } from "node:fs/promises";
import { expect, test } from "vitest";
import { parse } from "yaml";
import { runs } from "#api/resources.ts";
import { configMaps, secrets } from "#kube/builtin.ts";
import { makeCertificate } from "#kube/testing/certificates.ts";
import { bashRun, bashRuntime, finished, installPlatform, podSpec, readyRuntime } from "#test/cluster/platform.ts";
import { adminClient, image, nodeAddress, testNamespace } from "#test/cluster/support.ts";
import { ownCluster } from "#test/cluster/volumes.ts";
import { startGitServer } from "#test/integration/support/git-server.ts";
import { ScriptedS3 } from "#test/support/s3/scripted-server.ts";
import { bucketSecret, bucketStore } from "#test/support/s3/versitygw.ts";
import { startSquid } from "#test/support/squid.ts";

test.runIf(ownCluster).each([false, true])(
  "the agent reaches Git and S3 through a proxy, with a private CA (allowSudo: %s)",
  async (allowSudo) => {
    await installPlatform();
    const client = adminClient();
    await using own = await testNamespace("proxy", { "pod-security.kubernetes.io/enforce": "baseline" });
    const named = (name: string) => ({ metadata: { name, namespace: own.name } });

    const login = { username: "ada", password: "of-git" };
    const script = 'echo "$https_proxy" > "$KRUNTIME_ARTIFACTS_DIR/proxy"';
    await using git = await startGitServer({ login, commits: [{ script }], hostname: "git.test" });
    const { cert, key } = makeCertificate("s3", undefined, "s3.test");
    await using s3 = await ScriptedS3.start({ cert, key });
    const hostnames = ["git.test", "s3.test"];
    await using squid = await startSquid({ password: "s3cret@", hostnames, host: await nodeAddress() });
    await client.of(secrets).create({ ...named("proxy"), stringData: { url: squid.url } });
    await client.of(secrets).create({ ...named("git"), stringData: login });
    await client.of(secrets).create(bucketSecret(own.name));
    await client.of(configMaps).create({ ...named("ca-bundle"), data: { "ca.crt": git.ca + cert } });

    const page = await readFile("docs/operations/managed-clusters.md", "utf8");
    const blocks = page.slice(page.indexOf("## Use an HTTP proxy")).matchAll(/```yaml\n(.*?)```/gs);
    const [proxy, ca] = [...blocks]
      .map(([, block = ""]) => parse(block).runtimes)
      .map(({ bash, python }) => bash ?? python);
    const containers = [{ name: "runtime", image: image("kruntimes-bash"), env: proxy.env }];
    const runtime = bashRuntime(own.name, {
      template: { spec: podSpec({ containers, volumes: ca.volumes }) },
      agent: { ...ca.agent, env: [...proxy.agent.env, ...ca.agent.env] },
      secrets: [...proxy.secrets, "git"],
      artifactStore: bucketStore(s3.endpoint.replace("127.0.0.1", "s3.test")),
      isolatedPods: { allowSudo },
    });
    await readyRuntime(client, runtime);

    const source = { repoURL: git.url, credentialsSecretName: "git" };
    const run = bashRun(own.name, "proxy", "", { source, ...(allowSudo && { isolation: "Pod" }) });
    const { status } = await finished(client, await client.of(runs).create(run));

    expect(status?.phase, status?.message).toBe("Succeeded");
    expect(s3.requests.filter(({ operation }) => operation === "PutObject")).not.toEqual([]);
  },
);
