import type { JobSpec } from "#api/kinds/job.ts";
import type { PersistentWorkspace } from "#api/kinds/persistent-workspace.ts";
import type { Run } from "#api/kinds/run.ts";
import type { Runtime } from "#api/kinds/runtime.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import type { KubeObject } from "#api/meta.ts";
import type { Found, ObservedState } from "#controllers/workflow-run/run/context.ts";
import { compileWorkflow } from "#workflows/compile/workflow.ts";

/** Steps full of expressions. */
const steps = (count: number) =>
  Array.from({ length: count }, (_, index) => ({
    name: `step-${index}`,
    if: `success() && run.name != 'v${index}'`,
    env: { WHO: `\${{ job.id }}-${index}` },
    run: `echo "\${{ env.WHO }}"\ntest "\${{ job.status }}" = success && echo \${{ run.uid }}`,
  }));

export interface LargeWorkflow {
  readonly jobs: Readonly<Record<string, JobSpec>>;
  /** The number of jobs or matrix instances. */
  readonly parts: number;
  readonly stepsOfPart: number;
}

/** Workflows of the maximum size. */
export const largeWorkflows: Readonly<Record<string, LargeWorkflow>> = {
  "1,000 steps in 50 jobs": {
    jobs: Object.fromEntries(
      Array.from({ length: 50 }, (_, index) => [`job-${index}`, { "runs-on": "bash", steps: steps(20) }]),
    ),
    parts: 50,
    stepsOfPart: 20,
  },
  "256 instances of a job of two steps": {
    jobs: {
      test: {
        "runs-on": "bash",
        strategy: { matrix: { n: Array.from({ length: 256 }, (_, index) => index) } },
        steps: steps(2),
      },
    },
    parts: 256,
    stepsOfPart: 2,
  },
};

/**
 * A workflow that is too large for a status, but executes few steps. Instance 3 fails in the first attempt of the run.
 *
 * @param produce a script that writes the output `n` and the artifact `part-N`
 * @param exit the command that exits with a code
 */
export const oversizedJobs = (produce: string, exit: string): Record<string, JobSpec> => ({
  build: {
    "runs-on": "bash",
    strategy: { matrix: { n: Array.from({ length: 24 }, (_, index) => index) }, "fail-fast": false, "max-parallel": 2 },
    outputs: { n: "${{ steps.make.outputs.n }}" },
    steps: [
      { name: "make", run: produce },
      ...Array.from({ length: 126 }, (_, index) => ({ name: `unused-${index}`, if: "false", run: "true" })),
      { name: "check", if: "matrix.n == 3 && run.attempt == 1", run: `${exit} 7` },
    ],
  },
  publish: {
    "runs-on": "bash",
    needs: ["build"],
    outputs: { last: "${{ needs.build.outputs.n }}" },
    steps: [
      { name: "approve", suspend: {} },
      {
        name: "collect",
        artifacts: [{ from: "jobs.build.artifacts", pattern: "part-*", path: "parts" }],
        run: `${exit} 0`,
      },
    ],
  },
});

export const runtime: Runtime = {
  metadata: { uid: "uid", name: "bash", namespace: "default" },
  spec: { template: { spec: { containers: [{ name: "runtime", image: "x" }] } } },
};

/** Builds what a pass over the run observes with these children. */
export function observedStateOf(
  run: WorkflowRun,
  children: readonly Run[] = [],
  workspaces: readonly PersistentWorkspace[] = [],
): ObservedState {
  const found = <T extends KubeObject>(objects: readonly T[]): Map<string, Found<T>> =>
    new Map(objects.map((object) => [object.metadata.name, { kind: "owned", object }]));
  return {
    run,
    graph: { kind: "plan", compiled: compileWorkflow({ jobs: run.spec.jobs ?? {} }), inputs: {} },
    runs: found(children),
    workspaces: found(workspaces),
    children: new Map(),
    waitingBelow: () => [],
    inbox: { pending: [], reported: [] },
    runtimeOf: () => runtime,
    rejections: new Map(),
    firstSeenTimes: new Map(),
  };
}
