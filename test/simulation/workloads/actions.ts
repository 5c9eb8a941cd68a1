import type { WorkflowActionSpec } from "#api/kinds/workflow-action.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { annotations } from "#api/labels.ts";
import { workflowActions, workflowRuns, workflows } from "#api/resources.ts";
import { hasEnded } from "#api/workflows/phases.ts";
import { generateRetry, generateSkip } from "#test/workflows/generator/retry.ts";
import { outputNames } from "#test/workflows/interpreter/skip.ts";
import type { Dice } from "../dice.ts";
import { allStepsOf, jobsOf } from "../guarantees/views.ts";
import type { Person } from "./person.ts";

/** A UID that no object has. */
const foreignUid = "00000000-0000-4000-8000-00000000abcd";

const isOpen = ({ status }: WorkflowRun) => !hasEnded(status?.phase);

/** Submits an action for a WorkflowRun, which is usually running but sometimes finished or missing. */
export async function askOnce(person: Person): Promise<void> {
  await ask(person, target(person));
}

/** Submits several conflicting actions for one run at once. */
export async function askMuch(person: Person): Promise<void> {
  const flow = target(person);
  for (let count = person.dice.int(2, 6); count > 0; count--) await ask(person, flow);
}

/** Approves or rejects a gate that is waiting, at any depth of calls. */
export async function answerGate(person: Person): Promise<void> {
  const { world, dice } = person;
  const gates = world.objects(workflowRuns).flatMap((flow) =>
    jobsOf(world, flow).flatMap((job) =>
      allStepsOf(world, job)
        .filter(({ spec, status }) => spec.suspend !== undefined && status.phase === "Suspended")
        .map(({ spec, status }) => ({
          name: flow.metadata.name,
          hasOutputs: spec.suspend?.outputs !== undefined,
          nodeFieldSelector: `name=${job.key}/${status.name}`,
        })),
    ),
  );
  if (gates.length === 0) return;
  const { name, hasOutputs, nodeFieldSelector } = dice.pick(gates);
  const answer = dice.chance(0.7)
    ? {
        action: "Resume",
        resume: {
          nodeFieldSelector,
          ...(hasOutputs && { outputParameters: { ok: dice.weighted({ yes: 4, no: 4, maybe: 1 }) } }),
        },
      }
    : { action: "Stop", stop: { nodeFieldSelector } };
  await create(person, { workflowRef: { name }, ...answer });
}

/** Retries a finished run. A run with a successful job is preferred, because it has a result to keep. */
export async function retryRun(person: Person): Promise<void> {
  const canRetry = (flow: WorkflowRun) =>
    !isOpen(flow) && !flow.metadata.ownerReferences && (flow.status?.attempt ?? 1) < 4;
  const hasResult = ({ status }: WorkflowRun) =>
    Object.values(status?.jobs ?? {}).some(({ phase }) => phase === "Succeeded");
  const flow = person.any(workflowRuns, (each) => canRetry(each) && (hasResult(each) || person.dice.chance(0.3)));
  if (flow === undefined) return;
  await create(person, {
    workflowRef: { name: flow.metadata.name },
    ...randomRecovery(person, flow),
  });
}

/** Returns a Retry or a Skip. */
export function randomRecovery({ world, dice }: Person, flow: WorkflowRun): Omit<WorkflowActionSpec, "workflowRef"> {
  const failed = jobsOf(world, flow).filter(({ status }) => status.phase === "Failed");
  const skips = world.faults.dice("skips");
  if (failed.length === 0 || skips.chance(0.8)) return { action: "Retry", retry: randomRetry(dice, flow) };
  const { key, spec } = skips.pick(failed);
  const called = world.lastVersion(workflows, spec.uses ?? "")?.spec;
  return { action: "Skip", skip: generateSkip(skips, key, outputNames(spec, called)) };
}

function randomRetry(dice: Dice, { spec, status }: WorkflowRun): NonNullable<WorkflowActionSpec["retry"]> {
  const all = Object.keys(status?.jobs ?? {});
  const failed = all.filter((id) => status?.jobs?.[id]?.phase === "Failed");
  // Only generated Workflows declare the inputs that a generated Retry sets.
  const hasInputs = "text" in (spec.inputs ?? {});
  // Aim at jobs that can keep steps or a child run, at one instance of a matrix whose other instances did not finish, and at approvals for other inputs.
  const halfDone = failed.find((id) => status?.jobs?.[id]?.steps?.[0]?.phase === "Succeeded");
  if (halfDone !== undefined && dice.chance(0.7))
    return { nodeFieldSelector: `name=${halfDone}`, fromFailedStep: true };
  if (failed.some((id) => status?.jobs?.[id]?.workflowRunName) && dice.chance(0.5)) return {};
  const instances = failed.filter((id) => id.includes("."));
  if (instances.length > 0 && dice.chance(0.5)) return { nodeFieldSelector: `name=${dice.pick(instances)}` };
  const isApproved = Object.values(status?.jobs ?? {}).some(
    ({ phase, steps }) => phase === "Succeeded" && steps?.some(({ name }) => /^(gate|approval)/.test(name)),
  );
  if (isApproved && hasInputs && dice.chance(0.5))
    return { inputs: { text: dice.pick(["green", "blue"]), count: dice.int(1, 3) } };
  return generateRetry(dice, { all, failed, hasInputs });
}

