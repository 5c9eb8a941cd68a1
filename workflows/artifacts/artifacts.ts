import { describeStore, storeLocations } from "#api/artifacts/store-location.ts";
import type { ArtifactRef } from "#api/kinds/artifact-ref.ts";
import type { RunArtifactInput } from "#api/kinds/run-inputs.ts";
import type { RuntimeSpec } from "#api/kinds/runtime.ts";
import type { JobStatus } from "#api/kinds/workflow-run.ts";
import { listOf } from "../compile/field-error.ts";
import { type ArtifactSource, checkArtifactName, isFromJob, matchesPattern } from "../compile/references.ts";
import { type ContextValues, evaluateTemplate } from "../expressions/evaluate.ts";
import { instanceKey } from "../matrix/matrix.ts";
import { chainOf, type JobPlan, type RunValues, runsOnOf, stepsOf } from "../plan.ts";
import { downloadLimitError } from "../runs/run-size.ts";
import { instanceStatuses, memberOf, outcomeOf } from "../values/values.ts";

type Jobs = Readonly<Record<string, JobStatus>> | undefined;

export interface ArtifactFailure {
  readonly ok: false;
  readonly reason: "ArtifactMissing" | "ArtifactAmbiguous" | "ExpressionFailed";
  readonly message: string;
}

/** The inputs of each step that downloads artifacts, by step name. */
export type ArtifactInputs =
  | { readonly ok: true; readonly inputs: ReadonlyMap<string, readonly RunArtifactInput[]> }
  | ArtifactFailure;

const failure = (reason: ArtifactFailure["reason"], message: string): ArtifactFailure => ({
  ok: false,
  reason,
  message,
});

/**
 * Resolves all artifacts that a job's steps download, before its first Run. The producers have finished, so a missing
 * artifact fails the job immediately, with a message that lists the available artifacts.
 *
 * @param jobs `status.jobs` of the WorkflowRun
 * @param values the `needs`, `inputs`, `run` and `matrix` contexts, for names with expressions
 */
export function resolveArtifacts(job: JobPlan, jobs: Jobs, values: ContextValues): ArtifactInputs {
  const inputs = new Map<string, RunArtifactInput[]>();
  for (const step of stepsOf(job)) {
    const taken: RunArtifactInput[] = [];
    for (const reference of step.artifacts) {
      const found = resolveReference(reference, `step "${step.name}"`, jobs, values, job.undoes);
      if ("ok" in found) return found;

      taken.push(...found);
    }

    const tooLarge = downloadLimitError(`step "${step.name}"`, taken.length, Buffer.byteLength(JSON.stringify(taken)));
    if (tooLarge !== undefined) return failure(tooLarge.reason, `${tooLarge.message}. ${tooLarge.advice}`);
    if (taken.length > 0) inputs.set(step.name, taken);
  }

  return { ok: true, inputs };
}

/**
 * Selects from what a job's successful steps have stored, however the job ended, such as the state that a cleanup job
 * needs. A named artifact must exist, and a pattern may match nothing.
 *
 * @param undoes the jobs whose work the downloading job reverses
 */
export function resolveReference(
  source: ArtifactSource,
  step: string,
  jobs: Jobs,
  values: ContextValues,
  undoes: readonly string[] = [],
): RunArtifactInput[] | ArtifactFailure {
  if (!isFromJob(source)) {
    // An optional input that was omitted is an empty string.
    const ref = memberOf(values.inputs as RunValues["inputs"], source.input);
    return typeof ref === "object" ? [{ ref, path: source.path }] : [];
  }

  const { job: producer, name: template, isPattern, perInstance, path } = source;
  const evaluated = evaluateTemplate(template, values);
  const problem = evaluated.ok ? checkArtifactName(evaluated.value)?.message : evaluated.message;
  if (!evaluated.ok || problem !== undefined)
    return failure("ExpressionFailed", `${step} needs an artifact from job "${producer}": ${problem}`);
  if (perInstance)
    return gatherInstances({ producer, name: evaluated.value, isPattern, path }, step, jobs, undoes.includes(producer));

  const status = memberOf(jobs, producer) ?? { phase: "Waiting" };
  const describeNeed = (name: string) => `${step} needs artifact "${name}" from job "${producer}"`;
  const outcomeClause = status.phase === "Succeeded" ? "" : `did not succeed (${status.phase}) and `;
  const sources = sourcesOf(producer, status, jobs);
  const availableNames = [...new Set(sources.flatMap(({ artifacts }) => Object.keys(artifacts)))].sort();
  const inputs: RunArtifactInput[] = [];
  for (const name of isPattern
    ? availableNames.filter((candidate) => matchesPattern(candidate, evaluated.value))
    : [evaluated.value]) {
    const [found, second] = sources.filter((source) => memberOf(source.artifacts, name) !== undefined);
    const ref = memberOf(found?.artifacts, name);
    if (found === undefined || ref === undefined)
      return failure(
        "ArtifactMissing",
        `${describeNeed(name)}, which ${outcomeClause}did not produce it (available artifacts: ${listOf(availableNames)})`,
      );
    if (second !== undefined)
      return failure(
        "ArtifactAmbiguous",
        `${describeNeed(name)}, but jobs "${found.id}" and "${second.id}" both produced an artifact with that name; to download from every instance in a step, use jobs.${producer}.instances.*.artifacts${isPattern ? "" : `.${name}`}`,
      );

    inputs.push({ ref, path: isPattern ? `${path}/${name}` : path });
  }

  return inputs;
}

