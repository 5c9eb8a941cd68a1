import { matchesGlob } from "node:path";
import type { JobSpec, StepSpec } from "#api/kinds/job.ts";
import { noteFile, readScript, type Script } from "#test/simulation/script.ts";
import { propertiesOf } from "#util/json.ts";
import { describeExecution, sourceFile } from "../facts.ts";
import { EvaluationError, render, tryEvaluate } from "./expressions.ts";
import { type Result, type RunState, required, retryApplies, type StepScope } from "./state.ts";
import { anyOf, backoffOf, type Task, timeoutOf } from "./timeline.ts";

/** Runs the attempts of a step with `run`. A built-in action counts as an empty script. */
export function* runScript(scope: StepScope, step: StepSpec): Task<Result> {
  const { workspace, isCancelled } = scope;
  const { time, applied, executions } = scope.run;
  const text = tryEvaluate(() => render(step.run ?? "", scope.contexts));
  if (text === undefined) return { phase: "Failed" };

  const overrides = Object.entries(workspace.variables).filter(([name]) => !scope.stepEnv.includes(name));
  const env = { ...scope.env, ...Object.fromEntries(overrides) };
  const downloads = scope.downloads.splice(0);
  if (downloads.length > 0) applied.add("step: downloads an artifact");

  downloads.push(...workspace.packages);
  if (workspace.isPodStarting) yield anyOf(isCancelled, time.latency(20));

  workspace.isPodStarting = false;
  for (let attempt = 1; ; attempt++) {
    yield time.latency();
    yield* moveIfReplaced(scope);
    if (isCancelled()) return { phase: "Cancelled" };

    const { program, outputs, variables, artifacts, files, reads } = readScript(text, env, { runUid: "", attempt });
    Object.assign(workspace.variables, variables);
    const { saw = "" } = outputs;
    if (step.id?.startsWith("post-")) applied.add("step: saves a cache");

    const found = { code: workspace.files[sourceFile], note: workspace.files[noteFile] };
    executions.push(step.uses ? required(step.id) : describeExecution(saw, downloads, found));
    Object.assign(workspace.files, files);
    workspace.opened = [...(workspace.opened ?? []), sourceFile, ...reads];
    const { phase, causes } = yield* waitForExit(scope, step, program);
    yield time.latency();
    if (phase !== "Failed" || attempt >= (step.retry?.attempts ?? 1) || !retryApplies(step.retry, causes)) {
      if (phase === "Succeeded") for (const name of artifacts) workspace.artifacts[name] = saw;
      return { phase, outputs, causes };
    }

    applied.add("step: retry");
    yield anyOf(isCancelled, time.after(backoffOf(step.retry, attempt)));
  }
}

/** Waits until a script exits, times out or is cancelled. */
function* waitForExit(
  scope: StepScope,
  step: StepSpec,
  program: Script["program"],
): Task<Pick<Result, "phase" | "causes">> {
  const { isCancelled } = scope;
  const { time, applied } = scope.run;
  const hasExited = time.after(program.durationMs + time.drawLatency(0.3));
  yield anyOf(hasExited, time.after(timeoutOf(step)), isCancelled);
  // A script can still exit while the request to stop it is on its way.
  if (isCancelled()) yield anyOf(hasExited, time.latency());

  const phase = hasExited() ? (program.exitCode ? "Failed" : "Succeeded") : isCancelled() ? "Cancelled" : "Failed";
  if (phase === "Failed" && !hasExited()) applied.add("step: times out");

  const causes = [hasExited() ? (program.exitCode ?? 0) : "Timeout"] as const;
  return { phase, causes };
}

/** A job moves before a script starts. The move takes time, and changes nothing else. */
function* moveIfReplaced({ run, workspace, isCancelled }: StepScope): Task {
  if (workspace.hasNewPod || !run.arePodsReplaced()) return;

  workspace.hasNewPod = true;
  run.applied.add("job: moves to another Pod");
  // The job may have started on the new Pod, or on an isolated Pod.
  yield anyOf(isCancelled, run.time.possibleLatency(15));
}

export const downloadsOf = ({ batch, steps = [], with: input = {} }: JobSpec): NonNullable<StepSpec["artifacts"]> => [
  ...[batch?.itemsFrom, ...Object.values(input).map((value) => propertiesOf(value).from)].flatMap((from) =>
    typeof from === "string" && from ? { from, path: "" } : [],
  ),
  ...steps.flatMap(({ artifacts = [] }) => artifacts),
];

/** Returns `PATH=PRODUCER` for each artifact that a step receives. */
export function findDownloads(
  run: Pick<RunState, "jobs" | "inputs">,
  downloads: NonNullable<StepSpec["artifacts"]>,
  undoes: readonly string[] = [],
): string[] {
  return downloads.flatMap(({ from, pattern = "*", path }) => {
    const [, id = "", , name] = render(from, {}).replace(".instances.*", "").split(".");
    if (from.startsWith("inputs.")) return run.inputs[id] ? `${path}=${run.inputs[id]}` : [];

    const job = run.jobs.get(id);
    if (from.includes(".instances.")) {
      return (job?.instances ?? []).flatMap(({ phase, artifacts = {} }, index) => {
        if (name !== undefined && phase !== "Succeeded" && !(undoes.includes(id) && name in artifacts)) return [];

        const own = Object.entries(artifacts).filter(([stored]) => matchesGlob(stored, name ?? pattern));
        if (name !== undefined && own.length === 0) throw new EvaluationError(`${from} is missing`);
        return own.map(([stored, producer]) => `${path}/${`00${index}`.slice(-3)}/${stored}=${producer}`);
      });
    }

    const found = (job?.instances ?? [job])
      .flatMap((instance) => Object.entries(instance?.artifacts ?? {}))
      .filter(([stored]) => matchesGlob(stored, name ?? pattern));
    if (name !== undefined && found.length === 0) throw new EvaluationError(`${from} is missing`);
    if (new Map(found).size < found.length) throw new EvaluationError(`${from} is ambiguous`);

    return found.map(([stored, producer]) => `${name === undefined ? `${path}/${stored}` : path}=${producer}`);
  });
}
