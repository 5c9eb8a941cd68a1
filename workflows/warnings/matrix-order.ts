import { invalid } from "#api/validation/rule.ts";
import { isObject, propertiesOf } from "#util/json.ts";
import { type FieldError, under } from "../compile/field-error.ts";
import { membersOf } from "../compile/written-values.ts";

/**
 * Reports each matrix whose instances are not in the order of the file, if something depends on their order. Only krt
 * can report this, because the order of the keys is lost before the admission webhook sees them.
 *
 * @param spec the spec of a Workflow or WorkflowRun, which may be invalid
 */
export function matrixOrderWarnings(spec: unknown): FieldError[] {
  const { jobs, github } = propertiesOf(spec);
  if (github !== undefined) return [];

  return membersOf(jobs).flatMap(([id, job]) => {
    // A key with one value does not affect the order.
    const written = membersOf(propertiesOf(propertiesOf(job).strategy).matrix)
      .filter(
        ([key, values]) => key !== "include" && key !== "exclude" && !(Array.isArray(values) && values.length < 2),
      )
      .map(([key]) => key);
    const sorted = written.toSorted();
    const dependent = written.every((key, index) => key === sorted[index]) ? undefined : dependsOnOrder(spec, id, job);
    if (dependent === undefined) return [];

    return invalid(
      under("spec.jobs", id, "strategy", "matrix"),
      `the instances are ordered by the keys in alphabetical order (${sorted.join(", then ")}) and not in the order of the file, which affects ${dependent}`,
      `If you want that order, write the keys in that order. Otherwise, rename the keys, or list the combinations in include.`,
    );
  });
}

function dependsOnOrder(spec: unknown, id: string, job: unknown): string | undefined {
  const { strategy, concurrency } = propertiesOf(job);
  if (isObject(strategy) && strategy["max-parallel"] !== undefined) return "max-parallel";
  if (concurrency !== undefined) return "concurrency";
  if (propertiesOf(spec).parallelism !== undefined) return "parallelism";
  if (/\bjob-index\b/i.test(JSON.stringify(job))) return "strategy.job-index";

  const text = JSON.stringify(spec).toLowerCase();
  const references = [`.${id}.instances`, `['${id}'].instances`];
  return references.some((reference) => text.includes(reference.toLowerCase())) ? `needs.${id}.instances` : undefined;
}
