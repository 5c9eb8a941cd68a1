/** GitHub workflows under the real controller. The tests take the place of the step runner. */
import { describe, expect, onTestFinished, test } from "vitest";
import type { Run, RunStatus } from "#api/kinds/run.ts";
import { labels, workflowSecrets } from "#api/labels.ts";
import { runs, runtimes } from "#api/resources.ts";
import { artifact, WorkflowFixture } from "#test/model/arrangements/workflow-fixture.ts";
import { resultOutput, type StepRequest, type StepResult } from "#workflows/step-runner/protocol.ts";
import { artifactId } from "../artifact-names.ts";
import type { ConvertOptions } from "../file/convert.ts";
import { requestIn } from "../runner/launch.ts";
import { importGithub } from "../testing/import-github.ts";

const namespace = "default";
const failed = { phase: "Failed", reason: "ExitNonZero", exitCode: 1 } as const;
const reporting = (result: StepResult) => ({ outputs: { [resultOutput]: JSON.stringify(result) } });
const machine = { runtime: "bash", os: "linux", arch: "x64" } as const;

interface FixtureOptions extends Partial<ConvertOptions> {
  readonly files?: Record<string, string>;
  readonly inputs?: Record<string, unknown>;
  /** How the Runs end, by `JOB/STEP`. All other Runs succeed. */
  readonly ends?: Record<string, Partial<RunStatus>>;
  readonly listsSecret?: false;
}

async function run(text: string, { files, inputs = {}, ends = {}, listsSecret, ...options }: FixtureOptions = {}) {
  const { specs, findings } = importGithub(text, files, options);
  expect(findings.filter((finding) => finding.startsWith("error"))).toEqual([]);
  const fixture = new WorkflowFixture({ spec: { workflowRef: { name: "ci" }, inputs }, workflows: specs }, () => "");
  onTestFinished(() => fixture.stop());
  await fixture.start();
  const { client } = fixture.plane;
  if (listsSecret !== false)
    await client.of(runtimes).patch({ name: "bash", namespace }, { spec: { secrets: [workflowSecrets] } });

  await fixture.exists();
  const started = new Map<string, Run>();
  await fixture.until(async () => {
    for (const child of (await client.of(runs).list({ namespace })).items) {
      const key = `${child.metadata.labels?.[labels.job]}/${child.metadata.labels?.[labels.step]}`;
      if (child.spec.termination !== undefined && child.status?.phase === "Running")
        await client.of(runs).update({ ...child, status: { phase: "Cancelled", reason: "Cancelled" } }, "status");
      if (started.has(key)) continue;

      started.set(key, child);
      await client.of(runs).update({ ...child, status: { phase: "Succeeded", attempt: 1, ...ends[key] } }, "status");
    }

    await fixture.plane.settle();
    return (await fixture.subject()).status?.completionTime !== undefined;
  }, 3_600_000);
  const { status } = await fixture.subject();
  const jobs = status?.jobs ?? {};
  return {
    status,
    started,
    request: (key: string): StepRequest => requestIn(started.get(key)?.spec.source?.inline ?? ""),
    secretsOf: (key: string) =>
      started.get(key)?.spec.env?.flatMap(({ valueFrom }) => valueFrom?.secretKeyRef?.key ?? []) ?? [],
    outcomes: Object.fromEntries(Object.entries(jobs).map(([id, { phase, reason }]) => [id, reason ?? phase])),
    steps: (id = "a") => jobs[id]?.steps?.slice(1) ?? [],
  };
}

const job = (steps = "{id: s, run: x}", keys = "") => `{runs-on: bash, steps: [${steps}], ${keys}}`;
const only = (steps?: string, keys?: string) => `jobs: {a: ${job(steps, keys)}}`;

