import type { JobSpec } from "#api/kinds/job.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { workflowRuns, workflows } from "#api/resources.ts";
import { controllerRevisions } from "#kube/builtin.ts";
import type { Client } from "#kube/resource.ts";
import { StatusError } from "#kube/transport.ts";
import { buildGraph } from "#workflows/graph.ts";
import { plainJobs } from "#workflows/plain/jobs.ts";
import { readSnapshot } from "#workflows/snapshot.ts";
import type { PlannedJob } from "../protocol.ts";

/**
 * Returns the jobs of a WorkflowRun as they were defined when it started: its inline jobs, or the jobs in the snapshot
 * of its Workflow. A user who cannot read the snapshot gets the jobs of the current Workflow. A user who cannot read
 * either gets none.
 */
export async function plannedJobs(client: Client, namespace: string, name: string): Promise<PlannedJob[]> {
  const run = await client.of(workflowRuns).get({ namespace, name });
  const written = run.spec.jobs ?? (await frozenJobs(client, run)) ?? (await jobsOfToday(client, run)) ?? {};
  const jobs = plainJobs({ jobs: written });
  const { order, needs } = buildGraph(jobs, "spec.jobs").graph;
  return order.map((id) => ({
    id,
    needs: needs.get(id) ?? [],
    steps: (jobs[id]?.steps ?? []).map(({ name, suspend, uses }) => ({
      name,
      chart:
        suspend !== undefined
          ? ("step-gate" as const)
          : uses !== undefined
            ? ("step-action" as const)
            : ("step" as const),
      ...(suspend?.outputs !== undefined && { answers: suspend.outputs }),
    })),
  }));
}

type Jobs = Readonly<Record<string, JobSpec>>;

async function frozenJobs(client: Client, run: WorkflowRun): Promise<Jobs | undefined> {
  const name = run.status?.snapshotRef?.name;
  if (name === undefined) return undefined;
  const revision = await orNothing(client.of(controllerRevisions).get({ name, namespace: run.metadata.namespace }));
  const read = revision && readSnapshot(revision, run);
  return read?.ok ? read.snapshot.workflow?.spec.jobs : undefined;
}

async function jobsOfToday(client: Client, run: WorkflowRun): Promise<Jobs | undefined> {
  const name = run.spec.workflowRef?.name;
  if (name === undefined) return undefined;
  return (await orNothing(client.of(workflows).get({ name, namespace: run.metadata.namespace })))?.spec.jobs;
}

/** What may not be read, or is there no more, is missing in the picture and no reason to show none. */
async function orNothing<T>(reading: Promise<T>): Promise<T | undefined> {
  try {
    return await reading;
  } catch (error) {
    if (error instanceof StatusError && (error.code === 403 || error.code === 404)) return undefined;
    throw error;
  }
}
