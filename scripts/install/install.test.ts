import { spawnSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { parse } from "yaml";
import { oldestAgent } from "#api/runtimes/agent-version.ts";
import { firstInstallationValues } from "#test/support/first-installation.ts";

test.each([
  ["install.sh", "specify your registry"],
  ["install.sh https://localhost", '"https://localhost" is not a registry'],
  ["install.sh --namespace", "--namespace requires a value"],
  ["install.sh --runtimes-values missing.yaml", '"missing.yaml" is not a file'],
  ["install.sh --set a=b", "unknown option --set"],
  ["push-images.sh localhost --arch=x86", '--arch must be amd64 or arm64, not "x86"'],
  ["push-images.sh localhost --tag a,b", '--tag "a,b" may contain only'],
  ["push-images.sh localhost --image ruby", 'unknown image "ruby"'],
  ["push-images.sh localhost --builder make", "--builder must be docker or buildah"],
  ["load-images.sh", "specify kind, minikube, k3d, docker-desktop or archive"],
  ["load-images.sh kind --tag latest", "Kubernetes always pulls that tag"],
  ["load-images.sh kind --output images", "--output does not apply to kind"],
  ["load-images.sh archive", "archive requires --output"],
  ["load-images.sh archive --cluster dev", "--cluster does not apply to archive"],
  ["load-images.sh docker-desktop --builder buildah", "docker-desktop requires --builder docker"],
])("%s is rejected", (command, message) => {
  const [script, ...args] = command.split(" ");
  const env = { ...process.env, KUBECONFIG: "/dev/null" };
  const { status, stderr } = spawnSync(`scripts/${script}`, args, { encoding: "utf8", env });
  expect({ status, stderr }).toEqual({ status: 2, stderr: expect.stringContaining(message) });
});

const read = (path: string) => readFileSync(path, "utf8");

test.each([
  ["Helm 3", "--reset-then-reuse-values", false],
  ["Helm 4", "--reset-then-reuse-values --server-side", true],
])("install.sh does not use server-side apply with %s", (_, flags, needsOption) => {
  const directory = mkdtempSync(join(tmpdir(), "install-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  // The first upgrade fails, which ends the script.
  const helm = `#!/bin/sh
    case "$*" in
      "upgrade --help") echo "${flags}" ;;
      *upgrade*) echo "$*" > "${directory}/upgrade"; exit 1 ;;
    esac`;
  writeFileSync(join(directory, "helm"), helm, { mode: 0o755 });
  writeFileSync(join(directory, "kubectl"), "#!/bin/sh\n", { mode: 0o755 });

  const env = { ...process.env, KUBECONFIG: "/dev/null", PATH: `${directory}:${process.env.PATH}` };
  spawnSync("scripts/install.sh", ["localhost", "--context", "test", "--tag", "test"], { env });

  expect(read(join(directory, "upgrade")).includes("--server-side=false")).toBe(needsOption);
});

test("install.sh requires the same agent as the scheduler", () => {
  const { version, release } = oldestAgent;
  expect(read("scripts/install.sh")).toContain(`oldest_agent=${version} oldest_release=${release}\n`);
});

test("helm test runs the workflow of the README", () => {
  expect(read("charts/kruntimes-runtimes/files/data-sharing.yaml")).toBe(read("examples/data-sharing/workflow.yaml"));
});

test("the included store has the version of versitygw that the tests use", () => {
  const [, version] = /^versitygw_version=(\S+)/m.exec(read("test/cluster/settings.sh")) ?? [];
  expect(read("images/store.Dockerfile")).toContain(`/versitygw:v${version}\n`);
});

function describeStore(manifest: string): string {
  const script = "set -euo pipefail; . scripts/install/summary.sh; describe_store";
  const { status, stdout, stderr } = spawnSync("bash", ["-c", script], { encoding: "utf8", input: manifest });
  expect({ status, stderr }).toEqual({ status: 0, stderr: "" });
  return stdout;
}

test("the defaults of the charts delete no data, because they also apply to upgrades", () => {
  expect(parse(read("charts/kruntimes-runtimes/values.yaml")).artifacts.artifactRetention).toBe("");
  expect(Object.values(parse(read("charts/kruntimes/values.yaml")).retention).filter(Boolean)).toEqual([]);
});

test("the values of a new release leave the daily space for artifacts that the help text announces", () => {
  const { size } = parse(read("charts/kruntimes-runtimes/values.yaml")).artifacts;
  const { artifactRetention, logBudgetBytes } = firstInstallationValues().artifacts;
  const summary = describeStore(`
    requests: { cpu: 100m, ephemeral-storage: 5Gi }
    requests: { storage: ${size} }
    artifactStore:
      logBudgetBytes: ${logBudgetBytes}
      artifactRetention: "${artifactRetention}"`);
  expect(summary).toMatch(/expire 168h .*\n.* 10Gi .* 438 MiB of new artifacts a day.*\n.* exceed 1024 MiB/);
  expect(read("scripts/install.sh")).toMatch(
    /expire after 7 days, so that the store's 10 GiB\sare enough for 400 MiB a day/,
  );
});

test("the summary reports an installation that has not opted in, and a release without a store", () => {
  expect(describeStore("  artifactStore:\n    driver: S3")).toMatch(
    /^Artifacts are kept as long as their runs.*\n.* 256 MiB/,
  );
  expect(describeStore("kind: Runtime")).toBe("");
});