describe("steps", () => {
  test("a step has no Run if its condition is certain to be false, and otherwise the runner decides", async () => {
    const { started, steps, status } = await run(
      only(`{id: early, if: "env.A && github.ref != 'refs/heads/main'", run: x}, {id: late, if: env.A, run: x},
        {id: cleanup, if: "failure() && env.A", run: x}, {id: cache, if: false, uses: actions/cache@v4}`),
      { ends: { "a/late": reporting({ skipped: true }) } },
    );
    expect([...started.keys()]).toEqual(["a/set-up-job", "a/late"]);
    expect(steps().map(({ phase }) => phase)).toEqual(Array(5).fill("Skipped"));
    expect(status?.phase).toBe("Succeeded");
  });

  test("the runner's result becomes the status, and later steps see the outcome", async () => {
    const result = reporting({ continued: true, error: "no such action", warnings: ["another Python"] });
    const { steps, request, status } = await run(only("{id: _first, run: x}, {id: next, run: x}"), {
      ends: { "a/first": { ...failed, outputs: { ...result.outputs, own: "1" } } },
    });
    expect(steps()[0]).toMatchObject({
      phase: "Failed",
      continued: true,
      message: "no such action",
      warnings: ["another Python"],
    });
    expect(steps()[0]?.outputs).toEqual({ own: "1" });
    expect(request("a/next")).toMatchObject({
      jobStatus: "success",
      steps: { _first: { outcome: "failure", conclusion: "success" } },
    });
    expect(status?.phase).toBe("Succeeded");
  });

  test.each([
    "{",
    '{"warnings": [1]}',
    JSON.stringify({ warnings: Array.from({ length: 12 }, (_, n) => `${n}`.repeat(520)) }),
  ])("a result that user code has written cannot block the run: %.20s", async (text) => {
    const { status } = await run(only(), { ends: { "a/s": { outputs: { [resultOutput]: text } } } });
    expect(status?.phase).toBe("Succeeded");
  });

  test("post steps and job outputs are due after a failure", async () => {
    const { request, status } = await run(
      only("{id: c, uses: actions/cache@v4}, {id: s, run: x}", "outputs: {o: '${{ env.O }}'}"),
      {
        ends: { "a/s": failed, "a/complete-job": { outputs: { o: "value" } } },
      },
    );
    expect(request("a/post-c")).toMatchObject({ task: { phase: "post", key: "c" }, jobStatus: "failure" });
    expect(status?.jobs?.a).toMatchObject({ phase: "Failed", outputs: { o: "value" } });
  });

  test("a timeout that the controller can evaluate is the timeout of the Run", async () => {
    const steps =
      "{id: s, run: x, timeout-minutes: '${{ fromJSON(vars.T) }}'}, {id: t, run: x, timeout-minutes: '${{ fromJSON(env.T) }}'}";
    const { started, request } = await run(only(steps), { settings: { vars: { T: "2" } } });
    expect([started.get("a/s")?.spec.timeout, started.get("a/t")?.spec.timeout]).toEqual(["120s", undefined]);
    expect(request("a/t").task).toMatchObject({ step: { "timeout-minutes": "${{ fromJSON(env.T) }}" } });
  });
});

test.each([
  [{ ref: "refs/heads/main" }, ["refs/heads/main"]],
  [{ ref: "refs/tags/main" }, ["refs/tags/main", "refs/heads/main"]],
  [
    { ref: "refs/pull/1/merge", head_ref: "topic", base_ref: "next" },
    ["refs/pull/1/merge from topic", "refs/heads/next", "refs/heads/main"],
  ],
])("in a run for %j, only the steps that can use a cache get the scopes %j", async (refs, expected) => {
  const event = { repository: { default_branch: "main" } };
  const { started } = await run(
    only("{id: s, run: x}, {id: c, uses: actions/cache@v4}, {id: own, uses: ./own}, {uses: actions/checkout@v4}"),
    { settings: { context: { server_url: "https://example.com", repository: "a/b", sha: "abc", event, ...refs } } },
  );
  const scopes = [...started].map(([key, { spec }]) => [key, spec.mode?.task?.cache?.scopes]);
  const expectedScopes = expected.map((ref) => `https://example.com/a/b ${ref}`);
  expect(scopes.filter(([, scope]) => scope !== undefined)).toEqual(
    ["a/c", "a/own", "a/post-own", "a/post-c", "a/complete-job"].map((key) => [key, expectedScopes]),
  );
});

