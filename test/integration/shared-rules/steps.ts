import { apiVersion } from "#api/labels.ts";
import { workflowRuns } from "#api/resources.ts";
import type { Fixture } from "./fixture.ts";
import type { Column } from "./rules.ts";
import {
  cutOffSecret,
  emptyMatrix,
  job,
  logAfter,
  start,
  untilWaiting,
  waiting,
  workflowCells,
} from "./workflow-cells.ts";

const workflow = (spec: object) => ({ apiVersion, kind: "Workflow", metadata: { name: "nightly" }, spec });
const file = (jobs: object) => ({ apiVersion, kind: "WorkflowRun", metadata: { name: "any" }, spec: { jobs } });

const deploy = async (f: Fixture, spec: object) =>
  f.krt(["workflow", "deploy", await f.write("nightly.yaml", JSON.stringify(workflow(spec)))]);

export const steps: Column = {
  ...workflowCells({
    file,
    upload: (name) => [{ if: "always()", run: `cp ${name} "$KRUNTIME_ARTIFACTS_DIR"` }],
    download: (name) => ({ artifacts: [{ from: `jobs.build.artifacts.${name}`, path: name }], run: "true" }),
  }),

  async pinnedCode(f) {
    const git = await f.git({ version: "one\n" });
    await f.runtime("bash", { secrets: ["git"] });
    const source = { git: { repoURL: git.url, credentialsSecretName: "git", "runs-on": "bash" } };
    const show = { run: 'echo "attempt ${{ run.attempt }} sees $(cat version)"; [ ${{ run.attempt }} = 2 ]' };
    await deploy(f, { source, jobs: { first: job([waiting(f)]), second: job([show], { needs: "first" }) } });
    await f.krtOk("workflow run nightly --name ci");
    await untilWaiting(f);
    await git.push("echo two > version");
    await deploy(f, { jobs: { second: job([{ run: "echo another version" }]) } });
    await f.write("continue");
    f.expect(await logAfter(f, "ci", "Failed")).toContain("attempt 1 sees one");
    await f.krtOk("workflow retry ci");
    f.expect(await logAfter(f, "ci", "Succeeded", 2)).toContain("attempt 2 sees one");
  },

  async oldVersion(f) {
    await f.runtime();
    const printing = (text: string, more?: object) => ({ jobs: { build: job([{ run: `echo ${text}` }], more) } });
    await deploy(f, printing("the old version"));
    f.expect((await deploy(f, printing("an invalid version", { needs: "missing" }))).code).not.toBe(0);
    await start(f, "draft", workflow(printing("a draft")));
    await f.krtOk("workflow run nightly --name ci");
    f.expect(await logAfter(f, "ci")).toContain("the old version");
  },

  async references(f) {
    await f.secret("db", { password: "correct-horse-battery" });
    await f.configMap("settings", { mode: "production" });
    await f.runtime("bash", { secrets: ["db"], configMaps: ["settings"] });
    const env = {
      PASSWORD: { valueFrom: { secretKeyRef: { name: "db", key: "password" } } },
      MODE: { valueFrom: { configMapKeyRef: { name: "settings", key: "mode" } } },
    };
    const build = job([{ run: 'echo "$MODE $PASSWORD ${#PASSWORD}"' }, cutOffSecret], { env });
    const large = job([{ run: "true" }], { resources: { requests: { memory: "100Ti" } } });
    await start(f, "ci", file({ build }));
    await start(f, "large", file({ large }));
    f.expect(await logAfter(f, "ci", "Failed")).toMatch(/production \*\*\* 21.*cut: \*\*\*/s);
    await f.cluster.until(workflowRuns, "large", ({ status }) => status?.waiting?.reason === "RequestTooLarge");
  },

  async emptyInput(f) {
    await f.runtime();
    await start(f, "ci", file(emptyMatrix({ "allow-empty": true })));
    await logAfter(f, "ci");
  },
};
