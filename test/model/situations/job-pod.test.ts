/** The Runtime and the Pod that a job asks for. The rules are in docs/concepts/isolation.md#isolate-a-job and scheduling.md. */
import type { JobSpec } from "#api/kinds/job.ts";
import type { JobStatus } from "#api/kinds/workflow-run.ts";
import { artifact, job, step } from "../arrangements/workflow-fixture.ts";
import { archiveOf } from "../samples/samples.ts";
import { booleans, namesOf, testCombinations } from "./job-combinations.ts";
import {
  cannotStart,
  compiled,
  invalid,
  now,
  ownedRun,
  ownedWorkspace,
  runtimeWith,
  workspaceName,
} from "./job-objects.ts";

const waiting: JobStatus = { phase: "Waiting" };
const plain = job([step("test")]);
const isolating = (defaultForJobs: boolean) => ({ isolatedPods: { max: 1, defaultForJobs } });
const redis = (...ports: number[]) => ({ image: "redis", ports });

const services = {
  none: [{}, undefined],
  "different ports": [{ a: redis(1, 2), b: redis(3) }, undefined],
  "the same port": [{ a: redis(1, 2), b: redis(3), c: redis(4, 2) }, "the services a and c both use port 2"],
  "a reserved port": [{ a: redis(1), b: redis(2, 10843) }, "the service b uses port 10843"],
} as const satisfies Record<string, readonly [JobSpec["services"], string | undefined]>;

testCombinations(
  "the requests and services that no Pod can have",
  {
    service: namesOf(services),
    cpu: [undefined, "${{ run.attempt }}", invalid],
    isolation: [undefined, "Pod", "None"],
    isolatesByDefault: booleans,
    hasContainers: booleans,
  },
  ({ service, cpu, isolation, isolatesByDefault, hasContainers }) => {
    const [declared, conflict] = services[service];
    const build: JobSpec = {
      ...plain,
      ...(service !== "none" && { services: declared, container: "node" }),
      ...(cpu && { resources: { requests: { cpu } } }),
      ...(isolation && { isolation }),
    };

    const hasOwnContainers = hasContainers && (isolation ? isolation === "Pod" : isolatesByDefault);
    const error = cpu === invalid ? "resources.requests.cpu" : hasOwnContainers && conflict;
    return {
      status: waiting,
      objects: {
        plan: compiled({ jobs: { build } }),
        observed: { hasContainers, runtimeOf: (name) => runtimeWith(isolating(isolatesByDefault), name) },
      },
      reports: { CANNOT_START: error ? cannotStart("ExpressionFailed", error) : false },
    };
  },
);

const workspaces = {
  none: undefined,
  shared: { runtime: "node-20" },
  dedicated: { runtime: "earlier", mode: "DedicatedPod", pod: { image: "node:20" } },
} as const;

// No Runtime has a store for the source, so the error names the Runtime that the job has chosen.
testCombinations(
  "the Runtime of a job with a container",
  {
    container: [undefined, "node:20", invalid],
    runsOn: ["bash", "${{ inputs.host }}", invalid],
    workspace: namesOf(workspaces),
    isSaved: booleans,
    isolatesByDefault: booleans,
    hasContainers: booleans,
  },
  ({ container, runsOn, workspace, isSaved, isolatesByDefault, hasContainers }) => {
    const status: JobStatus = { ...waiting, ...(isSaved && { savedFiles: archiveOf("save") }) };
    const build = { ...plain, "runs-on": runsOn, ...(container && { container }) };
    const source = { artifact: { ...artifact("source"), type: "Directory" } } as const;
    const spec = workspaces[workspace];
    const name = workspaceName(status);

    const canUseImage = hasContainers && !isSaved && container === "node:20" && runsOn !== invalid;
    const hostOfImage = { none: isolatesByDefault && "bash", shared: false, dedicated: "earlier" }[workspace];
    const chosen = (canUseImage && hostOfImage) || (container ? "node-20" : "bash");
    return {
      status,
      objects: {
        plan: compiled({ source, inputs: { host: {} }, jobs: { build } }),
        inputs: { host: "bash" },
        observed: {
          hasContainers,
          runtimeOf: (name) => runtimeWith(isolating(isolatesByDefault && name === "bash"), name),
          workspaces: new Map(spec && [[name, ownedWorkspace(name, { spec })]]),
        },
      },
      reports: {
        CANNOT_START:
          (container ?? runsOn) === invalid
            ? cannotStart("ExpressionFailed", "runs-on: ")
            : cannotStart("ArtifactStoreMismatch", `Runtime "${chosen}"`),
      },
    };
  },
);

testCombinations(
  "the Runtime of a GitHub job",
  { runsOn: ["ubuntu-latest", invalid], container: [undefined, "node:20"], hasContainers: booleans },
  ({ runsOn, container, hasContainers }) => {
    const github = { "runs-on": runsOn, ...(container && { container }) };
    const build = { steps: [{ id: "test", github: { step: { run: "true" } } }], github };
    return {
      status: waiting,
      objects: { plan: compiled({ github: {}, jobs: { build } }), observed: { hasContainers } },
      reports: { CANNOT_START: runsOn === invalid && cannotStart("ExpressionFailed", "runs-on: ") },
    };
  },
);