test("in a run of the latest commit, the first lookup applies to all jobs and called workflows", async () => {
  const ref = "refs/heads/main";
  const first = "a".repeat(40);
  const second = "b".repeat(40);
  const { request, secretsOf, status } = await run(
    `jobs: {a: ${job("{id: s, if: github.sha, run: x}")}, b: ${job()}, c: {uses: ./called.yml}, d: ${job(undefined, "needs: a")}}`,
    {
      files: { "./called.yml": `on: workflow_call\njobs: {inner: ${job()}}` },
      settings: { context: { ref, sha: "" } },
      ends: {
        "a/set-up-job": { outputs: { ref, commit: first } },
        "b/set-up-job": { outputs: { ref, commit: second } },
        "inner/set-up-job": { outputs: { ref, commit: "not a commit" } },
      },
    },
  );
  const commit = status?.trigger?.commit;
  expect([first, second]).toContain(commit);
  expect(["a/s", "b/s", "d/set-up-job", "inner/s"].map((key) => request(key).contexts.github.sha)).toEqual(
    Array(4).fill(commit),
  );
  expect([secretsOf("a/set-up-job"), secretsOf("d/set-up-job")]).toEqual([["GITHUB_TOKEN"], []]);
});

test("the titles of steps are evaluated with the values that the controller has", async () => {
  const titles = {
    "Test ${{ matrix.n > 1 && 'many' || 'one' }} on ${{ github.ref }}": "Test many on refs/heads/main",
    "${{ env.node }} ${{ env.OWN }} ${{ runner.os }} ${{ job.status }}": "v2 v2-own Linux success",
    "${{ steps.first.outputs.version }} ${{ steps.first.outcome }}": "1.2 success",
    "${{ secrets.KEY }} ${{ toJSON(github.token) }}": "*** ***",
    "${{ env.HIDDEN }} ${{ toJSON(env) }} ${{ toJSON(secrets) }} ${{ toJSON(github) }}": "… … … …",
    "${{ hashFiles('a') }} ${{ env.LATER || 'x' }} ${{ fromJSON('{') }}": "… … …",
    "${{ vars.LINES }}": "one",
    "${{ vars.LONG }}": `${"x".repeat(255)}…`,
  };
  const env = { OWN: "${{ env.NODE }}-own" };
  const steps = [
    { id: "first", name: "Plain", run: "${{ matrix.n }}" },
    ...Object.keys(titles).map((name) => ({ name, env, run: "x" })),
    { run: "make -j${{ matrix.n }}\necho ${{ github.sha }}" },
    { name: "Skipped ${{ matrix.n }}", if: false, run: "x" },
    { name: "Cache ${{ matrix.n }}", uses: "actions/cache@v4" },
  ];
  const keys = "strategy: {matrix: {n: [2]}}, env: {NODE: 'v${{ matrix.n }}', HIDDEN: '${{ secrets.KEY }}'}";
  const result = await run(only(JSON.stringify(steps).slice(1, -1), keys), {
    ends: { "a.0/first": { outputs: { version: "1.2" } } },
    settings: { vars: { LINES: "one\ntwo", LONG: "x".repeat(300) } },
  });
  expect(result.steps("a.0").map(({ title }) => title)).toEqual([
    undefined,
    ...Object.values(titles),
    ...["Run make -j2", "Skipped 2", "Cache 2", "Post Cache 2"],
  ]);
});

