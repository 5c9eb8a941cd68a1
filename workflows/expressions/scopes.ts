import { hasFirstRules } from "#api/workflows/rules-version.ts";
import type { InputPlan } from "../inputs/inputs.ts";
import {
  envContext,
  inputsContext,
  jobContext,
  jobsContext,
  type KnownStep,
  matrixContext,
  type NeededJob,
  needsContext,
  runContext,
  scheduledRunContext,
  startingRunContext,
  stepsContext,
  strategyContext,
} from "./contexts.ts";
import type { Shape } from "./shape.ts";

/** The types of the values that a workflow declares, by name. */
export interface DeclaredTypes {
  readonly inputs: ReadonlyMap<string, InputPlan>;
  /** The keys of the matrix for which an instance has a Boolean. */
  readonly booleanMatrixKeys?: readonly string[];
}

/** Returns undefined for a run that started before 0.7.0, whose expressions are not checked. */
export const declaredTypes = (
  inputs: DeclaredTypes["inputs"],
  rules: { readonly rulesVersion?: number | undefined },
): DeclaredTypes | undefined => (hasFirstRules(rules) ? undefined : { inputs });

/** The names and functions that expressions in one field may use. */
export interface Scope {
  /** The contexts by name, e.g. `steps` and `needs`. */
  readonly contexts: ReadonlyMap<string, Shape>;
  /** Whether success(), failure(), always() and cancelled() may be called. As on GitHub, only an `if` allows them. */
  readonly status: boolean;
  /** Whether hashFiles() may be called. The step runner must evaluate the field, because only the Pod has the files. */
  readonly files?: boolean;
  /** Describes the field for messages, such as `the if of a job`. */
  readonly location: string;
  /** Enables the rules that keep `false` from counting as true. Absent in a run that started before 0.7.0. */
  readonly types?: DeclaredTypes | undefined;
}

const scopeWith =
  (types?: DeclaredTypes) =>
  (location: string, contexts: Readonly<Record<string, Shape | undefined>>, status = false): Scope => {
    const available = Object.entries(contexts).flatMap(([name, shape]) =>
      shape === undefined ? [] : [[name, shape] as const],
    );
    return { contexts: new Map(available), status, location, types };
  };

const untypedScope = scopeWith();

/** The scopes of a workflow's fields outside its jobs. */
export function workflowScopes(inputs: readonly string[], jobs: readonly NeededJob[], types?: DeclaredTypes) {
  const scope = scopeWith(types);
  const baseContexts = { inputs: inputsContext(inputs), run: runContext };
  return {
    env: scope("a workflow's env", baseContexts),
    head: scope("a workflow's run-name or concurrency", { ...baseContexts, run: startingRunContext }),
    outputs: scope("a workflow's outputs", { ...baseContexts, jobs: jobsContext(jobs) }),
  };
}

export const installScope: Scope = untypedScope("source.install.env", {});

/** The `run` context is not available, because it would let a Retry switch the code without a change to the inputs. */
export const gitRefScope = (inputs: readonly string[]): Scope =>
  untypedScope("a Git source", { inputs: inputsContext(inputs) });

export const scheduleScope: Scope = untypedScope("a schedule's inputs", { run: scheduledRunContext });

/** The scopes of the steps in a job or an Action. */
export interface StepScopes {
  /** The scope of `if`, which is evaluated before the step's own variables. */
  readonly condition: Scope;
  readonly env: Scope;
  /** `run`, `with` and everything else. */
  readonly rest: Scope;
}

export interface JobScopes {
  readonly condition: Scope;
  readonly strategy: Scope;
  /** `env`, `runs-on`, `with` and `continue-on-error`. */
  readonly head: Scope;
  /** @param variables the step's own variables */
  step(index: number, variables: readonly string[]): StepScopes;
  readonly outputs: Scope;
}

export interface JobScopeOptions {
  readonly job: string;
  /** Ids of all jobs, for messages. */
  readonly jobs: readonly string[];
  /** Direct needs of the job. */
  readonly needs: readonly NeededJob[];
  readonly inputs: readonly string[];
  readonly steps: readonly KnownStep[];
  /** Variables of the workflow and of the job. */
  readonly variables: readonly string[];
  /** The job's matrix, if it has one, with its keys if they are known. */
  readonly matrix: { readonly keys: readonly string[] | undefined } | undefined;
  readonly types?: DeclaredTypes | undefined;
}

/** The scopes of a job's fields, with the contexts that GitHub provides in each. `jobs` is an alias for `needs`. */
export function jobScopes(options: JobScopeOptions): JobScopes {
  const scope = scopeWith(options.types);
  const needs = needsContext(options.job, options.jobs, options.needs);
  const first = { needs, jobs: needs, inputs: inputsContext(options.inputs), run: runContext };
  const { matrix } = options;
  const instance =
    matrix === undefined ? first : { ...first, matrix: matrixContext(matrix.keys), strategy: strategyContext };
  const stepsAt = stepsContext(options.steps);
  return {
    condition: scope("a job's if condition", first, true),
    strategy: scope("a job's strategy", first),
    head: scope("this job field", instance),
    step: stepScopes({ ...instance, job: jobContext }, options.variables, stepsAt, options.types),
    outputs: scope("a job's outputs", {
      ...instance,
      job: jobContext,
      env: envContext(options.variables),
      steps: stepsAt(options.steps.length),
    }),
  };
}

/** The scopes of an Action's fields. An Action sees nothing of the calling job except the inputs passed in `with`. */
export function actionScopes(
  inputs: readonly string[],
  steps: readonly KnownStep[],
  variables: readonly string[],
  types?: DeclaredTypes,
) {
  const scope = scopeWith(types);
  const baseContexts = { inputs: inputsContext(inputs), run: runContext, job: jobContext };
  const stepsAt = stepsContext(steps);
  return {
    env: scope("an Action's env", baseContexts),
    step: stepScopes(baseContexts, variables, stepsAt, types),
    outputs: scope("an Action's outputs", {
      ...baseContexts,
      env: envContext(variables),
      steps: stepsAt(steps.length),
    }),
  };
}

/** Most steps have few expressions or none, so each scope is built lazily. */
function stepScopes(
  baseContexts: Readonly<Record<string, Shape>>,
  variables: readonly string[],
  stepsAt: (index: number) => Shape,
  types: DeclaredTypes | undefined,
): JobScopes["step"] {
  const scope = scopeWith(types);
  const outer = envContext(variables);
  return (index, own) => {
    const before = () => ({ ...baseContexts, env: outer, steps: stepsAt(index) });
    return {
      get condition() {
        return scope("a step's if condition", before(), true);
      },
      get env() {
        return scope("a step's env", before());
      },
      get rest() {
        const env = own.length === 0 ? outer : envContext([...new Set([...variables, ...own])]);
        return scope("a step", { ...before(), env });
      },
    };
  };
}
