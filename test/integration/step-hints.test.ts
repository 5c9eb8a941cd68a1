/** The hints depend on the error messages of real interpreters. */
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { runtimes } from "#api/resources.ts";
import { persistentVolumeClaims } from "#kube/builtin.ts";
import { folderOf } from "#test/support/folders.ts";
import { bashRuntime, claim, TestCluster } from "./support/cluster.ts";
import { krtInProcess } from "./support/krt-in-process.ts";

const job = (runtime: string, ...steps: object[]) => ({ "runs-on": runtime, steps });
const workflow = (jobs: object) =>
  JSON.stringify({ apiVersion: "kruntimes.io/v1alpha1", kind: "Workflow", metadata: { name: "ci" }, spec: { jobs } });
const hintsIn = (output: string) => output.split("\n").filter((line) => line.startsWith("Hint: "));

test("krt local run explains the first mistakes", async () => {
  const artifacts = [{ from: "jobs.make.artifacts.x.txt", path: "x.txt" }];
  const jobs = {
    python: job("bash", { shell: "python", run: "pip install pandas" }),
    node: job("bash", { shell: "node", run: "npm test" }),
    file: job("bash", { run: "python3 src/train.py" }),
    make: job("bash", { run: 'touch "$KRUNTIME_ARTIFACTS_DIR/x.txt"' }),
    use: {
      needs: "make",
      ...job("bash", { run: "mkdir app" }, { "working-directory": "app", artifacts, run: "cat x.txt" }),
    },
  };
  const folder = await folderOf({ "ci.yaml": workflow(jobs), "src/train.py": "", "x.txt": "" });
  const { code, out } = await krtInProcess("", ["local", "run", join(folder, "ci.yaml")]);
  expect(code).toBe(1);
  expect(hintsIn(out).sort()).toEqual([
    expect.stringContaining(`${folder}/src/train.py is on this machine, but a job starts in an empty directory`),
    expect.stringMatching(/ran as JavaScript.*`shell: bash`/),
    expect.stringMatching(/ran as Python.*`shell: bash`/),
    expect.stringContaining("Use ../x.txt in the script, or start the artifact's path with app/."),
  ]);
});

test("krt workflow run looks for a missing file beside the submitted file", async () => {
  const cluster = await TestCluster.start();
  onTestFinished(() => cluster.stop());
  await cluster.create(persistentVolumeClaims, claim);
  await cluster.create(runtimes, bashRuntime());
  const folder = await folderOf({ "ci.yaml": workflow({ a: job("bash", { run: "./test.sh" }) }), "test.sh": "" });
  const args = ["workflow", "run", "-f", join(folder, "ci.yaml"), "--follow"];
  const { out } = await krtInProcess(join(cluster.directory, "kubeconfig"), args);
  expect(hintsIn(out)).toEqual([expect.stringContaining(`${folder}/test.sh is on this machine`)]);
});