describe("jobs", () => {
  test("job-level expressions read the contexts with GitHub's rules and the IDs in the file", async () => {
    const second = `needs: _plan, if: "needs._plan.result == 'success' && !github.event.none.deeper",
      strategy: {matrix: "\${{ fromJSON(needs._plan.outputs.m) }}", fail-fast: "\${{ vars.FAST == 'yes' }}", max-parallel: "\${{ 1 }}"}`;
    const { specs } = importGithub(`jobs: {_plan: ${job()}}`);
    const [plan] = Object.keys(specs.ci?.jobs ?? {});
    const { outcomes, request } = await run(
      `jobs: {_plan: ${job(undefined, "outputs: {m: x}")}, b: ${job(undefined, second)}}`,
      {
        ends: { [`${plan}/complete-job`]: { outputs: { m: '{"n": [1, 2]}' } }, "b.0/s": failed },
      },
    );
    expect(outcomes).toMatchObject({ "b.0": "StepFailed", "b.1": "Succeeded" });
    expect(request(`${plan}/s`).contexts).toMatchObject({ github: { job: "_plan" }, matrix: null });
    expect(request("b.1/s")).toMatchObject({
      contexts: { matrix: { n: 2 }, strategy: { "fail-fast": false, "max-parallel": 1, "job-index": 1 } },
      literal: { matrix: [] },
    });
  });

  test("a job's timeout can be an expression", async () => {
    const { outcomes } = await run(only(undefined, "timeout-minutes: '${{ 1 }}'"), {
      ends: { "a/set-up-job": { phase: "Running" } },
    });
    expect(outcomes.a).toBe("Timeout");
  });

  test("only the matrix values that are written in the file count as literal, and the first key varies slowest", async () => {
    const matrix =
      "{z: [1, 2], a: [1, 2], title: ['${{ github.event.title }}'], include: [{pick: \"${{ github.sha && 'x' || 'y' }}\"}]}";
    const { request } = await run(only(undefined, `strategy: {matrix: ${matrix}}`));
    expect(request("a.1/s").contexts.matrix).toMatchObject({ z: 1, a: 2 });
    expect(request("a.1/s").literal.matrix.toSorted()).toEqual(["a", "pick", "z"]);
  });

  test("jobs without a machine, and jobs that were not selected, are left out", async () => {
    const on = (label: string, keys = "") => job(undefined, keys).replace("bash", label);
    const text = `jobs: {a: ${on("'${{ matrix.os }}'", "strategy: {matrix: {os: [ubuntu-24.04-arm, macos-14, big], n: [1, 2]}}")},
      b: ${on("[self-hosted, windows]", "strategy: {matrix: {m: [1]}}")}, c: ${on("ubuntu-latest")}}`;
    const { outcomes, status } = await run(text, {
      onlyJobs: ["a", "b"],
      settings: { machine, platforms: { BIG: "bash" }, matrix: { n: ["1"] } },
    });
    expect(Object.keys(outcomes).filter((id) => outcomes[id] !== "LeftOut")).toEqual(["a", "a.0", "a.4"]);
    expect(status?.phase).toBe("Succeeded");
    expect(status?.jobs?.["a.0"]?.steps?.[0]?.warnings).toEqual([expect.stringContaining("arm64 runner")]);
  });
});

describe("inputs", () => {
  const on =
    "on: {push: , workflow_dispatch: {inputs: {cmd: {default: make}, title: {default: x}, flag: {type: boolean}}}}\n";

  test("a push has no inputs", async () => {
    expect((await run(on + only())).request("a/s").contexts.inputs).toEqual({});
  });

  test("a called workflow only has the inputs of workflow_call", async () => {
    const dispatch =
      "{only: {required: true}, both: {type: choice, options: [a]}, flag: {type: boolean, default: true}, more: {default: x}}";
    const call = "{both: {type: string}, flag: {type: boolean, default: false}}";
    const files = {
      "./b.yml": `on: {workflow_dispatch: {inputs: ${dispatch}}, workflow_call: {inputs: ${call}}}\n${only()}`,
    };
    const settings = { context: { event_name: "workflow_dispatch" } };
    const { request } = await run("jobs: {call: {uses: ./b.yml, with: {both: b}}}", { files, settings });
    expect(request("a/s").contexts.inputs).toEqual({ both: "b", flag: false });
  });

  test("inputs override github and vars, and a given input is not literal", async () => {
    const step = "{id: s, run: '${{ vars.where }} ${{ github.event.pull_request.draft }}'}";
    const inputs = {
      github_event_name: "workflow_dispatch",
      github_event_pull_request_draft: "false",
      vars_WHERE: "here",
      title: "$(x)",
    };
    const { contexts, literal } = (await run(on + only(step), { inputs })).request("a/s");
    expect(contexts.inputs).toEqual({ cmd: "make", title: "$(x)", flag: false });
    expect(contexts).toMatchObject({
      github: { event: { pull_request: { draft: false }, inputs: { flag: "false" } } },
      vars: { WHERE: "here" },
    });
    expect(literal.inputs.toSorted()).toEqual(["cmd", "flag"]);
  });
});

