/** Builds the CI image, and tests the Runtime of `values-ci.yaml`. */
import { join } from "node:path";
import { expect, inject, test } from "vitest";
import { KrtUser } from "#test/cluster/krt.ts";
import { installPlatform } from "#test/cluster/platform.ts";
import { script } from "#test/cluster/setup.ts";
import { apply, helm, testNamespace } from "#test/cluster/support.ts";
import { tokenWith } from "#test/cluster/users.ts";

const chart = "charts/kruntimes-runtimes";

test("a job with runs-on: ubuntu-latest builds a program in each language, and cannot use sudo by default", async () => {
  script("build-images.sh", "--ci");
  await installPlatform();
  await using own = await testNamespace("ci-image");
  const resources = { requests: { cpu: "10m", memory: "128Mi", "ephemeral-storage": "1Gi" } };
  const runtimes = {
    bash: { enabled: false },
    python: { enabled: false },
    node: { enabled: false },
    "ubuntu-latest": { resources },
  };
  const artifacts = { included: { enabled: false } };
  const input = JSON.stringify({ imageRegistry: inject("imagePrefix"), imageTag: "test", artifacts, runtimes });
  const flags = ["--no-hooks", "--kube-version=1.34.0", `--values=${chart}/values-ci.yaml`, "--values=-"];
  await apply(await helm(["template", "runtimes", chart, "-n", own.name, ...flags], { input }));
  const rules = [{ apiGroups: ["kruntimes.io", "logs.kruntimes.io"], resources: ["*"], verbs: ["*"] }];
  await using krt = await KrtUser.make(async () => ({ token: await tokenWith(own.name, "author", rules) }));

  const file = join(import.meta.dirname, "../../cluster/manifests/toolchains.yml");
  const { code, stdout, stderr } = await krt.run(["workflow", "run", "-n", own.name, "-f", file, "--follow"]);
  expect(code, stdout + stderr).toBe(0);
  const greeters = [...(stdout + stderr).matchAll(/\| hello from (\S+)$/gm)].map(([, name]) => name);
  expect(greeters).toEqual(["C", "Rust", "Go", "Java", "Python", "Node.js", "kruntimes"]);
});