/** Each queue has another length, so the backlog shows which queue the job would join. */
const queues = [
  ["bash", undefined],
  ["bash", "declared"],
  ["bash", "default"],
  ["bash", "earlier"],
  ["other", undefined],
] as const;
const cpus = { declared: "1", default: "2", earlier: "3" };
const queuedRuns = queues.flatMap(([runtime, origin], queue) =>
  Array.from({ length: queue + 1 }, (_, index) => {
    const name = `run-${queue}-${index}`;
    const spec = {
      runtime,
      workspace: { name: "unbound" },
      ...(origin && { resources: { requests: { cpu: cpus[origin] } } }),
    };
    return [name, ownedRun(name, { phase: "Pending", reason: "InsufficientCapacity" }, spec)] as const;
  }),
);
const queuedJobs = Object.fromEntries(
  queuedRuns.map(([runName]): [string, JobStatus] => [
    runName,
    { phase: "Running", steps: [{ name: "a", phase: "Running", steps: [{ name: "b", phase: "Running", runName }] }] },
  ]),
);

const histories = {
  new: {},
  "is not listed": {},
  "has an unbound workspace": { workspace: { status: { phase: "Pending" } } },
  "has a bound workspace": { workspace: { status: { phase: "Bound", boundPod: "p" } }, wasPlaced: true },
  "has an isolated Pod": { workspace: { spec: { mode: "DedicatedPod" } }, isDedicated: true },
  "has saved files": { status: { savedFiles: archiveOf("save") }, wasPlaced: true },
  "has kept a step": { status: { steps: [{ name: "test", phase: "Succeeded", runName: "r" }] }, wasPlaced: true },
} satisfies Record<string, History>;

interface History {
  readonly status?: Partial<JobStatus>;
  readonly workspace?: Parameters<typeof ownedWorkspace>[1];
  readonly wasPlaced?: true;
  readonly isDedicated?: true;
}

testCombinations(
  "the started jobs that wait with the same requests for the same Runtime",
  {
    history: namesOf(histories),
    runsOn: ["bash", invalid],
    cpu: [undefined, cpus.declared, invalid],
    hasDefault: booleans,
    isIsolated: booleans,
  },
  ({ history, runsOn, cpu, hasDefault, isIsolated }) => {
    const { status: fields, workspace, wasPlaced, isDedicated }: History = histories[history];
    const status: JobStatus = { ...waiting, ...fields };
    const name = workspaceName(status);
    const build = { ...plain, "runs-on": runsOn, ...(cpu && { resources: { requests: { cpu } } }) };
    const runtime = runtimeWith({
      ...isolating(isIsolated),
      ...(hasDefault && { defaultJobRequests: { cpu: cpus.default } }),
    });
    const unbound = ownedWorkspace("unbound", { spec: { bindingMode: "WaitForFirstRun" } });

    const inherited = wasPlaced ? "earlier" : hasDefault ? "default" : undefined;
    const origin = isDedicated ? undefined : cpu ? "declared" : inherited;
    const joinsQueue = !isIsolated && runsOn !== invalid && cpu !== invalid;
    return {
      status,
      objects: {
        plan: compiled({ jobs: { build } }),
        jobs: queuedJobs,
        ...(history === "is not listed" && { before: undefined }),
        observed: {
          runs: new Map(queuedRuns),
          firstSeenTimes: new Map([["child", now - 500]]),
          workspaces: new Map([
            ["unbound", unbound],
            ...(workspace ? [[name, ownedWorkspace(name, workspace)] as const] : []),
          ]),
          runtimeOf: () => runtime,
          earlierRequests: (workspace) => (workspace === name ? { cpu: cpus.earlier } : undefined),
        },
      },
      reports: {
        BACKLOG_SEEN: joinsQueue && { backlog: queues.findIndex((queue) => queue[1] === origin) + 1, inGroup: false },
      },
    };
  },
);

const container = { name: "runtime", image: "bash" };
const podSpecs = {
  "no device": { containers: [container] },
  "a CPU limit": { initContainers: [container], containers: [{ ...container, resources: { limits: { cpu: 1 } } }] },
  "a device": { containers: [{ ...container, resources: { limits: { "example.com/gpu": 1 } } }] },
  "a claim": { containers: [container], resourceClaims: [{ name: "gpu" }] },
};

// Only a job on a shared Pod joins the queue. The ports of its services can be equal, because they are not containers.
testCombinations(
  "whether a job gets an isolated Pod because it names /tmp",
  {
    path: ["/tmp", "$TMPDIR"],
    isolation: [undefined, "None"],
    pod: namesOf(podSpecs),
    limit: ["default", "none"],
    confinement: [undefined, "Disabled"],
    hasContainers: booleans,
  },
  ({ path, isolation, pod, limit, confinement, hasContainers }) => {
    const [declared] = services["the same port"];
    const build: JobSpec = { ...plain, env: { OUT: path }, services: declared, ...(isolation && { isolation }) };
    const runtime = runtimeWith({
      ...(confinement && { confinement }),
      template: { spec: podSpecs[pod] },
      ...(limit === "none" && { isolatedPods: { max: 0 } }),
    });
    const unbound = ownedWorkspace("unbound", { spec: { bindingMode: "WaitForFirstRun" } });

    const canAddPod = limit !== "none" && pod !== "a device" && pod !== "a claim";
    const isIsolated = path === "/tmp" && !isolation && canAddPod && confinement !== "Disabled" && hasContainers;
    return {
      status: waiting,
      objects: {
        plan: compiled({ jobs: { build } }),
        jobs: queuedJobs,
        observed: {
          hasContainers,
          runs: new Map(queuedRuns),
          firstSeenTimes: new Map([["child", now - 500]]),
          workspaces: new Map([["unbound", unbound]]),
          runtimeOf: () => runtime,
        },
      },
      reports: { CANNOT_START: false, BACKLOG_SEEN: !isIsolated && { backlog: 1, inGroup: false } },
    };
  },
);
