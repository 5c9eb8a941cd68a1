import { rulesVersionOf } from "#api/workflows/rules-version.ts";
import { parseTime, timestamp } from "#util/time.ts";
import { resolveArtifacts } from "#workflows/artifacts/artifacts.ts";
import { type ChildRunResult, childRun, childRunNameOf, stepRun } from "#workflows/children/run.ts";
import { workspaceNameOf } from "#workflows/children/workspace.ts";
import type { ContextValues } from "#workflows/expressions/evaluate.ts";
import { chainOf, stepsOf } from "#workflows/plan.ts";
import { runtimeLanguage } from "#workflows/script/language.ts";
import { installOf } from "#workflows/source/install.ts";
import { sourceInputs } from "#workflows/source/source.ts";
import { literalValues } from "#workflows/values/literal-values.ts";
import { memberOf } from "#workflows/values/values.ts";
import { untrustedText } from "#workflows/webhooks/untrusted-text.ts";
import { jobValuesOf } from "../job/context.ts";
import { stepResources } from "../job/resources.ts";
import { protectsTmp } from "../job/tmp.ts";
import { containerOf, getsOwnPod, runtimeNameOf } from "../job/workspace.ts";
import { inputSources } from "../run/input-sources.ts";
import type { StepContext } from "./context.ts";
import { stepRunners } from "./runners.ts";
import { outerValues, ownValues, stepEnv } from "./scope.ts";

/**
 * The first step of an Action that runs gets the artifacts for all of its steps, because files stay in the workspace.
 */
const isFirstToRun = ({ action, scope, step }: StepContext): boolean =>
  action === undefined || scope.steps.slice(0, step.index).every(({ runName }) => runName === undefined);

function callerValues(context: StepContext): ContextValues[] {
  const outer = context.action && outerValues(context.action.scope);
  const runInputs = inputSources(context);
  return outer?.ok ? [outer.values, ...runInputs] : runInputs;
}

/** Returns the fields that determine the name of a step's child Run. */
function identityOf({ run, job, jobStatus, step, action }: StepContext, collision = 0) {
  return { owner: run, job: job.id, jobAttempt: jobStatus.attempt ?? 1, step, parent: action?.step.name, collision };
}

export const runNameOf = (context: StepContext, collision: number): string =>
  childRunNameOf(identityOf(context, collision));

/** Builds a step's child Run. */
export function buildRun(context: StepContext): ChildRunResult {
  const { run, job, jobs, jobStatus, step, stepStatus, scope } = context;
  const parent = context.action?.step;
  const runtime = runtimeNameOf(context);
  if (!runtime.ok) return { ok: false, reason: "ExpressionFailed", message: `runs-on: ${runtime.message}` };

  const resolvedResources = stepResources(context, runtime.value);
  if (!resolvedResources.ok) return { ...resolvedResources, reason: "ExpressionFailed" };

  const sequence = (parent?.index ?? 0) + step.index;
  const child = {
    ...identityOf(context, stepStatus.collision),
    runtime: runtime.value,
    resources: resolvedResources.resources,
    identity: chainOf(job)?.identity,
    maskedKeys: job.maskedKeys,
    deniesTmp: protectsTmp(context, runtime.value) && !getsOwnPod(context, runtime.value),
    sequence,
    queueTime: sequence === 0 ? queueTimeOf(context) : undefined,
    handoffSeconds: handoffSecondsOf(context),
    workspace: workspaceNameOf(run, job.id, jobStatus),
  };
  const artifacts = resolveArtifacts(job, jobs, jobValuesOf(context));
  if (!artifacts.ok) return artifacts;

  const downloads = isFirstToRun(context) ? (artifacts.inputs.get((parent ?? step).name) ?? []) : [];
  const listed = [...sourceInputs(context), ...downloads];
  const built = stepRunners[step.work.kind]?.runSpec(context, step.work, runtime.value);
  if (built !== undefined) {
    if (!built.ok) return built;

    const artifactInputs = [...listed, ...(built.spec.artifactInputs ?? [])];
    return { ok: true, run: stepRun(child, { ...built.spec, ...(artifactInputs.length > 0 && { artifactInputs }) }) };
  }

  const inherited = scope.inherited();
  const env = stepEnv(scope, step);
  const values = ownValues(scope, step);
  const failure = [inherited, env, values].find(({ ok }) => !ok);
  if (!inherited.ok || !env.ok || !values.ok) {
    const message = `step "${step.name}": ${failure?.ok === false ? failure.message : "it has no values"}`;
    return { ok: false, reason: "ExpressionFailed", message };
  }

  const found = context.runtimeOf(runtime.value);
  const rulesVersion = rulesVersionOf(context.root ?? run);
  return childRun({
    ...child,
    language: found && (containerOf(context) ? "sh" : runtimeLanguage(found.spec, { rulesVersion })),
    values: values.values,
    outerValues: () => callerValues(context),
    literals: () => literalValues(context.plan, job, parent ? [parent, step] : [step]),
    untrusted: untrustedText(context.root ?? run),
    env: { ...inherited.env, ...env.env },
    callerEnvNames: parent?.env.keys(),
    artifactInputs: listed,
    install: installOf(context.plan, job),
  });
}

/** Long enough for another controller to take over. A suspended run leaves its capacity unused for this long. */
const untilNextStepSeconds = 30;

/** Only long enough for a running controller to skip the gate, because the capacity stays unused if the gate waits. */
const untilPossibleGateSeconds = 3;

/**
 * Decides how long the scheduler keeps a job's capacity after a step. The end of the job releases the capacity at
 * once.
 */
function handoffSecondsOf({ job, step, action }: StepContext): number {
  const restOfAction = action?.step.work.plan.steps.slice(step.index + 1) ?? [];
  const later = [...restOfAction, ...stepsOf(job).slice((action?.step ?? step).index + 1)];
  const [next] = later;
  if (next === undefined) return 0;

  // A failure skips the gate, and the job then continues with its cleanup steps.
  const hasCleanup = later.some((each) => each.if?.asksStatus);
  if (next.work.kind === "gate" && next.if === undefined && !hasCleanup) return 0;

  const gateOrCertainStep = later.find((each) => each.work.kind === "gate" || each.if === undefined);
  return gateOrCertainStep?.work.kind === "gate" ? untilPossibleGateSeconds : untilNextStepSeconds;
}

/**
 * Keeps the order of jobs that start together. Their Runs are created concurrently, and creation times are whole
 * seconds. Without this order, a long job at the top of a matrix could start last, and delay the whole run.
 *
 * Returns the job's start time, plus a millisecond for each job and matrix instance that precedes it.
 */
function queueTimeOf({ plan, jobs, job, instance, jobStatus }: StepContext): string | undefined {
  const start = parseTime(jobStatus.startTime);
  if (start === undefined) return undefined;

  let position = instance?.index ?? 0;
  for (const id of plan.order) {
    if (id === (instance?.job ?? job.id)) break;

    position += memberOf(jobs, id)?.instances ?? 1;
  }

  return timestamp(start + position);
}
