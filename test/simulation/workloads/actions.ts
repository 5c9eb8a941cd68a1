import type { WorkflowActionSpec } from "#api/kinds/workflow-action.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { annotations } from "#api/labels.ts";
import { workflowActions, workflowRuns, workflows } from "#api/resources.ts";
import { hasEnded } from "#api/workflows/phases.ts";
import { generateRetry, generateSkip } from "#test/workflows/generator/retry.ts";
import { outputNames } from "#test/workflows/interpreter/skip.ts";
import { allStepsOf, jobsOf } from "../guarantees/views.ts";
import type { RandomStream } from "../random-stream.ts";
import type { SimulatedUser } from "./user.ts";

/** A UID that no object has. */
const foreignUid = "00000000-0000-4000-8000-00000000abcd";

const isOpen = ({ status }: WorkflowRun) => !hasEnded(status?.phase);

/** Submits an action for a WorkflowRun, which is usually running but sometimes finished or missing. */
export async function createAction(user: SimulatedUser): Promise<void> {
  await submitAction(user, target(user));
}

/** Submits several conflicting actions for one run at once. */
export async function createActionBurst(user: SimulatedUser): Promise<void> {
  const workflowRun = target(user);
  for (let count = user.random.int(2, 6); count > 0; count--) await submitAction(user, workflowRun);
}

/** Approves or rejects a gate that is waiting, at any depth of calls. */
export async function answerGate(user: SimulatedUser): Promise<void> {
  const { cluster, random } = user;
  const gates = cluster.objects(workflowRuns).flatMap((workflowRun) =>
    jobsOf(cluster, workflowRun).flatMap((job) =>
      allStepsOf(cluster, job)
        .filter(({ spec, status }) => spec.suspend !== undefined && status.phase === "Suspended")
        .map(({ spec, status }) => ({
          name: workflowRun.metadata.name,
          hasOutputs: spec.suspend?.outputs !== undefined,
          nodeFieldSelector: `name=${job.key}/${status.name}`,
        })),
    ),
  );
  if (gates.length === 0) return;

  const { name, hasOutputs, nodeFieldSelector } = random.pick(gates);
  const answer = random.chance(0.7)
    ? {
        action: "Resume",
        resume: {
          nodeFieldSelector,
          ...(hasOutputs && { outputParameters: { ok: random.weighted({ yes: 4, no: 4, maybe: 1 }) } }),
        },
      }
    : { action: "Stop", stop: { nodeFieldSelector } };
  await create(user, { workflowRef: { name }, ...answer });
}

/** Retries a finished run. A run with a successful job is preferred, because it has a result to keep. */
export async function retryRun(user: SimulatedUser): Promise<void> {
  const canRetry = (workflowRun: WorkflowRun) =>
    !isOpen(workflowRun) && !workflowRun.metadata.ownerReferences && (workflowRun.status?.attempt ?? 1) < 4;
  const hasResult = ({ status }: WorkflowRun) =>
    Object.values(status?.jobs ?? {}).some(({ phase }) => phase === "Succeeded");
  const workflowRun = user.any(workflowRuns, (each) => canRetry(each) && (hasResult(each) || user.random.chance(0.3)));
  if (workflowRun === undefined) return;

  await create(user, {
    workflowRef: { name: workflowRun.metadata.name },
    ...randomRecovery(user, workflowRun),
  });
}

/** Returns a Retry or a Skip. */
export function randomRecovery(
  { cluster, random }: SimulatedUser,
  workflowRun: WorkflowRun,
): Omit<WorkflowActionSpec, "workflowRef"> {
  const failed = jobsOf(cluster, workflowRun).filter(({ status }) => status.phase === "Failed");
  const skips = cluster.faults.random("skips");
  if (failed.length === 0 || skips.chance(0.8)) return { action: "Retry", retry: randomRetry(random, workflowRun) };

  const { key, spec } = skips.pick(failed);
  const called = cluster.lastVersion(workflows, spec.uses ?? "")?.spec;
  return { action: "Skip", skip: generateSkip(skips, key, outputNames(spec, called)) };
}

function randomRetry(random: RandomStream, { spec, status }: WorkflowRun): NonNullable<WorkflowActionSpec["retry"]> {
  const all = Object.keys(status?.jobs ?? {});
  const failed = all.filter((id) => status?.jobs?.[id]?.phase === "Failed");
  // Only generated Workflows declare the inputs that a generated Retry sets.
  const hasInputs = "text" in (spec.inputs ?? {});
  // Aim at jobs that can keep steps or a child run, at one instance of a matrix whose other instances did not finish,
  // and at approvals for other inputs.
  const halfDone = failed.find((id) => status?.jobs?.[id]?.steps?.[0]?.phase === "Succeeded");
  if (halfDone !== undefined && random.chance(0.7))
    return { nodeFieldSelector: `name=${halfDone}`, fromFailedStep: true };
  if (failed.some((id) => status?.jobs?.[id]?.workflowRunName) && random.chance(0.5)) return {};

  const instances = failed.filter((id) => id.includes("."));
  if (instances.length > 0 && random.chance(0.5)) return { nodeFieldSelector: `name=${random.pick(instances)}` };

  const isApproved = Object.values(status?.jobs ?? {}).some(
    ({ phase, steps }) => phase === "Succeeded" && steps?.some(({ name }) => /^(gate|approval)/.test(name)),
  );
  if (isApproved && hasInputs && random.chance(0.5))
    return { inputs: { text: random.pick(["green", "blue"]), count: random.int(1, 3) } };
  return generateRetry(random, { all, failed, hasInputs });
}

