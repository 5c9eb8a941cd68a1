import type { JobSpec, StepSpec } from "#api/kinds/job.ts";
import type { WorkflowSpec } from "#api/kinds/workflow.ts";
import type { KubeObject } from "#api/meta.ts";
import { actions, batches, persistentWorkspaces, runs, workflowRuns, workflows } from "#api/resources.ts";
import { hasEnded } from "#api/workflows/phases.ts";
import type { ResourceType } from "#kube/resource.ts";
import { generateWithCleanup } from "#test/workflows/generator/pipeline.ts";
import type { Dice } from "../dice.ts";
import { needsOf, ownerOf } from "../guarantees/views.ts";
import type { Person } from "./person.ts";

const cleanupStep = { id: "cleanup", if: "always()", run: "sim lasts 500" };
const approvalStep = { id: "approval", suspend: { duration: "2s" } };

/** Starts a generated workflow, after creating the Actions and Workflows that it uses. */
export async function createWorkflowRun(person: Person, runtimeNames: readonly string[]): Promise<void> {
  // A separate random stream keeps a change to the generator from shifting the other users' actions.
  const dice = person.world.faults.dice("workflows");
  const runtimes = [...runtimeNames, ...dice.some(["absent"], 0.03)];
  const program = generateWithCleanup(dice, person.world.faults.dice("cleanup"), {
    name: person.name("workflow"),
    runtimes,
    groupPrefix: "shared",
  });
  // A few members would rarely meet, so every fourth world puts most runs and jobs in two groups, which can deadlock.
  const grouping = person.world.seed % 4 === 0 ? 0.4 : 0;
  for (const [name, spec] of Object.entries(program.actions)) {
    const steps = [...spec.steps, ...dice.some([cleanupStep], 0.4)];
    await person.create(actions, { metadata: { name }, spec: { ...spec, steps } });
  }
  for (const [name, spec] of Object.entries(program.workflows)) {
    const jobs = withRequests(person.world.faults.dice("requests"), withHazards(dice, spec.jobs, grouping));
    const ttl = dice.chance(0.1) && { ttlSecondsAfterFinished: dice.int(0, 40) };
    await person.create(workflows, {
      metadata: { name },
      spec: { ...spec, ...ttl, ...randomGroup(dice, grouping / 2), jobs },
    });
  }
  const spec = {
    ...(dice.chance(0.15) && { timeout: `${dice.int(15, 60)}s` }),
    ...(dice.chance(0.2) && { ttlSecondsAfterFinished: dice.int(0, 40) }),
    ...(dice.chance(grouping) && { parallelism: 1 }),
    ...(dice.chance(0.06) ? { workflowRef: { name: "missing" } } : program.run),
  };
  await person.create(workflowRuns, { metadata: { name: person.name("flow") }, spec });
}

/** Adds gates, cleanup steps, shared files, contested groups and programs that misbehave. */
function withHazards(dice: Dice, jobs: WorkflowSpec["jobs"], grouping: number): WorkflowSpec["jobs"] {
  const extendStep = (step: StepSpec): StepSpec => {
    if (step.suspend && dice.chance(0.15))
      return { ...step, suspend: { approvers: { users: ["alice"] }, ...step.suspend } };
    if (step.run === undefined) return step;
    const failures = [
      ...dice.some(["sim ignores-sigterm"], 0.1),
      ...dice.some(["sim killed-by SIGKILL", "sim cannot-start"], 0.01),
    ];
    return { ...step, run: [step.run, `sim file ${step.id}.txt was here`, ...failures].join("\n") };
  };
  const needed = Object.values(jobs).flatMap(needsOf);
  const extend = (id: string, job: JobSpec): JobSpec => ({
    // A retry is most likely to go wrong around a person's decision.
    ...((job.uses || job.steps?.some(({ suspend }) => suspend)) && dice.chance(0.4) && { retry: { attempts: 2 } }),
    ...job,
    ...randomGroup(dice, grouping),
    ...(job.steps && {
      steps: [
        ...job.steps.map(extendStep),
        ...dice.some([approvalStep], needed.includes(id) ? 0.4 : 0),
        ...dice.some([cleanupStep], 0.1),
      ],
    }),
  });
  return Object.fromEntries(Object.entries(jobs).map(([id, job]) => [id, extend(id, job)]));
}

/** Lets some jobs on the large Runtime compete for its one GPU per Pod. */
function withRequests(dice: Dice, jobs: WorkflowSpec["jobs"]): WorkflowSpec["jobs"] {
  const extend = (job: JobSpec): JobSpec =>
    job.steps && job["runs-on"] === "large" && !job.isolation && dice.chance(0.2)
      ? { ...job, resources: { requests: { gpu: 1 } } }
      : job;
  return Object.fromEntries(Object.entries(jobs).map(([id, job]) => [id, extend(job)]));
}

function randomGroup(dice: Dice, probability: number): Pick<JobSpec, "concurrency"> {
  if (!dice.chance(probability)) return {};
  const policy = dice.pick([{}, { "cancel-in-progress": true }, { queue: "max" }, { limit: 2 }]);
  return { concurrency: { group: dice.pick(["east", "west"]), ...policy } };
}

/** Starts another run with the spec of an earlier run, whose Workflow may have been deleted. */
export async function repeatWorkflowRun(person: Person): Promise<void> {
  const flow = person.any(workflowRuns, ({ metadata, spec }) => !metadata.ownerReferences && !spec.shutdown);
  if (flow !== undefined)
    await person.create(workflowRuns, { metadata: { name: person.name("flow") }, spec: flow.spec });
}

export async function deleteWorkflowRun(person: Person): Promise<void> {
  const flow = person.any(workflowRuns, ({ status }) => person.dice.chance(0.7) || hasEnded(status?.phase));
  if (flow !== undefined) await person.delete(workflowRuns, flow.metadata.name);
}

/** Deletes a step's Run, a workspace, a Batch or a child run that an unfinished run is using. */
export async function deleteChild(person: Person): Promise<void> {
  const kind = person.dice.pick([runs, persistentWorkspaces, batches, workflowRuns]) as ResourceType<KubeObject>;
  const child = person.any(kind, (object) => {
    const owner = ownerOf(person.world, object);
    const { status } = object as { status?: { completionTime?: string } };
    return owner !== undefined && !hasEnded(owner.status?.phase) && status?.completionTime === undefined;
  });
  if (child !== undefined) await person.delete(kind, child.metadata.name);
}

/** Deletes a Workflow or an Action. */
export async function deleteTemplate(person: Person): Promise<void> {
  const kind = person.dice.pick([workflows, workflows, actions]) as ResourceType<KubeObject>;
  const template = person.any(kind);
  if (template !== undefined) await person.delete(kind, template.metadata.name);
}
