import type { JobSpec, StepSpec } from "#api/kinds/job.ts";
import type { WorkflowSpec } from "#api/kinds/workflow.ts";
import type { KubeObject } from "#api/meta.ts";
import { actions, batches, persistentWorkspaces, runs, workflowRuns, workflows } from "#api/resources.ts";
import { hasEnded } from "#api/workflows/phases.ts";
import type { ResourceType } from "#kube/resource.ts";
import { clarifyWork } from "#test/workflows/generator/clear-work.ts";
import { generateWithCleanup } from "#test/workflows/generator/pipeline.ts";
import { needsOf, ownerOf } from "../guarantees/views.ts";
import type { RandomStream } from "../random-stream.ts";
import type { SimulatedUser } from "./user.ts";

const cleanupStep = { id: "cleanup", if: "always()", run: "sim lasts 500" };
const approvalStep = { id: "approval", suspend: { duration: "2s" } };

/** Starts a generated workflow, after creating the Actions and Workflows that it uses. */
export async function createWorkflowRun(user: SimulatedUser, runtimeNames: readonly string[]): Promise<void> {
  // A separate random stream keeps a change to the generator from shifting the other users' actions.
  const random = user.cluster.faults.random("workflows");
  const runtimes = [...runtimeNames, ...random.some(["absent"], 0.03)];
  const program = generateWithCleanup(random, user.cluster.faults.random("cleanup"), {
    name: user.name("workflow"),
    runtimes,
    groupPrefix: "shared",
  });
  // A few members would rarely meet, so every fourth simulation puts most runs and jobs in two groups, which can
  // deadlock.
  const grouping = user.cluster.seed % 4 === 0 ? 0.4 : 0;
  for (const [name, spec] of Object.entries(program.actions)) {
    const steps = [...spec.steps, ...random.some([cleanupStep], 0.4)];
    await user.create(actions, { metadata: { name }, spec: { ...spec, steps } });
  }

  for (const spec of Object.values(program.workflows)) spec.jobs = withHazards(random, spec.jobs, grouping);
  clarifyWork(random, program);

  for (const [name, spec] of Object.entries(program.workflows)) {
    const jobs = withRequests(user.cluster.faults.random("requests"), spec.jobs);
    const ttl = random.chance(0.1) && { ttlSecondsAfterFinished: random.int(0, 40) };
    await user.create(workflows, {
      metadata: { name },
      spec: { ...spec, ...ttl, ...randomGroup(random, grouping / 2), jobs },
    });
  }

  const spec = {
    ...(random.chance(0.15) && { timeout: `${random.int(15, 60)}s` }),
    ...(random.chance(0.2) && { ttlSecondsAfterFinished: random.int(0, 40) }),
    ...(random.chance(grouping) && { parallelism: 1 }),
    ...(random.chance(0.06) ? { workflowRef: { name: "missing" } } : program.run),
  };
  await user.create(workflowRuns, { metadata: { name: user.name("flow") }, spec });
}

/** Adds gates, cleanup steps, shared files, contested groups and programs that misbehave. */
function withHazards(random: RandomStream, jobs: WorkflowSpec["jobs"], grouping: number): WorkflowSpec["jobs"] {
  const extendStep = (step: StepSpec): StepSpec => {
    if (step.suspend && random.chance(0.15))
      return { ...step, suspend: { approvers: { users: ["alice"] }, ...step.suspend } };
    if (step.run === undefined) return step;

    const failures = [
      ...random.some(["sim ignores-sigterm"], 0.1),
      ...random.some(["sim killed-by SIGKILL", "sim cannot-start"], 0.01),
    ];
    return { ...step, run: [step.run, `sim file ${step.id}.txt was here`, ...failures].join("\n") };
  };

  const needed = Object.values(jobs).flatMap(needsOf);
  const extend = (id: string, job: JobSpec): JobSpec => ({
    // A retry is most likely to go wrong around a user's decision.
    ...((job.uses || job.steps?.some(({ suspend }) => suspend)) && random.chance(0.4) && { retry: { attempts: 2 } }),
    ...job,
    ...randomGroup(random, grouping),
    ...(job.steps && {
      steps: [
        ...job.steps.map(extendStep),
        ...random.some([approvalStep], needed.includes(id) ? 0.4 : 0),
        ...random.some([{ ...cleanupStep }], 0.1),
      ],
    }),
  });
  return Object.fromEntries(Object.entries(jobs).map(([id, job]) => [id, extend(id, job)]));
}

/** Lets some jobs on the large Runtime compete for its one GPU per Pod. */
function withRequests(random: RandomStream, jobs: WorkflowSpec["jobs"]): WorkflowSpec["jobs"] {
  const extend = (job: JobSpec): JobSpec =>
    job.steps && job["runs-on"] === "large" && !job.isolation && random.chance(0.2)
      ? { ...job, resources: { requests: { gpu: 1 } } }
      : job;
  return Object.fromEntries(Object.entries(jobs).map(([id, job]) => [id, extend(job)]));
}

function randomGroup(random: RandomStream, probability: number): Pick<JobSpec, "concurrency"> {
  if (!random.chance(probability)) return {};

  const policy = random.pick([{}, { "cancel-in-progress": true }, { queue: "max" }, { limit: 2 }]);
  return { concurrency: { group: random.pick(["east", "west"]), ...policy } };
}

/** Starts another run with the spec of an earlier run, whose Workflow may have been deleted. */
export async function repeatWorkflowRun(user: SimulatedUser): Promise<void> {
  const workflowRun = user.any(workflowRuns, ({ metadata, spec }) => !metadata.ownerReferences && !spec.shutdown);
  if (workflowRun !== undefined)
    await user.create(workflowRuns, { metadata: { name: user.name("flow") }, spec: workflowRun.spec });
}

export async function deleteWorkflowRun(user: SimulatedUser): Promise<void> {
  const workflowRun = user.any(workflowRuns, ({ status }) => user.random.chance(0.7) || hasEnded(status?.phase));
  if (workflowRun !== undefined) await user.delete(workflowRuns, workflowRun.metadata.name);
}

/** Deletes a step's Run, a workspace, a Batch or a child run that an unfinished run is using. */
export async function deleteChild(user: SimulatedUser): Promise<void> {
  const kind = user.random.pick([runs, persistentWorkspaces, batches, workflowRuns]) as ResourceType<KubeObject>;
  const child = user.any(kind, (object) => {
    const owner = ownerOf(user.cluster, object);
    const { status } = object as { status?: { completionTime?: string } };
    return owner !== undefined && !hasEnded(owner.status?.phase) && status?.completionTime === undefined;
  });
  if (child !== undefined) await user.delete(kind, child.metadata.name);
}

/** Deletes a Workflow or an Action. */
export async function deleteTemplate(user: SimulatedUser): Promise<void> {
  const kind = user.random.pick([workflows, workflows, actions]) as ResourceType<KubeObject>;
  const template = user.any(kind);
  if (template !== undefined) await user.delete(kind, template.metadata.name);
}
