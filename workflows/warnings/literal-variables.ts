import { isReservedVariable } from "#api/runs/environment.ts";
import { invalid } from "#api/validation/rule.ts";
import { propertiesOf } from "#util/json.ts";
import { type FieldError, under } from "../compile/field-error.ts";
import { membersOf } from "../compile/written-values.ts";
import { splitTemplate } from "../expressions/template.ts";

/** Matches `$NAME`, `${NAME}` and the `$(NAME)` of Kubernetes. */
const reference = /\$[{(]?([A-Za-z_]\w*)/g;

/**
 * Reports values in `env` that refer to a variable, because nothing expands them. Other names after a `$` are not
 * reported, because they are common in passwords and patterns.
 *
 * @param spec the spec of a Workflow, WorkflowRun or Action
 */
export function literalVariableWarnings(spec: unknown): FieldError[] {
  if (propertiesOf(spec).github !== undefined) return [];

  const variables = variablesOf(spec, "spec");
  const known = new Set(["PATH", "PWD", ...variables.map(({ name }) => name)]);
  return variables.flatMap(({ name, value, path }) => {
    const names = [...literalText(value).matchAll(reference)].map(([, used = ""]) => used);
    const used = names.find((each) => known.has(each) || isReservedVariable(each));
    if (used === undefined) return [];

    const advice =
      name === "PATH"
        ? 'To extend PATH, append the directory to the file "$KRUNTIME_PATH" in an earlier step.'
        : `To expand it, set ${name} in the script, or append ${name}=VALUE to the file "$KRUNTIME_ENV" in an earlier step.`;
    return invalid(path, `variables in env are not expanded, so ${name} contains the literal text $${used}`, advice);
  });
}

/** Returns the variables of an object, and of its container, jobs and steps. */
function variablesOf(owner: unknown, path: string): { name: string; value: unknown; path: string }[] {
  const { env, container, jobs, steps } = propertiesOf(owner);
  return [
    ...membersOf(env).map(([name, value]) => ({ name, value, path: under(path, "env", name) })),
    ...(container === undefined ? [] : variablesOf(container, under(path, "container"))),
    ...membersOf(jobs).flatMap(([id, job]) => variablesOf(job, under(path, "jobs", id))),
    ...(Array.isArray(steps) ? steps : []).flatMap((step, index) => variablesOf(step, under(path, "steps", index))),
  ];
}

/** Returns the text outside the expressions of a value. */
function literalText(value: unknown): string {
  if (typeof value !== "string") return "";

  const split = splitTemplate(value);
  if (!split.ok) return "";
  return split.spans.reduceRight((text, { start, end }) => `${text.slice(0, start)} ${text.slice(end)}`, value);
}