describe("secrets", () => {
  test("a step receives only the secrets that it or its environment names", async () => {
    const steps =
      "{id: s, run: '${{ secrets.a }} ${{ secrets[vars.KEY] }}'}, {id: t, run: '${{ github.token }} ${{ toJSON(secrets) }}'}";
    const { secretsOf } = await run(only(steps, "env: {J: '${{ secrets.JOB }}'}"), {
      settings: { vars: { KEY: "b" } },
    });
    expect(["a/set-up-job", "a/s", "a/t"].map(secretsOf)).toEqual([
      ["JOB"],
      ["A", "B", "JOB"],
      ["GITHUB_TOKEN", "JOB"],
    ]);
  });

  test("the token is passed to the steps whose actions can read it, as a reference", async () => {
    const steps = `{id: script, run: x}, {id: checkout, uses: actions/checkout@v4}, {id: cache, uses: actions/cache@v4},
      {id: other, uses: ./unknown}`;
    const { started, secretsOf } = await run(only(steps));
    expect([...started.keys()].filter((key) => secretsOf(key).includes("GITHUB_TOKEN"))).toEqual([
      "a/checkout",
      "a/other",
      "a/post-other",
      "a/complete-job",
    ]);
    expect(started.get("a/other")?.spec.env).toContainEqual({
      name: "KRT_SECRET_GITHUB_TOKEN",
      valueFrom: { secretKeyRef: { name: workflowSecrets, key: "GITHUB_TOKEN", optional: true } },
    });
  });

  test("a secret is empty, with a warning, if the Runtime does not list the Secret", async () => {
    const { secretsOf, steps } = await run(only("{id: s, run: '${{ secrets.A }}'}"), { listsSecret: false });
    expect([secretsOf("a/s"), steps()[0]?.warnings]).toEqual([[], [expect.stringContaining("secrets.A is empty")]]);
  });

  test.each([
    ["", []],
    ["secrets: inherit", ["TOKEN", "OTHER"]],
    ["secrets: {token: '${{ secrets.PROD }}'}", ["PROD"]],
  ])("a workflow that is called with %j receives %j", async (keys, expected) => {
    const files = {
      "./middle.yml": "on: {workflow_call: {secrets: {token: }}}\njobs: {m: {uses: ./inner.yml, secrets: inherit}}",
      "./inner.yml": `on: workflow_call\n${only("{id: s, run: '${{ secrets.token }} ${{ secrets.other }}'}")}`,
    };
    expect((await run(`jobs: {call: {uses: ./middle.yml, ${keys}}}`, { files })).secretsOf("a/s")).toEqual(expected);
  });
});

test("a called workflow gets typed inputs and its caller's contexts, and returns outputs", async () => {
  const called = `on: {workflow_call: {outputs: {out: {value: "\${{ jobs.a.outputs.o }}"}}, inputs: {
    cmd: {type: string}, title: {type: string}, n: {type: number}, sha: {type: string, default: "\${{ github.sha }}"}}}}
${only(undefined, "outputs: {o: x}")}`;
  const caller = `name: Top\njobs:
  call: {uses: o/r/b.yml@v1, strategy: {matrix: {c: [make]}}, with: {CMD: "\${{ matrix.c }}", title: "\${{ github.ref }}", n: 2}}
  after: ${job(undefined, "needs: call")}`;
  const { request, status } = await run(caller, {
    files: { "o/r/b.yml@v1": called },
    inputs: { github_sha: "other" },
    ends: { "a/complete-job": { outputs: { o: "back" } } },
  });
  const { contexts, literal, origin } = request("a/s");
  expect(contexts.inputs).toEqual({ cmd: "make", title: "refs/heads/main", n: 2, sha: "other" });
  expect(contexts.github).toMatchObject({
    workflow: "Top",
    run_id: request("after/s").contexts.github.run_id,
    run_number: "1",
  });
  expect([contexts.job, request("after/s").contexts.job]).toEqual([
    { workflow_ref: "o/r/b.yml@v1", workflow_sha: "v1", workflow_repository: "o/r", workflow_file_path: "b.yml" },
    expect.objectContaining({ workflow_sha: "other", workflow_file_path: "ci.yml" }),
  ]);
  expect([literal.inputs.toSorted(), origin]).toEqual([["cmd", "n"], { repository: "o/r", ref: "v1" }]);
  expect(request("after/s").contexts.needs).toEqual({ call: { result: "success", outputs: { out: "back" } } });
  expect(status?.phase).toBe("Succeeded");
});

