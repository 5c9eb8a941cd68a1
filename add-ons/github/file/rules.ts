/** The rules that GitHub enforces, but that its published parser does not check. */

import { errorMessage } from "#util/error-message.ts";
import { isObject } from "#util/json.ts";
import { queueConflict } from "#workflows/compile/concurrency.ts";
import { under } from "#workflows/compile/field-error.ts";
import { membersOf } from "#workflows/compile/written-values.ts";
import { expandMatrix } from "#workflows/matrix/matrix.ts";
import { conditionSource, expressionsIn, parseSource } from "../expression.ts";
import { error, type GithubJob, type GithubWorkflow, type Problem } from "./model.ts";
import { parseReference } from "./references.ts";
import { flatSteps } from "./steps.ts";

/** GitHub turns a string that contains expressions into one expression, and limits its length. */
const maxExpressionLength = 21_000;

export function ruleErrors(workflow: GithubWorkflow): Problem[] {
  const { on, jobs, ...rest } = workflow;
  return [
    ...expressionErrors(rest, ""),
    ...expressionErrors(on.workflow_call?.outputs, "on.workflow_call.outputs"),
    ...concurrencyErrors(workflow, "concurrency"),
    ...Object.entries(jobs).flatMap(([id, job]) => jobErrors(job, under("jobs", id))),
  ];
}

function jobErrors(job: GithubJob, path: string): Problem[] {
  const errors = [
    ...expressionErrors(job, path),
    ...concurrencyErrors(job, under(path, "concurrency")),
    ...matrixErrors(job, path),
  ];
  const steps = flatSteps(job, path);
  for (const { step, path: at } of [{ step: job, path }, ...steps])
    errors.push(...failure(under(at, "if"), () => parseSource(conditionSource(step.if))));
  for (const { step, path: at } of steps) {
    if (step.uses === undefined || parseReference(step.uses) !== undefined || /^[^/@:]+\/[^@]+@[^@]+$/.test(step.uses))
      continue;

    const advice = "Use OWNER/REPOSITORY[/PATH]@REF, ./PATH, $/PATH or docker://IMAGE.";
    errors.push(error(under(at, "uses"), `"${step.uses}" is not a valid action`, advice));
  }

  if (job.uses === undefined && steps.length === 0)
    errors.push(error(path, "the job has no steps", "Add steps or uses."));

  const called = job.uses === undefined ? undefined : parseReference(job.uses);
  if (job.uses !== undefined && (called === undefined || called.kind === "docker" || !/\.ya?ml$/.test(called.path))) {
    const advice = "Use ./.github/workflows/FILE or OWNER/REPOSITORY/.github/workflows/FILE@REF.";
    errors.push(error(under(path, "uses"), `"${job.uses}" is not a valid workflow`, advice));
  }

  return errors;
}

function expressionErrors(value: unknown, path: string): Problem[] {
  const below = (key: string | number) => under(path, key).replace(/^\./, "");
  if (Array.isArray(value)) return value.flatMap((item, index) => expressionErrors(item, below(index)));
  if (isObject(value))
    return Object.entries(value).flatMap(([key, member]) =>
      [key, member].flatMap((part) => expressionErrors(part, below(key))),
    );
  if (typeof value !== "string" || !value.includes("${{")) return [];
  if (value.length <= maxExpressionLength) return failure(path, () => expressionsIn(value));

  const message = `a value with expressions can have ${maxExpressionLength} characters, but this value has ${value.length}`;
  return [error(path, message, "Pass the values through env, or move the script into a file.")];
}

function failure(path: string, check: () => unknown): Problem[] {
  try {
    check();
    return [];
  } catch (thrown) {
    return [error(path, errorMessage(thrown), "Correct the expression.")];
  }
}

function concurrencyErrors({ concurrency }: Pick<GithubJob, "concurrency">, path: string): Problem[] {
  const conflicts =
    typeof concurrency === "object" && concurrency.queue === "max" && concurrency["cancel-in-progress"] === true;
  return conflicts ? [error(under(path, "queue"), queueConflict, "Remove one of them.")] : [];
}

function matrixErrors({ strategy }: GithubJob, path: string): Problem[] {
  const matrix = typeof strategy === "object" ? strategy.matrix : undefined;
  if (membersOf(matrix).length === 0 || JSON.stringify(matrix).includes("${{")) return [];

  const expanded = expandMatrix("", matrix);
  return expanded.ok
    ? []
    : [error(under(path, "strategy", "matrix", ...expanded.path), expanded.message, expanded.advice)];
}
