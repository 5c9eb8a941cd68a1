/** Generates the variants of a few graphs and histories that a random graph almost never has. */
import type { JobSpec, StepSpec } from "#api/kinds/job.ts";
import type { WorkflowSpec } from "#api/kinds/workflow.ts";
import type { RandomStream } from "#test/simulation/random-stream.ts";
import { declaredInputs } from "#test/workflows/generator/inputs.ts";
import type { Program } from "#test/workflows/generator/program.ts";
import { embed } from "#test/workflows/generator/scope.ts";
import { plainGateSuffix } from "#test/workflows/generator/steps.ts";
import type { Attempt, Scenario } from "#test/workflows/scenario.ts";

export interface Shape extends Scenario {
  /** The actions to try after each attempt, besides the random actions. */
  readonly requests: readonly Attempt[];
  readonly losesArtifacts?: true;
}

const succeeds: StepSpec = { id: "one", run: "sim artifact file" };
const fails: StepSpec = { id: "two", run: "sim exits 1" };
const gate = (suspend: StepSpec["suspend"] = {}): StepSpec => ({ id: `gate1${plainGateSuffix}`, suspend });
const reading = (...ids: string[]): StepSpec => ({
  id: "read",
  run: `sim output saw ${ids.map((id) => embed(`needs.${id}.outputs.value`))}`,
});

const job = (needs: string[], steps: StepSpec[], more: JobSpec = {}): JobSpec => ({
  "runs-on": "bash",
  ...(needs.length > 0 && { needs }),
  outputs: { value: "built" },
  steps,
  ...more,
});

const programOf = (workflow: WorkflowSpec, called: Program["workflows"] = {}): Program => ({
  actions: {},
  workflows: { ...called, flow: { inputs: declaredInputs, ...workflow } },
  run: { workflowRef: { name: "flow" }, inputs: { text: "red" } },
});

const skip = (id: string): Attempt => ({
  skip: { nodeFieldSelector: `name=${id}`, outputParameters: { value: "1" }, message: "done" },
});
const stop: Attempt = { actions: [{ action: "Stop", atMs: 700 }] };

/** Picks by turns, so that a few seeds reach every choice. */
const byTurn = <T>(turn: number, choices: readonly T[]): T => choices[turn % choices.length] as T;

/** Two failed jobs after the same gate are skipped one after the other. */
function skipsAfterGate(turn: number, random: RandomStream): Shape {
  const first = byTurn<JobSpec>(turn, [{}, { if: "inputs.flag" }, { undoes: ["setup"] }, { undoes: [] }]);
  const last = byTurn<JobSpec>(turn, [{}, {}, {}, { if: "always() && needs.b.result == 'success'" }]);
  const jobs = {
    ask: job([], [gate()]),
    setup: job(random.some(["ask"], 0.3), [succeeds]),
    a: job(["setup", ...(first.undoes?.length ? [] : ["ask"])], [fails], first),
    b: job(["ask"], [succeeds, fails]),
    other: job([], [succeeds]),
    useA: job(["a"], [reading("a")]),
    useB: job(["b", "other"], [reading("b")], last),
    after: job(["a", "b"], [succeeds]),
  };
  return { program: programOf({ jobs }), attempts: [{}, skip("a")], requests: [skip("a"), skip("b")] };
}

/** A Stop cancels a matrix of gates, and a Retry selects only the job after it. */
function stoppedGates(turn: number, random: RandomStream): Shape {
  const approvers = turn % 2 === 0 && { approvers: { users: ["alice"] } };
  const strategy = { matrix: { size: embed("fromJSON(inputs.list)") }, "fail-fast": random.chance(0.5) };
  const jobs = {
    build: job([], [{ id: "one", run: `sim lasts ${byTurn(turn, [0, 0, 0, 2000])}` }]),
    ask: job(["build"], [gate({ ...approvers })], { strategy, ...(turn % 4 === 0 && { if: "run.attempt == 1" }) }),
    deploy: job(["ask"], [fails], {
      if: approvers ? "always() || needs.ask.result == 'failure'" : "!failure() && !cancelled()",
    }),
    publish: job(["deploy"], [succeeds]),
    report: job(["ask", "deploy"], [succeeds], { if: "!failure() && !cancelled()" }),
  };
  const retry = { nodeFieldSelector: "job=deploy" };
  const withLists = ["[]", "[1, 2]", "[2]"].map((list) => ({ retry: { ...retry, inputs: { list } } }));
  return { program: programOf({ jobs }), attempts: [stop], requests: [{ retry }, ...withLists, skip("deploy")] };
}

/** Failed calls keep artifacts that a user has deleted. */
function callsWithArtifacts(turn: number): Shape {
  const download = { ...succeeds, artifacts: [{ from: "jobs.build.artifacts.file", path: "in" }] };
  const needsArtifact = turn % 2 === 0;
  const inner = {
    jobs: { build: job([], [succeeds]), deploy: job(["build"], [needsArtifact ? download : reading(), fails]) },
  };
  const outer = { jobs: { call: { uses: "inner" } } };
  const action = {
    id: "download",
    uses: "actions/download-artifact@v4",
    with: { name: byTurn(turn >> 1, ["file", "x"]) },
  };
  const jobs = {
    a: { uses: "inner" },
    b: { uses: "outer" },
    ...(!needsArtifact && { report: job(["a", "b"], [action], { if: "always()" }) }),
    // The selector that excludes these jobs is too long for a message.
    ...(turn % 4 === 2 && Object.fromEntries([..."cdef"].map((id) => [id.repeat(50), job([], [succeeds])]))),
  };
  const requests = [
    { skip: { nodeFieldSelector: "job=a" } },
    { retry: {} },
    { retry: { nodeFieldSelector: "job=report", restartSuccessful: true } },
  ];
  return { program: programOf({ jobs }, { inner, outer }), attempts: [{}], requests, losesArtifacts: true };
}

