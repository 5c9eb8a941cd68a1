import { under } from "#workflows/field-error.ts";
import { isMap, membersOf } from "#workflows/github/model.ts";
import { truthWords } from "#workflows/yaml-words.ts";

/**
 * Warnings for what kubectl may have changed in a workflow before it reached us: YAML 1.1 makes `1.1` of `1.10`, rounds long numbers,
 * and calls the job `y` "true". `NO` that became `false` looks like a `false` that was written, and `0123` like `83`.
 *
 * @param spec of a Workflow, a WorkflowRun or an Action
 */
export function changedByYaml(spec: unknown): string[] {
  if (!isMap(spec)) return [];
  const inputs = membersOf(spec.inputs).flatMap(([name, input]) => {
    const path = under("spec.inputs", name);
    if (!isMap(input)) return inText(input, path);
    return input.type === "number" ? [] : inText(input.default, under(path, "default"));
  });
  const jobs = membersOf(spec.jobs).flatMap(([id, job]) => {
    const path = under("spec.jobs", id);
    const words = truthWords.get(id)?.join(", ");
    const named =
      words === undefined ? [] : [`${path}: YAML reads the unquoted keys ${words} as ${id}; put quotes around the key`];
    return [...named, ...inWork(job, path)];
  });
  return [...inputs, ...inWork(spec, "spec"), ...jobs];
}

/** The variables and inputs of something, and of its steps. */
function inWork(work: unknown, path: string): string[] {
  if (!isMap(work)) return [];
  const own = ["env", "with"].flatMap((field) =>
    membersOf(work[field]).flatMap(([name, value]) => inText(value, under(path, field, name))),
  );
  const steps = Array.isArray(work.steps) ? work.steps : [];
  return [...own, ...steps.flatMap((step, index) => inWork(step, under(path, "steps", index)))];
}

function inText(value: unknown, path: string): string[] {
  if (typeof value !== "number" || Number.isSafeInteger(value)) return [];
  return [
    `${path}: YAML read this value as the number ${value}, which may differ from what you typed; put quotes around it`,
  ];
}
