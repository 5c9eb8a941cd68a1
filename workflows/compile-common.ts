import type { JobSpec, StepSpec } from "#api/kinds/job.ts";
import { defaultBackoffMs, maxBackoffMs } from "#api/runs.ts";
import { checkDuration } from "#api/validation/duration.ts";
import { invalid } from "#api/validation/rule.ts";
import { parseDuration } from "#util/duration.ts";
import { type Condition, type ConditionResult, compileCondition } from "./expressions/compile.ts";
import type { Scope } from "./expressions/scopes.ts";
import { type FieldError, under } from "./field-error.ts";
import type { Flag, RetryPlan } from "./plan.ts";

/** The compiled fields that jobs and steps share. */
export interface CommonPlan {
  readonly if?: Condition;
  /** The timeout as written, for children and messages, and in milliseconds. */
  readonly timeout?: string;
  readonly timeoutMs?: number;
  readonly continueOnError: Flag;
  readonly retry?: RetryPlan;
}

type CommonSpec = Pick<StepSpec & JobSpec, "if" | "timeout" | "continue-on-error" | "retry">;

/** The scopes of `if`, and of `continue-on-error`. */
export interface CommonScopes {
  readonly condition: Scope;
  readonly rest: Scope;
}

/** Compiles what jobs and steps have in common. */
export function compileCommon(
  spec: CommonSpec,
  scopes: CommonScopes,
  path: string,
): { common: CommonPlan; errors: readonly FieldError[] } {
  const { if: condition, timeout, retry } = spec;
  const flag = spec["continue-on-error"];
  if (condition === undefined && timeout === undefined && retry === undefined && flag === undefined) return nothing;
  const errors: FieldError[] = [
    ...checkDuration(under(path, "timeout"), timeout),
    ...checkDuration(under(path, "retry", "backoff"), retry?.backoff, { minMs: 0, maxMs: maxBackoffMs }),
  ];
  const compiledIf = condition === undefined ? undefined : compileIf(condition, scopes.condition, under(path, "if"));
  if (compiledIf?.ok === false) errors.push(...compiledIf.errors);
  const compiledFlag = compileFlag(flag, scopes, under(path, "continue-on-error"));
  errors.push(...compiledFlag.errors);
  const timeoutMs = parseDuration(timeout);
  const backoffMs = parseDuration(retry?.backoff) ?? defaultBackoffMs;
  const common = {
    ...(compiledIf?.ok === true ? { if: compiledIf.condition } : {}),
    ...(timeout === undefined || timeoutMs === undefined ? {} : { timeout, timeoutMs }),
    continueOnError: compiledFlag.flag,
    ...(retry === undefined ? {} : { retry: { attempts: retry.attempts, backoffMs } }),
  };
  return { common, errors };
}

/** Most jobs and steps set none of these fields. */
const nothing = { common: { continueOnError: false }, errors: [] } as const;

/** Compiles an `if`, which is a string or a YAML boolean. */
function compileIf(value: unknown, scope: Scope, path: string): ConditionResult {
  if (typeof value === "string" || typeof value === "boolean") return compileCondition(String(value), scope, path);
  const message = "a condition must be an expression";
  return { ok: false, errors: [invalid(path, message, "Use a string, for example if: failure().")] };
}

/** Compiles a boolean or a single expression. */
export function compileFlag(
  value: unknown,
  scopes: Pick<CommonScopes, "rest">,
  path: string,
): { flag: Flag; errors: readonly FieldError[] } {
  if (value === undefined) return { flag: false, errors: [] };
  if (typeof value === "boolean") return { flag: value, errors: [] };
  if (typeof value !== "string" || !value.includes("${{")) {
    const message = `${JSON.stringify(value)} is neither true nor false`;
    return { flag: false, errors: [invalid(path, message, "Use true, false or a single ${{ }} expression.")] };
  }
  const compiled = compileCondition(value, scopes.rest, path);
  return compiled.ok ? { flag: compiled.condition, errors: [] } : { flag: false, errors: compiled.errors };
}