test("a step can download the artifacts of earlier steps, of callers and of called workflows", async () => {
  const download = (id: string, keys = "") => `{id: ${id}, uses: actions/download-artifact@v4, with: {${keys}}}`;
  const downloads = `{id: s, run: x}, ${download("one", "name: inner")}, ${download("some", "pattern: 'o{wn,uter}'")},
    ${download("late", "name: '${{ env.N }}'")}, {id: nested, uses: ./takes}`;
  const leaves = (name: string) => ({ artifactRefs: [artifact(name)] });
  const { started } = await run(
    `jobs: {first: ${job()}, call: {needs: first, uses: ./b.yml}, last: ${job(downloads, "needs: call")}}`,
    {
      files: {
        "./b.yml": `on: workflow_call\n${only(download("s"))}`,
        "./takes": `runs: {using: composite, steps: [${download("s")}]}`,
      },
      ends: { "first/s": leaves("outer"), "a/s": leaves("inner"), "last/s": leaves("own") },
    },
  );
  const staged = (key: string) =>
    started
      .get(key)
      ?.spec.artifactInputs?.map(({ ref }) => ref.name)
      .toSorted()
      .join(" ");
  expect(["a/s", "last/s", "last/one", "last/some", "last/late", "last/nested"].map(staged)).toEqual([
    ...["outer", undefined, "inner", "outer own"],
    ...["inner outer own", "inner outer own"],
  ]);
});

describe("two uploads of one artifact name", () => {
  const replaces = { artifactRefs: [artifact("dist")] };
  const adds = { ...replaces, ...reporting({ newArtifacts: [artifactId("dist")] }) };

  test("only the first of the instances that end at the same time succeeds", async () => {
    const { outcomes, status } = await run(only(undefined, "strategy: {fail-fast: false, matrix: {n: [1, 2]}}"), {
      ends: { "a.0/s": adds, "a.1/s": adds },
    });
    expect(outcomes).toMatchObject({ "a.0": "Succeeded", "a.1": "StepFailed" });
    expect(status?.jobs?.["a.1"]?.artifacts).toBeUndefined();
    expect(status?.jobs?.["a.1"]?.steps?.[1]?.message).toContain('job "a.0" has already uploaded');
  });

  test.each([
    ["fails without overwrite", adds, "Failed"],
    ["succeeds with overwrite", replaces, "Succeeded"],
  ])("a later step of the same job %s", async (_, second, phase) => {
    const { steps } = await run(only("{id: s, run: x}, {id: t, run: x}"), { ends: { "a/s": adds, "a/t": second } });
    expect(steps().map((step) => step.phase)).toEqual(["Succeeded", phase]);
  });

  test.each(["", "needs: one"])("called workflows do not both succeed: %j", async (needs) => {
    const { status } = await run(`jobs: {one: {uses: ./a.yml}, two: {uses: ./b.yml, ${needs}}}`, {
      files: { "./a.yml": `on: workflow_call\n${only()}`, "./b.yml": `on: workflow_call\njobs: {b: ${job()}}` },
      ends: { "a/s": adds, "b/s": adds },
    });
    expect(status?.phase).toBe("Failed");
  });
});

describe("environments", () => {
  test("a job starts only if its environment is allowed", async () => {
    const { outcomes, started, status } = await run(
      `jobs:
        a: ${job(undefined, "environment: {name: '${{ matrix.to }}', url: '${{ steps.s.outputs.url }}'}, strategy: {fail-fast: false, matrix: {to: [Staging, production, '']}}")}
        b: ${job(undefined, "environment: production, if: false")}
        c: ${job(undefined, 'environment: "${{ fromJSON(github.ref) }}"')}`,
      { settings: { allowedEnvironments: ["staging"], context: { ref: "{" } } },
    );
    expect(outcomes).toMatchObject({
      "a.0": "Succeeded",
      "a.1": "EnvironmentNotAllowed",
      "a.2": "Succeeded",
      b: "ConditionNotMet",
      c: "ExpressionFailed",
    });
    expect(started.size).toBe(4);
    expect(JSON.stringify(status)).toContain("--allow-environment");
  });

  test.each([
    [[], "Failed"],
    [["production"], "Succeeded"],
  ])("a called workflow has the environments of its caller: %j", async (allowedEnvironments, phase) => {
    const { status } = await run("jobs: {call: {uses: ./deploy.yml}}", {
      files: { "./deploy.yml": `on: workflow_call\n${only(undefined, "environment: production")}` },
      settings: { allowedEnvironments },
    });
    expect(status?.phase).toBe(phase);
  });

  test("a job that may not start does not cancel the job that has its concurrency group", async () => {
    const group = "concurrency: {group: deploy, cancel-in-progress: true}";
    const { outcomes } = await run(
      `jobs: {a: ${job(undefined, group)}, b: ${job(undefined, `${group}, environment: x`)}}`,
    );
    expect(outcomes).toEqual({ a: "Succeeded", b: "EnvironmentNotAllowed" });
  });
});
