import type { GithubSettings } from "#api/kinds/github.ts";
import type { Trigger, WorkflowRun } from "#api/kinds/workflow-run.ts";
import { errorMessage } from "#util/error-message.ts";
import { isObject } from "#util/json.ts";
import { clip } from "#util/text.ts";
import { checkRuntimeName } from "#workflows/compile/runtime-name.ts";
import type { ContextValues } from "#workflows/expressions/evaluate.ts";
import { chainOf, type Dialect, type JobPlan, type RunValues, runsOnOf } from "#workflows/plan.ts";
import { callArguments } from "./call.ts";
import { checkEnvironment } from "./environment.ts";
import { excludedByFilter, noRunnerMessage, type Placement, placementOf } from "./placement.ts";
import type { GithubValues } from "./run-values.ts";
import { limitsOf, timeoutOf } from "./strategy.ts";

/** Adds GitHub's rules for jobs to the values of a run. */
export function withDialect(run: WorkflowRun, values: GithubValues): RunValues & GithubValues {
  const { settings, plan, idOf } = values.githubRun;
  const dialect: Dialect = {
    trigger: () => triggerOf(values),
    idOf,
    onlyJobs: run.spec.caller === undefined ? plan.onlyJobs : undefined,
    whyLeftOut(job, contexts) {
      const placement = chainOf(job) && placementIn(job, settings, contexts);
      return (
        excludedByFilter(isObject(contexts.matrix) ? contexts.matrix : {}, settings) ??
        (placement?.ok && placement.runtime === undefined ? noRunnerMessage(placement.labels) : undefined)
      );
    },
    rejection: (job, contexts) => checkEnvironment(job.github ?? {}, settings, { contexts }),
    runtimeName(job, contexts) {
      const placement = placementIn(job, settings, contexts);
      return placement.ok ? checkRuntimeName(placement.runtime ?? "") : placement;
    },
    container(job, contexts) {
      const placement = job.github?.container === undefined ? undefined : placementIn(job, settings, contexts());
      return placement?.ok && placement.host ? { runtime: placement.host, image: placement.image } : undefined;
    },
    limits: limitsOf,
    timeoutMs: timeoutOf,
    callArguments: (job, contexts) => callArguments(job, values.githubRun, contexts),
  };
  return { ...values, run: {}, dialect };
}

function triggerOf({ github: { run_number, event_name, ref, sha, actor } }: GithubValues): Trigger {
  const facts = Object.entries({ runNumber: run_number, event: event_name, ref, commit: sha, actor });
  return Object.fromEntries(facts.flatMap(([name, value]) => (value ? [[name, clip(String(value), 256)]] : [])));
}

/** Evaluates `runs-on` and `container` of a job that has steps. */
export function placementIn(
  job: JobPlan,
  settings: GithubSettings,
  contexts: ContextValues,
): ({ readonly ok: true } & Placement) | { readonly ok: false; readonly message: string } {
  try {
    const placement = placementOf(job.github ?? {}, settings, { contexts });
    return { ok: true, ...placement, runtime: runsOnOf(job) || placement.runtime };
  } catch (error) {
    return { ok: false, message: errorMessage(error) };
  }
}
