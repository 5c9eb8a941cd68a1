/** The steps of a composite action among those of the job. They stand for one step, whose `if` is asked once and whose result is theirs. */
import type { StepSpec } from "./model.ts";
import { fitted } from "./step-names.ts";

/** Texts are matched, too, so that nothing in them is taken for a call. */
const statusCall = /'(?:[^']|'')*'|\b(success|failure|always|cancelled)\s*\(\s*\)/gi;
const asksStatus = (condition: unknown) =>
  [...String(condition).matchAll(statusCall)].some(([, name]) => name !== undefined);

/**
 * @param last the step that uses the action, with a script that hands on its outputs
 * @returns a step that decides whether it runs, its own steps, in which success() and failure() mean only each other, and `last`
 */
export function asOneStep(inner: readonly StepSpec[], last: StepSpec): StepSpec[] {
  const { name, if: outer, "continue-on-error": flag, timeout } = last;
  const begin = { name: fitted(`begin-${name}`), ...(outer !== undefined && { if: outer }), run: "true" };
  const began = `always() && steps.${begin.name}.outcome == 'success'`;
  const goesOn = asksStatus(outer) ? `(!cancelled() || (${outer}))` : "!cancelled()";
  const failedAmong = (steps: readonly StepSpec[]) =>
    `(${steps.map((one) => `steps.${one.name}.${one["continue-on-error"] ? "conclusion" : "outcome"} == 'failure'`).join(" || ") || "false"})`;
  const steps = inner.map((step, index) => {
    const failure = failedAmong(inner.slice(0, index));
    const meanings: Record<string, string> = { failure, success: `(${goesOn} && !${failure})` };
    const written = asksStatus(step.if) ? String(step.if) : `success() && (${step.if ?? true})`;
    const own = written.replace(statusCall, (text, call = "") => meanings[call.toLowerCase()] ?? text);
    return {
      ...(timeout !== undefined && { timeout }),
      ...step,
      ...(flag !== undefined && { "continue-on-error": step["continue-on-error"] || flag }),
      if: `${began} && (${own})`,
    };
  });
  const env = { ...last.env, FAILED: `\${{ ${failedAmong(inner)} }}` };
  const run = `${last.run}[ "$FAILED" != true ] || { echo "a step of the action has failed" >&2; exit 1; }\n`;
  return [begin, ...steps, { ...last, if: `${began} && ${goesOn}`, env, run }];
}
