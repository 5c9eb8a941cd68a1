/**
 * Finds the stored artifacts that the next attempt of a run would use, and how to replace those that are unavailable.
 */
import { type ArtifactLifetime, artifactState, jobArtifacts, lifetimeOf } from "#api/artifacts/expiry.ts";
import type { ArtifactRef } from "#api/kinds/artifact-ref.ts";
import type { JobStatus, WorkflowRun } from "#api/kinds/workflow-run.ts";
import type { ReusedArtifact, ReusedArtifacts } from "#machines/workflow-action/expired-artifacts.ts";
import { type ArtifactUse, artifactUses, useOf } from "../artifacts/artifact-uses.ts";
import { instanceKey } from "../matrix/matrix.ts";
import type { JobPlan } from "../plan.ts";
import type { Rerun } from "../retry/job-work.ts";
import { instanceKeys } from "../retry/job-work.ts";
import { maxLevels } from "../templates/uses.ts";
import { memberOf } from "../values/values.ts";
import type { AttemptPlan } from "./attempt.ts";
import { calledRunOf } from "./kept-calls.ts";
import { planRetry } from "./plan-attempt.ts";

/** A longer selector would not fit into the message. */
const maxSelectorLength = 200;

export function reusedArtifactFacts(attempt: AttemptPlan): Omit<ReusedArtifacts, "now"> {
  const lifetime = lifetimeOf(attempt.context.run);
  const reusedArtifacts = [...reusedIn(attempt, lifetime)];
  return { reusedArtifacts, repeatCommand: repeatCommand(attempt, reusedArtifacts, lifetime) };
}

function* reusedIn(attempt: AttemptPlan, lifetime: ArtifactLifetime): Generator<ReusedArtifact> {
  const { plan, set, now } = attempt.context;
  function* reusedBy(consumer: string, uses: readonly ArtifactUse[]): Generator<ReusedArtifact> {
    for (const use of uses) {
      for (const ref of keptArtifacts(attempt, use).filter(({ name }) => use.matches(name)))
        yield { name: ref.name, state: artifactState(ref, lifetime, now), consumer, producer: use.producer };
    }
  }

  for (const job of plan.jobs.values()) {
    const rerun = set.get(job.id);
    if (rerun !== undefined) yield* reusedBy(job.id, artifactUses(withoutKeptSteps(job, rerun, attempt)));
  }

  for (const [id, child] of attempt.keptCalls) {
    const [caller = id] = id.split(".");
    for (const reused of reusedIn(child, lifetime))
      yield { ...reused, consumer: `${id}/${reused.consumer}`, producer: caller };
  }
}

/** Removes the steps that no instance of a job will run again. A job's own `retry` would repeat every step. */
function withoutKeptSteps(job: JobPlan, rerun: Rerun, { keptSteps }: AttemptPlan): JobPlan {
  if (job.work.kind !== "steps" || job.retry !== undefined) return job;

  const ids = rerun === "all" ? [job.id] : rerun.flatMap(({ runs }, index) => (runs ? instanceKey(job.id, index) : []));
  const isKept = (index: number): boolean =>
    ids.length > 0 && ids.every((id) => (keptSteps.get(id)?.steps[index]?.phase ?? "Waiting") !== "Waiting");
  return { ...job, work: { ...job.work, steps: job.work.steps.filter(({ index }) => !isKept(index)) } };
}

/** Returns the artifacts of a job that the next attempt does not produce again. */
function keptArtifacts(
  attempt: AttemptPlan,
  { producer, seesCalledRuns }: Omit<ArtifactUse, "matches">,
): ArtifactRef[] {
  const { context, nextJobs, keptCalls, keptSteps } = attempt;
  const { jobs, calledRuns = [] } = context;
  const ids = new Set([producer, ...instanceKeys(jobs, producer), ...instanceKeys(nextJobs, producer)]);
  return [...ids].flatMap((id) => {
    const child = keptCalls.get(id);
    if (child !== undefined) return keptByCall(child, seesCalledRuns);

    const job = memberOf(keptSteps.has(id) ? jobs : nextJobs, id);
    const jobArtifacts = Object.values(job?.artifacts ?? {});
    return seesCalledRuns ? [...jobArtifacts, ...calledArtifacts(job, calledRuns, 1)] : jobArtifacts;
  });
}

/** Returns the artifacts that a continued child run keeps, under the names by which its caller sees them. */
function keptByCall(child: AttemptPlan, seesCalledRuns: boolean): ArtifactRef[] {
  const { jobs, artifactOutputs = [] } = child.context.plan;
  const returned = [...artifactOutputs].flatMap(([name, reference]) => {
    const use = useOf(reference);
    return keptArtifacts(child, use).flatMap((ref) => (use.matches(ref.name) ? { ...ref, name } : []));
  });
  if (!seesCalledRuns) return returned;

  const candidates = [...jobs.keys()].flatMap((producer) => keptArtifacts(child, { producer, seesCalledRuns }));
  return [...returned, ...candidates];
}

function calledArtifacts(job: JobStatus | undefined, calledRuns: readonly WorkflowRun[], level: number): ArtifactRef[] {
  const called = level < maxLevels ? calledRunOf(job, calledRuns) : undefined;
  if (called === undefined) return [];

  const below = Object.values(called.status?.jobs ?? {}).flatMap((calledJob) =>
    calledArtifacts(calledJob, calledRuns, level + 1),
  );
  return [...jobArtifacts(called), ...below];
}

/** A repeated producer can need further unavailable artifacts, so this plans Retries until one would be accepted. */
function repeatCommand(
  { context }: AttemptPlan,
  reused: readonly ReusedArtifact[],
  lifetime: ArtifactLifetime,
): string {
  const { run, plan } = context;
  const producers = new Set<string>();
  const others = () => plan.order.filter((id) => !producers.has(id));
  let missing = unavailableProducers(reused);
  while (!missing.isSubsetOf(producers)) {
    for (const id of missing) producers.add(id);
    const selector = others().map((value) => ({ field: "job" as const, equal: false, value }));
    const result = planRetry(run, plan, { restartSuccessful: true }, selector, context);
    if (result.ok) missing = unavailableProducers([...reusedIn(result.attempt, lifetime)]);
  }

  if (producers.size === 0) return "";

  const { name, namespace } = run.metadata;
  const command = `krt workflow retry ${name}${namespace === undefined ? "" : ` -n ${namespace}`}`;
  // A Retry repeats the dependents of a job anyway.
  const first = [...producers].filter((id) => !plan.jobs.get(id)?.ancestors.some((each) => producers.has(each)));
  if (first.length === 1) return `${command} --job ${first[0]}`;

  // The terms of a selector must all match, so it can select several jobs only by excluding the others.
  const selector = others()
    .map((id) => `job!=${id}`)
    .join(",");
  if (selector === "" || selector.length > maxSelectorLength) return `${command} --all-jobs`;
  return `${command} --restart-successful --node-field-selector '${selector}'`;
}

const unavailableProducers = (reused: readonly ReusedArtifact[]): Set<string> =>
  new Set(reused.filter(({ state }) => state !== "Available").map(({ producer }) => producer));
