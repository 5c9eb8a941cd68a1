/** Real jobs of a kruntimes workflow save caches for later jobs. */
import { expect, onTestFinished, test } from "vitest";
import type { JobSpec, StepSpec } from "#api/kinds/job.ts";
import { runtimes, workflowRuns, workflows } from "#api/resources.ts";
import { hasEnded } from "#api/workflows/phases.ts";
import { persistentVolumeClaims } from "#kube/builtin.ts";
import { bashRuntime, claim, namespace, TestCluster } from "./support/cluster.ts";

const timeout = 180_000;

const job = (lock: string, ...steps: StepSpec[]): JobSpec => ({
  "runs-on": "bash",
  env: { npm_config_cache: "", NPM_CONFIG_CACHE: "" },
  steps: [{ run: `echo ${lock} > package-lock.json` }, ...steps],
});
const setup = { uses: "actions/setup-node@v4", with: { cache: "npm" }, env: { RUNNER_SOURCE: "app" } };
const inputs = { path: ["one", "two"], key: "k-${{ hashFiles('*.json') }}" };

test("a job saves its caches under the keys that it started with, and only if it succeeds", { timeout }, async () => {
  const cluster = await TestCluster.start({ storage: "sqlite" });
  onTestFinished(() => cluster.stop());
  await cluster.create(persistentVolumeClaims, claim);
  await cluster.create(runtimes, bashRuntime());

  const fill = `mkdir ~/.npm; echo \${{ job.attempt }} | tee ~/.npm/file one two; echo changed > package-lock.json
    test \${{ job.attempt }} = 2`;
  const save = {
    ...job("1", setup, { uses: "actions/cache@v4", with: inputs }, { run: fill }),
    retry: { attempts: 2, backoff: "10ms" },
  };
  await cluster.create(workflows, { metadata: { name: "save", namespace }, spec: { jobs: { save } } });
  const restore = { uses: "actions/cache/restore@v4", with: inputs };
  const finds = { run: 'test "$(echo $(cat ~/.npm/file one two))" = "2 2 2"' };
  const jobs = {
    save: { uses: "save" },
    same: { ...job("1", setup, restore, finds), needs: "save" },
    other: { ...job("2", restore, { run: "test ! -e one" }), needs: "save" },
  };
  await cluster.create(workflowRuns, { metadata: { name: "ci", namespace }, spec: { jobs } });

  const { status } = await cluster.until(workflowRuns, "ci", (run) => hasEnded(run.status?.phase), timeout);
  expect(status?.phase, status?.message).toBe("Succeeded");
});

test("a trial reads the caches of regular runs, and only trials read its caches", { timeout }, async () => {
  const cluster = await TestCluster.start({ storage: "sqlite" });
  onTestFinished(() => cluster.stop());
  await cluster.create(persistentVolumeClaims, claim);
  await cluster.create(runtimes, bashRuntime());

  /** Returns the name of the run that has filled the cache. */
  async function fillerOf(key: string, name: string, trial?: object): Promise<string | undefined> {
    const cache = { uses: "actions/cache@v4", with: { path: "filler", key } };
    const fill = { run: `test -e filler || echo ${name} > filler; echo "name=$(cat filler)" >> "$KRUNTIME_OUTPUTS"` };
    const spec = { jobs: { a: { "runs-on": "bash", steps: [cache, fill] } }, ...(trial && { trial }) };
    await cluster.create(workflowRuns, { metadata: { name, namespace }, spec });
    const { status } = await cluster.until(workflowRuns, name, (run) => hasEnded(run.status?.phase), timeout);
    return status?.jobs?.a?.steps?.[1]?.outputs?.name;
  }

  expect(await fillerOf("one", "draft", {})).toBe("draft");
  expect(await fillerOf("one", "second-draft", {})).toBe("draft");
  expect(await fillerOf("one", "nightly")).toBe("nightly");
  expect(await fillerOf("two", "weekly")).toBe("weekly");
  expect(await fillerOf("two", "third-draft", {})).toBe("weekly");
});