/** Deletes an action, before or after it completes. */
export async function deleteAction(user: SimulatedUser): Promise<void> {
  const action = user.any(workflowActions);
  if (action !== undefined) await user.delete(workflowActions, action.metadata.name);
}

/** Changes the fields of the spec that must have no effect on a started run. */
export async function changeSpec(user: SimulatedUser): Promise<void> {
  const workflowRun = user.any(workflowRuns, isOpen);
  if (workflowRun === undefined) return;

  const { random } = user;
  const spec = random.chance(0.8) ? { suspend: random.chance(0.5) } : { shutdown: random.pick(["Stop", "Terminate"]) };
  await user.patch(workflowRuns, workflowRun.metadata.name, { spec });
}

/** Resumes work that is waiting for a user. */
export async function resumeAll(user: SimulatedUser): Promise<void> {
  const { random } = user;
  for (const workflowRun of user.cluster.objects(workflowRuns).filter(isOpen)) {
    if (random.chance(0.8)) await create(user, { workflowRef: { name: workflowRun.metadata.name }, action: "Resume" });
    if (!random.chance(0.5)) continue;

    const resume = { nodeFieldSelector: "type=Gate", outputParameters: { ok: "yes" } };
    await create(user, { workflowRef: { name: workflowRun.metadata.name }, action: "Resume", resume });
  }

  // Neither request suits a run in which one gate requires an output and another gate has none.
  await answerGate(user);
}

function target(user: SimulatedUser): WorkflowRun | undefined {
  const which = user.random.weighted({ open: 12, ended: 5, missing: 0.5 });
  if (which === "missing") return undefined;
  return user.any(workflowRuns, (workflowRun) => isOpen(workflowRun) === (which === "open")) ?? user.any(workflowRuns);
}

async function submitAction(user: SimulatedUser, workflowRun: WorkflowRun | undefined): Promise<void> {
  const { random } = user;
  const { name = "flow-none", uid } = workflowRun?.metadata ?? {};
  const pin = random.weighted({ none: 6, right: 3, wrong: 0.5 });
  const workflowRef = {
    name,
    ...(pin === "right" && uid !== undefined && { uid }),
    ...(pin === "wrong" && { uid: foreignUid }),
  };
  const jobs = Object.keys(workflowRun?.status?.jobs ?? {});
  await create(user, { workflowRef, ...randomActionSpec(random, jobs) });
}

async function create(user: SimulatedUser, spec: WorkflowActionSpec): Promise<void> {
  const name = user.name("act");
  const requesterMetadata = user.random.chance(0.3)
    ? { annotations: { [annotations.creator]: `${name}@example.org` } }
    : {};
  // The webhook records the requester, unless it is down.
  const random = user.cluster.faults.random("requesters");
  const requester = random.chance(0.9) && { requester: { username: random.pick(["alice", "alice", "bob"]) } };
  await user.create(workflowActions, { metadata: { name, ...requesterMetadata }, spec: { ...spec, ...requester } });
}

function randomActionSpec(random: RandomStream, jobs: readonly string[]): Omit<WorkflowActionSpec, "workflowRef"> {
  const action = random.weighted({ Suspend: 4, Resume: 8, Stop: 2.5, Terminate: 0.8, Retry: 2, Rewind: 0.2 });
  switch (action) {
    case "Resume": {
      if (random.chance(0.5)) return { action };

      const outputParameters = { [random.chance(0.9) ? "ok" : "unknown"]: random.pick(["yes", "no", "maybe"]) };
      const nodeFieldSelector = selector(random, jobs);
      return { action, resume: { nodeFieldSelector, ...(random.chance(0.6) && { outputParameters }) } };
    }
    case "Stop":
      return {
        action,
        ...(random.chance(0.5) && {
          stop: { message: "not needed", ...(random.chance(0.6) && { nodeFieldSelector: selector(random, jobs) }) },
        }),
      };
    case "Retry": {
      if (random.chance(0.6)) return { action };

      const restartSuccessful = random.chance(0.5);
      return { action, retry: { nodeFieldSelector: selector(random, jobs), restartSuccessful } };
    }
    default:
      return { action };
  }
}

function selector(random: RandomStream, jobs: readonly string[]): string {
  const job = jobs.length === 0 ? "job1" : random.pick(jobs);
  return random.pick([`job=${job}`, `name=${job}/gate1`, "type=Gate", "phase=Suspended", `job!=${job}`, "nmae=gate"]);
}