/** Deletes an action, before or after it completes. */
export async function deleteAction(person: Person): Promise<void> {
  const action = person.any(workflowActions);
  if (action !== undefined) await person.delete(workflowActions, action.metadata.name);
}

/** Uses the legacy method of changing the spec. */
export async function changeSpec(person: Person): Promise<void> {
  const flow = person.any(workflowRuns, isOpen);
  if (flow === undefined) return;
  const { dice } = person;
  const spec = dice.chance(0.8) ? { suspend: dice.chance(0.5) } : { shutdown: dice.pick(["Stop", "Terminate"]) };
  await person.patch(workflowRuns, flow.metadata.name, { spec });
}

/** Resumes work that is waiting for a person. */
export async function resumeAll(person: Person): Promise<void> {
  const { dice } = person;
  for (const flow of person.world.objects(workflowRuns).filter(isOpen)) {
    if (dice.chance(0.8)) await create(person, { workflowRef: { name: flow.metadata.name }, action: "Resume" });
    if (!dice.chance(0.5)) continue;
    const resume = { nodeFieldSelector: "type=Gate", outputParameters: { ok: "yes" } };
    await create(person, { workflowRef: { name: flow.metadata.name }, action: "Resume", resume });
  }
  // Neither request suits a run in which one gate requires an output and another gate has none.
  await answerGate(person);
}

function target(person: Person): WorkflowRun | undefined {
  const which = person.dice.weighted({ open: 12, ended: 5, missing: 0.5 });
  if (which === "missing") return undefined;
  return person.any(workflowRuns, (flow) => isOpen(flow) === (which === "open")) ?? person.any(workflowRuns);
}

async function ask(person: Person, flow: WorkflowRun | undefined): Promise<void> {
  const { dice } = person;
  const { name = "flow-none", uid } = flow?.metadata ?? {};
  const pin = dice.weighted({ none: 6, right: 3, wrong: 0.5 });
  const workflowRef = {
    name,
    ...(pin === "right" && uid !== undefined && { uid }),
    ...(pin === "wrong" && { uid: foreignUid }),
  };
  const jobs = Object.keys(flow?.status?.jobs ?? {});
  await create(person, { workflowRef, ...wish(dice, jobs) });
}

async function create(person: Person, spec: WorkflowActionSpec): Promise<void> {
  const name = person.name("act");
  const who = person.dice.chance(0.3) ? { annotations: { [annotations.creator]: `${name}@example.org` } } : {};
  // The webhook records the requester, unless it is down.
  const dice = person.world.faults.dice("requesters");
  const requester = dice.chance(0.9) && { requester: { username: dice.pick(["alice", "alice", "bob"]) } };
  await person.create(workflowActions, { metadata: { name, ...who }, spec: { ...spec, ...requester } });
}

function wish(dice: Dice, jobs: readonly string[]): Omit<WorkflowActionSpec, "workflowRef"> {
  const action = dice.weighted({ Suspend: 4, Resume: 8, Stop: 2.5, Terminate: 0.8, Retry: 2, Rewind: 0.2 });
  switch (action) {
    case "Resume": {
      if (dice.chance(0.5)) return { action };
      const outputParameters = { [dice.chance(0.9) ? "ok" : "unknown"]: dice.pick(["yes", "no", "maybe"]) };
      const nodeFieldSelector = selector(dice, jobs);
      return { action, resume: { nodeFieldSelector, ...(dice.chance(0.6) && { outputParameters }) } };
    }
    case "Stop":
      return {
        action,
        ...(dice.chance(0.5) && {
          stop: { message: "not needed", ...(dice.chance(0.6) && { nodeFieldSelector: selector(dice, jobs) }) },
        }),
      };
    case "Retry": {
      if (dice.chance(0.6)) return { action };
      const restartSuccessful = dice.chance(0.5);
      return { action, retry: { nodeFieldSelector: selector(dice, jobs), restartSuccessful } };
    }
    default:
      return { action };
  }
}

function selector(dice: Dice, jobs: readonly string[]): string {
  const job = jobs.length === 0 ? "job1" : dice.pick(jobs);
  return dice.pick([`job=${job}`, `name=${job}/gate1`, "type=Gate", "phase=Suspended", `job!=${job}`, "nmae=gate"]);
}
