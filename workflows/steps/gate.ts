import type { StepSpec } from "#api/kinds/job.ts";
import { checkDuration } from "#api/validation/duration.ts";
import { invalid } from "#api/validation/rule.ts";
import { parseDuration } from "#util/duration.ts";
import { type FieldError, listOf, under } from "../compile/field-error.ts";
import { compileTemplate } from "../expressions/compile.ts";
import type { Scope } from "../expressions/scopes.ts";
import { approverErrors } from "../gates/approvers.ts";
import { isPause } from "../gates/questions.ts";
import type { GateWork } from "../plan.ts";
import type { CompiledWork, StepKind } from "./kind.ts";

/** A step with `suspend`, which waits for a Resume. */
export const gateStep: StepKind<GateWork> = {
  keys: {
    "working-directory": "Set it on a run step.",
    "retention-days": "Set it on the run step that writes the artifacts.",
    shell: "Remove it. Only a run step has a shell.",
    with: "Use env to set variables. The with field only passes inputs to an Action.",
    env: "Remove it. A gate does not run a program.",
    artifacts: "Remove it. A gate does not run a program.",
    timeout: "Set suspend.duration to limit how long the gate waits.",
    retry: "Remove it, or set retry on the job. A rejected gate is never repeated automatically.",
    "continue-on-error": "Remove it. The steps after a gate must not run without its approval.",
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
        invalid(
          under(at, "default"),
          "a default must be a literal string, not an expression",
          "Replace the expression with a string.",
        ),
      );
    } else if (value !== undefined && options !== undefined && !options.includes(value)) {
      errors.push(
        invalid(under(at, "default"), `"${value}" is not one of the options`, `Choose one of ${listOf(options)}.`),
      );
    }

    if (options?.length === 0)
      errors.push(
        invalid(under(at, "options"), "the list of options is empty", "List at least one value, or remove options."),
      );
  }

  const { approvers } = spec;
  if (approvers !== undefined) errors.push(...approverErrors(approvers, under(path, "approvers")));

  const durationMs = parseDuration(spec.duration);
  const work: GateWork = {
    kind: "gate",
    isPause: isPause(spec),
    ...(approvers && { approvers }),
    ...(durationMs === undefined ? {} : { durationMs }),
    ...(message === undefined ? {} : { message: message.template }),
    outputs: new Map(Object.entries(spec.outputs ?? {})),
  };
  return { work, errors };
}
