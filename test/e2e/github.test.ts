/**
 * A workflow of GitHub Actions on real Pods. Its repository is served by this machine: Pods of another cluster need not
 * reach that.
 */
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { cp, mkdtemp, rm, writeFile } from "node:fs/promises";
import { type AddressInfo, createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { KrtUser } from "#test/cluster/krt.ts";
import { bashRuntime, installPlatform, podSpec, readyRuntime, small } from "#test/cluster/platform.ts";
import { adminClient, apply, image, nodeAddress, testNamespace } from "#test/cluster/support.ts";
import { tokenWith } from "#test/cluster/users.ts";
import { claimOf, ownCluster, volumeFor } from "#test/cluster/volumes.ts";

/** Returns the directory of a repository that is its own `origin`. */
async function servedRepository(): Promise<string> {
  const cwd = await mkdtemp(join(tmpdir(), "krt-github-"));
  const server = createServer({ pauseOnConnect: true }, (socket) => {
    spawn("git", ["daemon", "--inetd", "--export-all", `--base-path=${cwd}`], {
      stdio: [socket, socket, "ignore"],
    }).once("exit", () => socket.destroy());
  }).listen(0, await nodeAddress());
  onTestFinished(() => {
    server.close();
    return rm(cwd, { recursive: true });
  });
  await once(server, "listening");
  const { address, port } = server.address() as AddressInfo;
  await cp(join(import.meta.dirname, "repository"), cwd, { recursive: true });
  for (const command of [
    "init -q",
    "add .",
    "-c user.name=test -c user.email=test@example.com commit -qm first",
    `remote add origin git://${address}:${port}/.git`,
  ])
    execFileSync("git", command.split(" "), { cwd });
  return cwd;
}

test.runIf(ownCluster)(
  "checkout, a JavaScript action, a cache, an artifact and a process in the background work on Pods",
  async () => {
    await installPlatform();
    await using own = await testNamespace("github");
    await using volume = await volumeFor(own.name, "artifacts");
    await apply([claimOf(own.name, "artifacts", volume)]);
    const container = {
      name: "runtime",
      image: image("kruntimes-bash"),
      imagePullPolicy: "IfNotPresent",
      resources: small,
      env: [{ name: "RUNNER_CACHE", value: "/cache" }],
      volumeMounts: [{ name: "cache", mountPath: "/cache" }],
    };
    const template = { spec: podSpec({ containers: [container], volumes: [{ name: "cache", emptyDir: {} }] }) };
    const artifactStore = { driver: "Filesystem", filesystem: { volumeClaimName: "artifacts" } } as const;
    await readyRuntime(
      adminClient(),
      bashRuntime(own.name, { confinement: "BestEffort", template, artifactStore }, "ubuntu-latest"),
    );
    const rules = [{ apiGroups: ["kruntimes.io", "logs.kruntimes.io"], resources: ["*"], verbs: ["*"] }];
    await using krt = await KrtUser.make(async () => ({ token: await tokenWith(own.name, "author", rules) }));

    const file = join(await servedRepository(), "ci.yml");
    const { code, stdout, stderr } = await krt.run(["workflow", "run", "-n", own.name, "-f", file, "--follow"]);
    expect(code, stdout + stderr).toBe(0);
    expect(stdout).toContain("got hello Pods and kept");
    expect(stdout).toContain("the key is ***");
  },
);

const cacheWorkflow = `on: push
jobs:
  build:
    runs-on: first
    steps:
      - {id: cache, uses: actions/cache@v4, with: {path: ~/deps, key: deps-1}}
      - run: |
          echo "build hit=[\${{ steps.cache.outputs.cache-hit }}] sha=$GITHUB_SHA"
          mkdir -p ~/deps && cd ~/deps && head -c 20000000 /dev/urandom | split -b 20000 && sha256sum x* > sums
  check:
    needs: build
    runs-on: second
    steps:
      - uses: actions/cache/restore@v4
        with: {path: ~/deps, key: other, restore-keys: deps-, fail-on-cache-miss: true}
      - run: cd ~/deps && echo "verified $(sha256sum -c sums | grep -c OK) files"
`;

test.runIf(ownCluster)("a cache reaches another Pod and a later run through the artifact store", async () => {
  await installPlatform();
  await using own = await testNamespace("github-cache");
  await using volume = await volumeFor(own.name, "artifacts");
  await apply([claimOf(own.name, "artifacts", volume)]);
  const artifactStore = { driver: "Filesystem", filesystem: { volumeClaimName: "artifacts" } } as const;
  for (const name of ["first", "second"])
    await readyRuntime(adminClient(), bashRuntime(own.name, { confinement: "BestEffort", artifactStore }, name));
  const rules = [{ apiGroups: ["kruntimes.io", "logs.kruntimes.io"], resources: ["*"], verbs: ["*"] }];
  await using krt = await KrtUser.make(async () => ({ token: await tokenWith(own.name, "author", rules) }));
  const cwd = await servedRepository();
  await writeFile(join(cwd, "cache.yml"), cacheWorkflow);
  for (const command of ["add .", "-c user.name=test -c user.email=test@example.com commit -qm second"])
    execFileSync("git", command.split(" "), { cwd });
  const sha = execFileSync("git", ["rev-parse", "HEAD"], { cwd, encoding: "utf8" }).trim();

  const file = join(cwd, "cache.yml");
  for (const hit of ["", "true"]) {
    const { code, stdout, stderr } = await krt.run(["workflow", "run", "-n", own.name, "-f", file, "--follow"]);
    expect(code, stdout + stderr).toBe(0);
    expect(stdout).toContain(`build hit=[${hit}] sha=${sha}`);
    expect(stdout).toContain("verified 1000 files");
  }
});
