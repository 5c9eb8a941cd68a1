/**
 * Extracts the part of a definition that decides what one job computes. A change to that part makes the job run again.
 * If you are unsure about a new key, let it count, because the job would otherwise keep a wrong result.
 */

import type { JobSpec, StepSpec } from "#api/kinds/job.ts";
import type { ActionSpec, WorkflowSpec } from "#api/kinds/workflow.ts";
import { plainTriggers } from "../plain/triggers.ts";
import { memberOf } from "../values/values.ts";
import type { Definition } from "./compiled-run.ts";

/** Whether each key of a job counts. The matrix of `strategy` is compared separately. */
const jobKeys: Readonly<Record<keyof JobSpec, boolean>> = {
  "runs-on": true,
  needs: true,
  undoes: true,
  if: true,
  env: true,
  outputs: true,
  "continue-on-error": true,
  source: true,
  identity: true,
  isolation: true,
  steps: true,
  uses: true,
  batch: true,
  with: true,
  container: true,
  services: true,
  defaults: true,
  github: true,
  snapshot: true,
  permissions: true,
  environment: true,
  secrets: true,
  timeout: false,
  "timeout-minutes": false,
  retry: false,
  resources: false,
  concurrency: false,
  name: false,
  strategy: false,
};

/** Whether each key of a step counts. */
const stepKeys: Readonly<Record<keyof StepSpec, boolean>> = {
  id: true,
  name: true,
  if: true,
  env: true,
  "continue-on-error": true,
  artifacts: true,
  run: true,
  shell: true,
  "working-directory": true,
  "retention-days": true,
  uses: true,
  with: true,
  suspend: true,
  github: true,
  timeout: false,
  "timeout-minutes": false,
  retry: false,
};

const limitKeys = ["timeout", "timeout-minutes", "retry"] as const;
const batchKeys = ["parallelism", "itemTimeout", "backoffLimitPerIndex"] as const;
const runKeys = ["on", "true", "name", "run-name", "concurrency", "timeout", "ttlSecondsAfterFinished"] as const;
/** The values of inputs and the files of the source are compared separately. */
const ownKeys = ["jobs", "inputs", "outputs", "source"] as const;

function without<T extends object>(object: T, keys: readonly (keyof T)[]): object {
  return Object.fromEntries(Object.entries(object).filter(([key]) => !keys.includes(key as keyof T)));
}

function whatCounts<T extends object>(object: T, counts: Readonly<Record<keyof T, boolean>>): object {
  return Object.fromEntries(Object.entries(object).filter(([key]) => counts[key as keyof T] !== false));
}

/** The parts of a job, as JSON values. Its matrix is separate, because instances are matched by their values. */
export interface WrittenJob {
  readonly job: unknown;
  /** The settings of the workflow that apply to the job, such as `env`. */
  readonly inherited: unknown;
}

export function writtenJob(definition: Definition, id: string): WrittenJob {
  const { spec } = definition;
  const job: JobSpec = memberOf(spec.jobs, id) ?? {};
  const steps = job.steps?.map((step) => writtenStep(step, definition));
  const batch = job.batch && without(job.batch, batchKeys);

  return {
    job: { ...whatCounts(job, jobKeys), steps, batch, hasMatrix: job.strategy !== undefined },
    inherited: job.uses === undefined ? inheritedBy(job, spec) : undefined,
  };
}

export function writtenMatrix({ spec }: Definition, id: string): unknown {
  const strategy = memberOf(spec.jobs, id)?.strategy;
  return strategy && without(strategy, ["fail-fast", "max-parallel"]);
}

/** Returns the Workflows with these names, with all of their jobs. */
export function writtenWorkflows(
  { templates }: Definition,
  names: Iterable<string>,
  { withSources = true } = {},
): unknown[] {
  return Array.from(names, (name) => {
    const spec = templates.workflow(name);
    const source = withSources ? (spec?.source?.artifact?.digest ?? spec?.source?.git) : undefined;
    return spec && { ...writtenWorkflow({ spec, templates }), source };
  });
}

/**
 * Returns the limits in a job and in the Workflows that it calls, if any part has `continue-on-error`. Other limits
 * could then turn a tolerated failure into a success.
 */
export function decisiveLimits({ spec, templates }: Definition, id: string, called: readonly string[]): unknown {
  const calledJobs = called.flatMap((name) => Object.values(templates.workflow(name)?.jobs ?? {}));
  const jobs = [memberOf(spec.jobs, id) ?? {}, ...calledJobs];
  const steps = jobs.flatMap((job) => job.steps ?? []);
  const nestedSteps = steps.flatMap(({ uses }) => (uses === undefined ? [] : (templates.action(uses)?.steps ?? [])));

  const parts = [...jobs, ...steps, ...nestedSteps];
  if (!parts.some((part) => part["continue-on-error"])) return undefined;
  return [parts.map((part) => limitKeys.map((key) => part[key])), jobs.map(({ resources }) => resources)];
}

function inheritedBy({ source: share }: JobSpec, spec: WorkflowSpec): unknown {
  const source = share === "none" ? undefined : spec.source;
  return {
    ...without(spec, [...runKeys, ...ownKeys]),
    hasSource: source !== undefined,
    install: share === "files" ? undefined : source?.install,
  };
}

function writtenStep(step: StepSpec, { templates }: Pick<Definition, "templates">): unknown {
  const action = step.uses === undefined ? undefined : templates.action(step.uses);
  return { ...whatCounts(step, stepKeys), action: action && writtenAction(action) };
}

const writtenAction = (action: ActionSpec): unknown => ({
  ...action,
  steps: action.steps.map((step) => whatCounts(step, stepKeys)),
});

function writtenWorkflow(definition: Definition): object {
  const { spec } = definition;
  const { inputs, outputs, artifactOutputs } = plainTriggers(spec);
  const jobWithMatrix = (id: string) => ({ ...writtenJob(definition, id), matrix: writtenMatrix(definition, id) });
  return {
    inputs,
    outputs,
    artifactOutputs: Object.fromEntries(artifactOutputs),
    jobs: Object.fromEntries(Object.keys(spec.jobs).map((id) => [id, jobWithMatrix(id)])),
  };
}
