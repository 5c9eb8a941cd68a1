import { expect, test } from "vitest";
import { translate } from "#workflows/testing/github.ts";
import { knownText } from "./known.ts";
import { isGithubWorkflow } from "./workflow.ts";

const job = (more = "") => `jobs: {a: {runs-on: ubuntu, steps: [{run: x}], ${more}}}`;

test("a file of GitHub has jobs, and is no object of Kubernetes", () => {
  const files = [{ jobs: {} }, { jobs: [] }, { jobs: {}, kind: "x" }, { jobs: {}, apiVersion: "x" }, null];
  expect(files.map(isGithubWorkflow)).toEqual([true, false, false, false, false]);
});

test.each([
  ["{required: true, description: why}", { type: "string", required: true, description: "why" }],
  ["{required: false, type: environment}", { type: "string" }],
  ["{required: true, type: number, default: 0}", { type: "number", default: 0 }],
  ["{type: boolean, default: null}", { type: "boolean" }],
  ["{type: choice, options: [1, b]}", { type: "choice", options: ["1", "b"] }],
  ["{type: choice}", { type: "string" }],
  ["null", { type: "string" }],
])("the input %s", (input, expected) => {
  for (const trigger of ["workflow_call", "workflow_dispatch"])
    expect(translate(`on: {${trigger}: {inputs: {v: ${input}}}}\n${job()}`).spec.inputs?.v).toEqual(expected);
});

test("a plain file gains the variables of a runner and a step that sets it up, and nothing else", () => {
  const { spec, said, runtimes, origins } = translate(job());
  expect([said, runtimes, origins.get("spec.jobs.a.steps[1]")]).toEqual([[], ["ubuntu"], "jobs.a.steps[0]"]);
  expect([Object.keys(spec), Object.keys(spec.jobs.a ?? {})]).toEqual([
    ["inputs", "env", "jobs"],
    ["runs-on", "steps"],
  ]);
  expect(spec).toMatchObject({
    inputs: { github_sha: { default: "abc" }, github_workflow: { default: "ci" } },
    env: { GITHUB_SHA: "${{ inputs.github_sha }}" },
    jobs: { a: { steps: [{ name: "set-up-job", run: expect.any(String) }, { name: "x" }] } },
  });
});

test.each([
  [
    "needs: b, timeout-minutes: 1, continue-on-error: true",
    { needs: ["b"], timeout: "60s", "continue-on-error": true },
  ],
  ["concurrency: {group: '${{ github.ref }}'}", { concurrency: { group: "${{ inputs.github_ref }}" } }],
  [
    "strategy: {matrix: {n: [1]}, fail-fast: false, max-parallel: 2}",
    { strategy: { matrix: { n: [1] }, "fail-fast": false, "max-parallel": 2 } },
  ],
  ["container: {image: node, env: {A: 1, B: 1}}, env: {B: 2}", { container: "node", env: { A: "1", B: "2" } }],
  [
    "services: {db: {image: postgres}}, outputs: {o: v}",
    { services: { db: { image: "postgres" } }, outputs: { o: "v" } },
  ],
])("a job with %s", (keys, expected) => {
  expect(translate(job(keys)).spec.jobs.a).toEqual({ "runs-on": "ubuntu", steps: expect.any(Array), ...expected });
});

test("a job that calls a file calls its Workflow", () => {
  const { spec, said } = translate(
    "jobs: {a: {uses: ./x.yml}, b: {uses: ./x.yml, with: {n: 1}, secrets: {token: '${{ secrets.TOKEN }}'}}}",
  );
  expect([spec.jobs, said]).toEqual([{ a: { uses: "x" }, b: { uses: "x", with: { n: "1" } } }, []]);
});

test.each([
  [job("environment: prod"), /^warning jobs.a.environment/],
  [job("colour: red"), /^warning jobs.a.colour: .* no key of a job/],
  [job("env: {a-b: 1}"), /^warning jobs.a.env.a-b/],
  [job("container: node, services: {db: {image: x}}"), /^warning jobs.a.services.db: .* localhost/],
  [job("outputs: {o: '${{ steps.no.outputs.o }}'}"), /^warning jobs.a: there is no steps.no/],
  [job("if: 'always() && ${{ false }}'"), /^warning jobs.a.if: .* always true/],
  ["jobs: {a: text}", /^error jobs.a: a job is a map/],
  ["jobs: {a: {uses: ./x.yml, secrets: {b: text}}}", /^error jobs.a.secrets.b: .* another name/],
  ["jobs: {a: {runs-on: macos}}", /^warning jobs.a.runs-on: .* macos .* skipped/],
  [
    "jobs: {a: {runs-on: '${{ matrix.os }}', strategy: {matrix: {os: [ubuntu, macos]}}}}",
    /^warning jobs.a.strategy.matrix: .* macos .* left out/,
  ],
  [job("env: {A: '${{ vars.V }}'}"), /^warning jobs.a: vars.V is the empty text/],
  [job("env: {A: '${{ secrets.S }}'}"), /^warning jobs: secrets.S has no value/],
  [job("env: {A: '${{ matrix.n }}'}"), /^warning jobs.a: there is no matrix.n/],
  [job("timeout-minutes: '${{ inputs.n }}'"), /^warning jobs.a.timeout-minutes/],
  [job("strategy: {matrix: {n: [1]}, fail-fast: '${{ inputs.n }}'}"), /^warning jobs.a.strategy.fail-fast/],
  [job("strategy: {matrix: {n: [1]}, max-parallel: '${{ inputs.n }}'}"), /^warning jobs.a.strategy.max-parallel/],
])("what is not as on GitHub is said: %s", (text, finding) => {
  expect(translate(text).said).toContainEqual(expect.stringMatching(finding));
});

test("a schedule and an image are for a cluster, which is said; this machine does without", () => {
  const text = `on: {schedule: [{cron: "0 3 * * *"}]}\n${job("container: node")}`;
  const [there, here] = [translate(text), translate(text, { isLocal: true })];
  expect(there.spec.on).toEqual({
    schedule: [{ cron: "0 3 * * *", inputs: { github_event_name: "schedule", github_sha: "" } }],
  });
  expect(there.said).toEqual([expect.stringContaining("warning on.schedule")]);
  expect([here.spec.on, here.spec.jobs.a?.container]).toEqual([undefined, undefined]);
  expect(here.said).toEqual([expect.stringContaining("warning jobs.a.container")]);
});

test("the ports of a service are in the context of its job", () => {
  const services = `{redis: {image: redis, ports: ["46379:6379", 80/tcp]}}`;
  const env = `{A: "\${{ job.services.redis.ports[6379] }}", B: "\${{ job.services.redis.ports['80'] }}"}`;
  const { spec } = translate(`jobs: {a: {runs-on: ubuntu, services: ${services}, steps: [{run: x, env: ${env}}]}}`);
  const values = Object.values(spec.jobs.a?.steps?.[1]?.env ?? {}).map((text) => knownText(String(text), { env: {} }));
  expect(values).toEqual(["46379", "80"]);
});

test("a part of github that has members is an object of the inputs that hold them", () => {
  const github = { sha: "abc", "event.ref": "main", "event.repository.name": "a" };
  const { spec } = translate(`{run-name: "\${{ toJSON(github.event) }}", jobs: {}}`, { github });
  const inputs = Object.fromEntries(Object.entries(spec.inputs ?? {}).map(([name, input]) => [name, input.default]));
  const text = knownText(spec["run-name"] ?? "", { env: {}, ...{ inputs } });
  expect(JSON.parse(text ?? "")).toEqual({ ref: "main", repository: { name: "a" } });
});
