/** Plans a run with `spec.reuse` without creating it. Short standalone Runs replace its implicit jobs. */

import type { Run, RunSpec } from "#api/kinds/run.ts";
import type { Runtime } from "#api/kinds/runtime.ts";
import type { ReuseStatus } from "#api/kinds/workflow-reuse.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { runs, runtimes } from "#api/resources.ts";
import { gitSourceArtifact } from "#api/sources/git.ts";
import { waitFor, withTimeout } from "#sdk/cluster/wait.ts";
import type { ClientContext } from "#sdk/context.ts";
import { hasRunEnded } from "#sdk/runs/runs.ts";
import { evaluateGit, fetchSpec } from "#workflows/git/fetched.ts";
import { comparingRuntime, comparisonSpec, sourceChanges, sourceOf } from "#workflows/reuse/compare-job.ts";
import type { CompiledRun } from "#workflows/reuse/compiled-run.ts";
import { planReuse } from "#workflows/reuse/plan.ts";
import { takenOver } from "#workflows/reuse/taken-over.ts";
import { compileNewRun, compileStartedRun } from "./compile-run.ts";
import { cannotReuse } from "./reuse.ts";

/** The limit for each Run, including its wait for a Pod. */
const timeoutSeconds = 300;

/** Removes the Runs of a client that was killed before it could delete them. */
const ttlSecondsAfterFinished = 900;

type Execute = (runtime: string, spec: Partial<RunSpec>) => Promise<Run>;

/**
 * Returns the plan that the controller would write to `status.reuse`.
 *
 * @param run the new run, whose folders have been uploaded
 * @throws StatusError with code 409 if the controller would reject the plan
 */
export async function previewReuse(
  run: WorkflowRun,
  earlierRun: WorkflowRun,
  context: ClientContext,
  signal?: AbortSignal,
): Promise<ReuseStatus> {
  const { name, uid } = earlierRun.metadata;
  const [unfetched, earlier] = await Promise.all([compileNewRun(run, context), compileStartedRun(earlierRun, context)]);
  if (unfetched === undefined) throw cannotReuse("the workflow or its inputs are invalid; lint the workflow");
  if (earlier === undefined || earlier.plan.github !== undefined)
    throw cannotReuse(`WorkflowRun ${name} has lost its saved Workflow, or is a GitHub workflow`);

  return withTemporaryRuns(context, signal, async (execute) => {
    const current = await withFetchedSource(unfetched, execute);
    const [before, after] = [sourceOf(earlier), sourceOf(current)];
    const known = await runtimesIn(context);
    const runtimeOf = (wanted: string) => known.find(({ metadata }) => metadata.name === wanted);
    const runtime = comparingRuntime(current, earlier, (each) => readyPodsOf(runtimeOf(each)));
    const spec = comparisonSpec(earlier, current.plan, after?.artifact);
    const comparison = runtime === undefined ? undefined : await execute(runtime, spec);

    const source = sourceChanges(before, after, comparison?.status);
    const pair = { current, earlier, source, runtimes: known };
    const result = planReuse(pair, context.clock.now());
    if (!result.ok) throw cannotReuse(result.message);

    const attempt = earlierRun.status?.attempt ?? 1;
    return { name, uid, attempt, jobs: result.jobs, changedFiles: [], ...takenOver(pair) };
  });
}

/** A dry run needs no permission to list Runtimes. Without it, the comparison may wait for a new Pod. */
async function runtimesIn({ client, namespace }: ClientContext): Promise<readonly Runtime[]> {
  const list = await client
    .of(runtimes)
    .list({ namespace })
    .catch(() => undefined);
  return list?.items ?? [];
}

const readyPodsOf = (runtime: Runtime | undefined): number | undefined =>
  runtime && (runtime.status?.readyReplicas ?? 0);

async function withFetchedSource(current: CompiledRun, execute: Execute): Promise<CompiledRun> {
  const { plan, inputs, run } = current;
  const declared = plan.source?.fetch && evaluateGit(plan.source.fetch, { inputs, run: {} });
  if (declared === undefined) return current;
  if (!declared.ok) throw cannotReuse(declared.message);

  const { git } = declared;
  const { status } = await execute(git["runs-on"], fetchSpec(git));
  const commit = status?.outputs?.commit;
  const artifact = status?.artifactRefs?.find(({ name }) => name === gitSourceArtifact);
  if (commit === undefined || artifact === undefined)
    throw cannotReuse(`the source is not available: ${status?.message ?? status?.phase}`);

  return { ...current, run: { ...run, status: { phase: "Running", commit, gitSources: [{ git, commit, artifact }] } } };
}

/** Deletes the Runs only at the end, because a fetched source is deleted with its Run. */
async function withTemporaryRuns<T>(
  context: ClientContext,
  signal: AbortSignal | undefined,
  work: (execute: Execute) => Promise<T>,
): Promise<T> {
  const { client, namespace, clock } = context;
  const names: string[] = [];

  const execute: Execute = async (runtime, spec) => {
    const metadata = { namespace, generateName: "reuse-dry-run-" } as Run["metadata"];
    const limits = { timeout: `${timeoutSeconds}s`, ttlSecondsAfterFinished };
    const { name } = (await client.of(runs).create({ metadata, spec: { ...spec, ...limits, runtime } })).metadata;
    names.push(name);

    const untilEnd = (limited: AbortSignal | undefined) => waitFor(runs, name, hasRunEnded, limited, context);
    return withTimeout({ timeoutSeconds, signal }, clock, untilEnd, () => client.of(runs).get({ name, namespace }));
  };

  try {
    return await work(execute);
  } finally {
    // The TTL removes a Run that this user may not delete.
    await Promise.allSettled(names.map((name) => client.of(runs).delete({ name, namespace })));
  }
}
