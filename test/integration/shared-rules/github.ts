import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { workflowSecrets } from "#api/labels.ts";
import { runs, workflowRuns, workflows } from "#api/resources.ts";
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

const file = (jobs: object, on: unknown = "push") => ({ on, jobs });

const shared = workflowCells({
  file,
  upload: (name) => [{ if: "always()", uses: "actions/upload-artifact@v4", with: { name, path: name } }],
  download: (name) => ({ uses: "actions/download-artifact@v4", with: { name } }),
});

/** Commits files to the default branch of a repository that is its own `origin`. */
async function commit(f: Fixture, files: Readonly<Record<string, string | object>>): Promise<void> {
  for (const [name, content] of Object.entries(files))
    await f.write(`repository/${name}`, typeof content === "string" ? content : JSON.stringify(content));
  const script = `git init -qb main; git config remote.origin.url "file://$PWD"; git add .
    git -c user.name=t -c user.email=t@example.com commit -qm change`;
  await promisify(execFile)("sh", ["-ec", script], { cwd: f.path("repository") });
}

const submit = (f: Fixture, name: string) =>
  f.krt(["workflow", "run", "-f", f.path("repository/ci.yml"), "--name", name]);

async function deploy(f: Fixture) {
  const imported = await f.krt(["workflow", "import", f.path("repository/ci.yml")]);
  if (imported.code !== 0) return imported;
  return f.krt(["workflow", "deploy", "-f", await f.write("imported.yaml", imported.out)]);
}

export const github: Column = {
  ...shared,

  async pinnedCode(f) {
    await f.runtime();
    const checkout = { uses: "actions/checkout@v4" };
    const show = (id: string) => ({ run: `echo "${id} sees $(cat version)"` });
    const secondAttempt = { run: '[ "$GITHUB_RUN_ATTEMPT" = 2 ]' };
    const jobs = {
      first: job([waiting(f), checkout, show("first")]),
      second: job([checkout, show("second"), secondAttempt], { needs: "first" }),
      call: { needs: "first", uses: "./called.yml" },
    };
    const called = file({ inner: job([checkout, show("inner"), secondAttempt]) }, "workflow_call");
    await commit(f, { "ci.yml": file(jobs), "called.yml": called, version: "one" });
    await submit(f, "submitted");
    await deploy(f);
    // Like a scheduled run, this run looks up the latest commit.
    await f.krtOk("workflow run ci --name stored");
    const names = ["submitted", "stored"];
    for (const name of names)
      await f.cluster.until(workflowRuns, name, ({ status }) => status?.jobs?.first?.steps?.[0]?.phase === "Succeeded");
    await untilWaiting(f);
    await commit(f, { version: "two" });
    await f.write("continue");
    for (const name of names) {
      const seen = (log: string) => [...new Set(log.match(/\w+ sees (one|two)/g))].sort();
      const expected = ["first sees one", "inner sees one", "second sees one"];
      f.expect(seen(await logAfter(f, name, "Failed"))).toEqual(expected);
      await f.krtOk(`workflow retry ${name}`);
      f.expect(seen(await logAfter(f, name, "Succeeded", 2))).toEqual(expected);
    }
  },

  async oldVersion(f) {
    await f.runtime();
    const on = { push: null, schedule: [{ cron: "0 3 29 2 *" }] };
    const printing = (text: string, more?: object) => file({ build: job([{ run: `echo ${text}` }], more) }, on);
    await commit(f, { "ci.yml": printing("the old version") });
    await submit(f, "committed");
    f.expect((await f.client.of(workflows).list()).items).toEqual([]);

    f.expect((await deploy(f)).out).toContain("is active");
    await f.write("repository/ci.yml", JSON.stringify(printing("a draft")));
    await submit(f, "draft");
    await commit(f, { "ci.yml": printing("an invalid version", { needs: "missing" }) });
    f.expect((await deploy(f)).code).not.toBe(0);

    await f.krtOk("workflow run ci --name stored");
    f.expect(await logAfter(f, "draft")).toContain("a draft");
    f.expect(await logAfter(f, "stored")).toContain("the old version");
  },

  /** GitHub's syntax can name neither a ConfigMap nor a request, so a job gets the Runtime's `defaultJobRequests`. */
  async references(f) {
    await f.secret(workflowSecrets, { PASSWORD: "correct-horse-battery" });
    const defaultJobRequests = { memory: "64Mi" };
    await f.runtime("bash", { secrets: [workflowSecrets], defaultJobRequests });
    const env = { PASSWORD: "${{ secrets.PASSWORD }}" };
    await start(f, "ci", file({ build: job([{ run: 'echo "is $PASSWORD ${#PASSWORD}"' }, cutOffSecret], { env }) }));
    f.expect(await logAfter(f, "ci", "Failed")).toMatch(/is \*\*\* 21.*cut: \*\*\* \[terminated\]/s);
    const { items } = await f.client.of(runs).list();
    f.expect(items[0]?.spec.resources?.requests).toMatchObject(defaultJobRequests);
  },

  /** As on GitHub, an empty matrix fails, and a condition prevents that. */
  async emptyInput(f) {
    await f.runtime();
    await start(f, "guarded", file(emptyMatrix({}, { if: "needs.list.outputs.days != '[]'" })));
    await start(f, "unguarded", file(emptyMatrix()));
    await logAfter(f, "guarded");
    const { status } = await f.cluster.workflowFinished("unguarded");
    f.expect(status?.jobs?.load?.message).toContain("if: needs.JOB.outputs.LIST != '[]'");
  },

  async expiry(f) {
    await shared.expiry(f);
    const cache = { uses: "actions/cache@v4", with: { path: "deps", key: "deps" } };
    await start(f, "caching", file({ build: job([cache, { run: "echo package > deps" }]) }));
    await logAfter(f, "caching");
    const caches = async (days: number) => (await f.sweep(days)).filter((path) => path.startsWith("caches/"));
    f.expect(await caches(6)).not.toEqual([]);
    f.expect(await caches(8)).toEqual([]);
  },
};
