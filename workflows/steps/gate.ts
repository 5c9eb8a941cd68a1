import { parseDuration } from "#api/duration.ts";
import type { StepSpec } from "#api/kinds/job.ts";
import { checkDuration } from "#api/validation/duration.ts";
import { invalid } from "#api/validation/rule.ts";
import { compileTemplate } from "../expressions/compile.ts";
import type { Scope } from "../expressions/scopes.ts";
import { type FieldError, listOf, under } from "../field-error.ts";
import type { GateWork } from "../plan.ts";
import type { CompiledWork, StepKind } from "./kind.ts";

/** A step with `suspend`: it waits for a Resume. */
export const gateStep: StepKind<GateWork> = {
  foreign: {
    "working-directory": "Write it at a step with run.",
    shell: "The steps of the Action, or nobody, run a script here; leave it out.",
    with: "Set variables with env; with hands values to an Action.",
    env: "Leave it out: a gate runs no program.",
    artifacts: "Leave it out: a gate runs no program.",
    timeout: "Write suspend.duration: the time after which the gate opens by itself.",
    retry: "Write it at the job, or at the steps of the Action; a gate does not fail.",
    "continue-on-error": "Leave it out: a gate does not fail.",
  },
  node: "Gate",
  compile: ({ suspend = {} }, { scopes, path }) => compileGate(suspend, scopes.rest, path),
  templates: ({ message }) => (message === undefined ? [] : [message]),
  steps: () => [],
};

function compileGate(spec: NonNullable<StepSpec["suspend"]>, scope: Scope, step: string): CompiledWork<GateWork> {
  const path = under(step, "suspend");
  const errors: FieldError[] = checkDuration(under(path, "duration"), spec.duration);
  const message = spec.message === undefined ? undefined : compileTemplate(spec.message, scope, under(path, "message"));
  errors.push(...(message?.errors ?? []));
  for (const [name, output] of Object.entries(spec.outputs ?? {})) {
    const { default: value, options } = output;
    const at = under(path, "outputs", name);
    if (value?.includes("${{")) {
      errors.push(
        invalid(under(at, "default"), "a default is a fixed text, not an expression", "Write the text itself."),
      );
    } else if (value !== undefined && options !== undefined && !options.includes(value)) {
      errors.push(
        invalid(under(at, "default"), `"${value}" is none of the options`, `Choose one of ${listOf(options)}.`),
      );
    }
    if (options?.length === 0)
      errors.push(invalid(under(at, "options"), "there is no option", "List values, or leave it out."));
  }
  const durationMs = parseDuration(spec.duration);
  const work: GateWork = {
    kind: "gate",
    ...(durationMs === undefined ? {} : { durationMs }),
    ...(message === undefined ? {} : { message: message.template }),
    outputs: new Map(Object.entries(spec.outputs ?? {})),
  };
  return { work, errors };
}