/**
 * Selects artifacts from every instance of a matrix. A name is required of the instances that succeeded. It leaves
 * out the other instances, whose files may be incomplete, unless the job undoes the matrix. The directories have three
 * digits, so that they sort in the order of the matrix.
 */
function gatherInstances(
  { producer, name, isPattern, path }: { producer: string; name: string; isPattern: true | undefined; path: string },
  step: string,
  jobs: Jobs,
  isUndone: boolean,
): RunArtifactInput[] | ArtifactFailure {
  const inputs: RunArtifactInput[] = [];
  for (const [index, instance] of instanceStatuses(jobs, producer).entries()) {
    const stored = Object.keys(instance.artifacts ?? {}).sort();
    // A job that undoes the matrix must also remove what a failed instance has created.
    const isIncluded = isPattern || outcomeOf(instance) === "success" || (isUndone && stored.includes(name));
    if (!isIncluded) continue;

    for (const selected of isPattern ? stored.filter((each) => matchesPattern(each, name)) : [name]) {
      const ref = memberOf(instance.artifacts, selected);
      if (ref === undefined) {
        const message = `${step} needs artifact "${name}" from job "${instanceKey(producer, index)}", which did not produce it (available artifacts: ${listOf(stored)}); if the artifact is optional, use pattern`;
        return failure("ArtifactMissing", message);
      }

      inputs.push({ ref, path: `${path}/${String(index).padStart(3, "0")}/${selected}` });
    }
  }

  return inputs;
}

/** Returns the holders of a job's artifacts, which are the job itself or its matrix instances. */
function sourcesOf(id: string, { artifacts = {}, instances = 0 }: JobStatus, jobs: Jobs) {
  if (instances === 0) return [{ id, artifacts }];

  const keys = Array.from({ length: instances }, (_, index) => instanceKey(id, index));
  return keys.map((key) => ({ id: key, artifacts: memberOf(jobs, key)?.artifacts ?? {} }));
}

/** A Runtime's name and artifact store. */
export interface StoreOwner {
  readonly name: string;
  readonly spec: Pick<RuntimeSpec, "artifactStore">;
}

/**
 * Returns why a Runtime cannot read the artifacts of another Runtime, or undefined if it can. Both must use the same
 * driver and location, but their credentials may differ.
 */
export function storeMismatch(producer: StoreOwner, consumer: StoreOwner): string | undefined {
  const from = producer.spec.artifactStore;
  const to = consumer.spec.artifactStore;
  if (from === undefined) return `Runtime "${producer.name}" has no artifactStore`;
  if (to === undefined) return `Runtime "${consumer.name}" has no artifactStore`;

  const a = describeStore(from);
  const b = describeStore(to);
  if (a === b) return undefined;
  return `Runtimes "${producer.name}" and "${consumer.name}" use different artifact stores: ${a} and ${b}`;
}

/**
 * Returns why a Runtime cannot read an artifact, judging by the artifact's location, or undefined if the location
 * matches.
 */
export function whyUnreadable({ driver, location }: ArtifactRef, { name, spec }: StoreOwner): string | undefined {
  const store = spec.artifactStore;
  if (store === undefined) return `Runtime "${name}" has no artifactStore`;
  if (store.driver !== driver)
    return `the artifact was stored with driver ${driver}, while Runtime "${name}" uses driver ${store.driver}`;

  const { container: what, containerOf } = storeLocations[driver];
  const at = containerOf(location);
  const storeContainer = containerOf(store);
  // A reference need not name the claim.
  return at === undefined || at === storeContainer
    ? undefined
    : `the artifact is in ${what} ${at}, while Runtime "${name}" uses ${what} ${storeContainer}`;
}

/**
 * Compares the artifact stores of a job's producers with the store of the job's Runtime, before any of its Runs exist.
 * If matrix instances may use different Runtimes, the artifacts' locations are compared instead.
 *
 * @param consumer the job's Runtime; a missing Runtime is not a mismatch, because its Runs wait for it
 * @param runtimeOf looks up a Runtime by name
 * @param inputs the artifacts that the job downloads
 */
export function checkStores(
  job: JobPlan,
  consumer: StoreOwner | undefined,
  jobs: ReadonlyMap<string, JobPlan>,
  runtimeOf: (name: string) => StoreOwner | undefined,
  inputs: Iterable<readonly RunArtifactInput[]> = [],
): { readonly reason: "ArtifactStoreMismatch"; readonly message: string } | undefined {
  if (consumer === undefined) return undefined;

  const producers = new Set(
    stepsOf(job).flatMap((step) => step.artifacts.filter(isFromJob).map((artifact) => artifact.job)),
  );
  for (const id of producers) {
    const from = jobs.get(id);
    // A job with a container may have run on either of two Runtimes, so only its artifacts show the store.
    const producer = from && !chainOf(from)?.host ? runtimeOf(runsOnOf(from)) : undefined;
    const mismatch = producer && storeMismatch(producer, consumer);
    if (mismatch === undefined) continue;

    const message = `job "${job.id}" needs artifacts from job "${id}", but ${mismatch}`;
    return { reason: "ArtifactStoreMismatch", message };
  }

  for (const { ref } of [...inputs].flat()) {
    const why = whyUnreadable(ref, consumer);
    if (why === undefined) continue;
    return { reason: "ArtifactStoreMismatch", message: `job "${job.id}" needs artifact "${ref.name}", but ${why}` };
  }

  return undefined;
}
