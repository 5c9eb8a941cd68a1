import { identifierPattern, type JobSpec, type StepSpec } from "#api/kinds/job.ts";
import { forbidden, invalid } from "#api/validation/rule.ts";
import { type FieldError, under } from "../field-error.ts";
import { builtInOf, ignoredInputs } from "../github/actions.ts";
import { membersOf, minutes } from "../github/model.ts";
import { nameSteps } from "../github/step-names.ts";
import { stagedAt, type Uploads } from "../github/uploads.ts";
import type { PlainStep } from "./model.ts";

export interface NormalizeContext {
  /** Of the job or Action. */
  readonly path: string;
  readonly errors: FieldError[];
  readonly defaults?: NonNullable<JobSpec["defaults"]>["run"];
  /** Absent in an Action, which uses nothing. */
  readonly job?: { readonly id: string; readonly uploads: Uploads };
}

const identifier = new RegExp(identifierPattern);

/** Steps with a name each, their defaults, and scripts for the actions that are built in. */
export function plainSteps(steps: readonly StepSpec[], around: NormalizeContext): PlainStep[] {
  const given = steps.map(({ id, name = "" }) => id ?? (identifier.test(name) ? name : undefined));
  const { names } = nameSteps(steps, given);
  const all = steps.map((step, index) => {
    const { shell, ...rest } = (step.run !== undefined && around.defaults) || {};
    const named = {
      ...rest,
      ...(shell !== undefined && !step.run?.startsWith("#!") && { shell }),
      ...step,
      ...plainTimeout(step, { ...around, path: under(around.path, "steps", index) }),
      name: names[index] ?? "",
      origin: ["steps", index],
    };
    return asScripts(named, around);
  });
  return [...all.map(([step]) => step), ...all.flatMap(([, ...post]) => post).reverse()];
}

/** `timeout-minutes` of a job or step as `timeout`. */
export function plainTimeout(spec: Pick<StepSpec, "timeout" | "timeout-minutes">, { path, errors }: NormalizeContext) {
  const written = spec["timeout-minutes"];
  if (written === undefined) return {};
  if (spec.timeout !== undefined)
    errors.push(
      forbidden(
        under(path, "timeout-minutes"),
        "timeout and timeout-minutes cannot both be set",
        "Remove one of them.",
      ),
    );
  return { timeout: minutes(written) ?? "0s" };
}

/** The step, and what its action leaves for the end of the job. */
function asScripts(step: PlainStep, { path, errors, job }: NormalizeContext): [PlainStep, ...PlainStep[]] {
  const { uses = "", with: inputs, ...rest } = step;
  const action = builtInOf(uses);
  if (action === undefined || job === undefined) return [step];
  const at = under(path, ...step.origin, "with");
  const given = Object.fromEntries(membersOf(inputs).map(([name, value]) => [name, String(value ?? "")]));
  for (const name of ignoredInputs(uses, given))
    errors.push(forbidden(under(at, name), `${uses} does not support this input in kruntimes`, "Remove it."));
  const { run, env, after, downloads } = action(given, step.name);
  const taken = downloads ? job.uploads.taken(job.id, given, (...fault) => errors.push(invalid(at, ...fault))) : [];
  const artifacts = [...(step.artifacts ?? []), ...taken];
  const main = { ...rest, shell: "bash", run, env: { ...step.env, ...env, ...stagedAt(taken) }, artifacts };
  const post = after && { ...after, shell: "bash", name: `post-${step.name}`, origin: step.origin };
  return post === undefined ? [main] : [main, post];
}