/** A gate guards the Git source, whose first fetch can fail. */
function gatedSource(turn: number): Shape {
  const commitSHA = byTurn(turn, ["late", embed("inputs.target")]);
  const git = { repoURL: "https://git.example.com/app.git", commitSHA, "runs-on": "bash" };
  const jobs = {
    ask: job([], turn < 2 ? [gate()] : [gate(), fails], { source: "none" }),
    deploy: job(["ask"], [succeeds, fails]),
    notify: job([], [succeeds, fails], { source: "none" }),
  };
  const retries = [{}, { fromFailedStep: true }, { nodeFieldSelector: "job=notify" }, { inputs: { target: "live" } }];
  const requests = [...retries.map((retry) => ({ retry })), { skip: { nodeFieldSelector: "name=source" } }];
  return { program: programOf({ source: { git }, jobs }), attempts: [{}], requests };
}

/** A job undoes several jobs, and a Retry ends before that job has run again. */
function interruptedCleanup(turn: number, random: RandomStream): Shape {
  const undoes = byTurn(turn, [
    ["a", "b"],
    ["b", "a"],
  ]);
  const jobs = {
    a: job([], [succeeds]),
    b: job(random.some(["a"], 0.3), [succeeds]),
    work: job(["a", "b"], [succeeds, fails]),
    wait: job([], [{ id: "one", run: "sim lasts 2000" }, fails]),
    thaw: job(["work", "wait"], [succeeds], { if: byTurn(turn >> 1, ["always()", "failure()"]), undoes }),
  };
  const terminated: Attempt = {
    retry: { nodeFieldSelector: "job=wait" },
    actions: [{ action: "Terminate", atMs: 700 }],
  };
  const requests = [{ retry: {} }, { retry: { fromFailedStep: true } }, skip("work")];
  return { program: programOf({ jobs }), attempts: [{}, terminated], requests };
}

/** The attempt number reaches the finished or the remaining steps of an Action. */
function attemptsInActions(turn: number): Shape {
  const env = { ATTEMPT: embed("run.attempt") };
  const actions = {
    plain: { steps: [succeeds] },
    reader: { steps: [succeeds, { ...succeeds, id: "two", env }] },
    failing: { steps: [{ ...succeeds, ...(turn === 3 && { env }) }, fails, { ...succeeds, id: "three", env }] },
  };
  const steps = [
    { id: "before", uses: byTurn(turn, ["reader", "reader", "plain", "plain"]) },
    turn === 0 ? fails : { id: "two", uses: "failing" },
  ];
  return {
    program: { ...programOf({ jobs: { a: job([], steps) } }), actions },
    attempts: [{}],
    requests: [{ retry: { fromFailedStep: true } }],
  };
}

/** A matrix fails before it has instances, or loses and regains an instance. */
function changingMatrix(turn: number, random: RandomStream): Shape {
  const strategy = { matrix: { size: embed("fromJSON(inputs.list)") }, "fail-fast": random.chance(0.5) };
  const value = byTurn(turn, ["matrix.size", "strategy.job-index", "strategy.job-total"]);
  const script = { id: "one", run: `sim output saw ${embed(value)}\nsim fails-if ${embed("matrix.size == 2")}` };
  const jobs = { a: job([], [script], { strategy }), after: job(["a"], [succeeds]) };
  // The instances that fail-fast has cancelled run after a Skip, and need the undone job again.
  const withCleanup = {
    setup: job([], [succeeds]),
    a: job(["setup"], [script], { strategy: { ...strategy, "fail-fast": true, "max-parallel": 1 } }),
    thaw: job(["a"], [succeeds], { if: "always()", undoes: "setup" }),
  };
  const program = programOf({ jobs: turn === 0 ? withCleanup : jobs });
  const withList = (list: string): Attempt => ({ retry: { inputs: { list } } });
  return {
    program: turn === 3 ? { ...program, run: { ...program.run, inputs: { text: "red", list: "[]" } } } : program,
    attempts: [{}, withList("[2,3]")],
    requests: [skip("a"), ...["[2,1]", "[1,2,3]", "[3]"].map(withList)],
  };
}

const shapes = [
  attemptsInActions,
  changingMatrix,
  skipsAfterGate,
  stoppedGates,
  callsWithArtifacts,
  gatedSource,
  interruptedCleanup,
];
const variants = 4;

/** The first seeds give each variant of each shape. */
export function generateShape(random: RandomStream, seed: number): Shape | undefined {
  const index = seed - 1;
  return index < shapes.length * variants
    ? byTurn(index, shapes)(Math.floor(index / shapes.length), random)
    : undefined;
}
