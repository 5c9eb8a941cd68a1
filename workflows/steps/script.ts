import type { StepSpec } from "#api/kinds/job.ts";
import { invalid } from "#api/validation/rule.ts";
import { hasFirstRules } from "#api/workflows/rules-version.ts";
import { type FieldError, listOf, under } from "../compile/field-error.ts";
import { compileTemplate } from "../expressions/compile.ts";
import type { ScriptWork, Shell } from "../plan.ts";
import { compileScript } from "../script/compile-script.ts";
import { languageOf } from "../script/language.ts";
import { onlyCommentErrors } from "../script/only-comment.ts";
import type { CompiledWork, StepCompileContext, StepKind } from "./kind.ts";

/** The valid values of `shell`. */
export const shells = ["bash", "sh", "python", "node"] as const satisfies readonly Shell[];

/** A step with `run`, whose script becomes a child Run. */
export const scriptStep: StepKind<ScriptWork> = {
  keys: {
    "working-directory": true,
    "retention-days": true,
    shell: true,
    with: "Use env to set variables. The with field only passes inputs to an Action.",
    env: true,
    artifacts: true,
    timeout: true,
    retry: true,
    "continue-on-error": true,
  },
  node: "Step",
  compile(spec, context) {
    const { work: script, errors } = compileRun(spec, context);
    const retentionDays = spec["retention-days"];
    const work = retentionDays === undefined ? script : { ...script, retentionDays };
    const written = spec["working-directory"];
    if (written === undefined) return { work, errors };

    const directory = compileTemplate(written, context.scopes.rest, under(context.path, "working-directory"));
    return { work: { ...work, directory: directory.template }, errors: [...errors, ...directory.errors] };
  },
  templates: ({ run, directory }) => (directory === undefined ? [run] : [run, directory]),
  steps: () => [],
};

function compileRun({ run: text = "", shell }: StepSpec, context: StepCompileContext): CompiledWork<ScriptWork> {
  const { path: step, scopes, runtime } = context;
  const path = under(step, "run");
  const knownShell = shells.find((name) => name === shell);
  const errors: FieldError[] = [];
  if (shell !== undefined && knownShell === undefined) {
    const advice = `Use one of ${listOf(shells)}, or start the script with a #! line to run another program.`;
    errors.push(invalid(under(step, "shell"), `unknown shell "${shell}"`, advice));
  }

  if (shell !== undefined && text.startsWith("#!")) {
    const advice = "Remove either shell or the #! line.";
    errors.push(invalid(under(step, "shell"), "the script already selects its interpreter with a #! line", advice));
  }

  const language = knownShell ?? languageOf(text, runtime);
  if (!hasFirstRules(context)) errors.push(...onlyCommentErrors(text, language, path));

  const settings = {
    ...(knownShell && { shell: knownShell }),
    ...(hasFirstRules(context) && { hasFirstRules: true as const }),
  };
  // Most scripts have no expressions, and then no scope is needed.
  if (!text.includes("${{")) return { work: { kind: "run", run: { text, expressions: [] }, ...settings }, errors };

  const { template, errors: problems } = compileTemplate(text, scopes.rest, path, "anywhere");
  errors.push(...problems);
  // A run that 0.6.0 has started must still compile. An unsafe step of such a run fails when its Run is built.
  if (problems.length === 0 && language !== undefined && !hasFirstRules(context)) {
    const script = compileScript(template, language, path, { pipefail: true });
    if (!script.ok) errors.push(...script.errors);
  }

  return { work: { kind: "run", run: template, ...settings }, errors };
}
