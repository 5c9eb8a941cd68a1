import { errorMessage } from "#util/error-message.ts";
import { isObject } from "#util/json.ts";
import type { ContextValues } from "../expressions/evaluate.ts";
import { evaluateValueTemplate } from "../expressions/value.ts";
import type { JobPlan, MatrixInstance, MatrixPlan, WorkflowPlan } from "../plan.ts";
import { computedEntryProblem, contains, keyIn, type Values } from "./entries.ts";

/** The maximum number of instances of a job, as on GitHub. */
export const maxInstances = 256;

export type Instances =
  | { readonly ok: true; readonly instances: readonly MatrixInstance[] }
  /** `path` locates the error inside the matrix, and is empty for the matrix itself. */
  | {
      readonly ok: false;
      readonly path: readonly (string | number)[];
      readonly message: string;
      readonly advice: string;
    };

/**
 * Returns a job's instances when it becomes ready.
 *
 * @param values the `needs`, `inputs` and `run` contexts
 */
export function instancesOf(job: string, matrix: MatrixPlan, values: ContextValues): Instances {
  if (matrix.kind === "static") return { ok: true, instances: matrix.instances };
  if (matrix.kind === "dialect") {
    try {
      const advice = "To skip the job instead, give it a condition such as if: needs.JOB.outputs.LIST != '[]'.";
      return expandComputed(job, matrix.evaluate(values), false, advice);
    } catch (error) {
      return failed(errorMessage(error));
    }
  }

  const result = evaluateValueTemplate(matrix.value, values);
  if (!result.ok) return failed(result.message, [], "Check the values that the matrix is computed from.");

  const problem = matrix.hasFirstRules ? undefined : computedEntryProblem(result.value);
  if (problem !== undefined) return { ok: false, ...problem };

  const advice = "To accept an empty matrix, set strategy.allow-empty to true.";
  return expandComputed(job, result.value, matrix.allowEmpty, advice);
}

function expandComputed(job: string, matrix: unknown, allowEmpty: boolean, adviceIfEmpty: string): Instances {
  const expanded = expandMatrix(job, matrix, { allowEmpty });
  if (expanded.ok || !expandMatrix(job, matrix, { allowEmpty: true }).ok) return expanded;
  return { ...expanded, advice: adviceIfEmpty };
}

const failed = (message: string, path: readonly (string | number)[] = [], advice = form) => ({
  ok: false as const,
  path,
  message,
  advice,
});

const form = "Use a map of lists, for example {version: [1, 2]}. The exclude and include keys take lists of maps.";

/**
 * Returns all combinations of a matrix's lists, with the first key varying slowest. `exclude` and `include` work as on
 * GitHub.
 *
 * @param matrix any JSON value
 */
export function expandMatrix(job: string, matrix: unknown, { allowEmpty = false } = {}): Instances {
  if (!isObject(matrix)) return failed("a matrix must be a map of lists");

  const { include = [], exclude = [], ...axes } = matrix;
  for (const [key, values] of Object.entries(axes)) {
    if (!Array.isArray(values)) return failed(`"${key}" is not a list`, [key]);
    if (values.length === 0 && !allowEmpty)
      return failed(`"${key}" has no values`, [key], "Give it at least one value.");
  }

  for (const [key, rows] of Object.entries({ include, exclude })) {
    if (!Array.isArray(rows)) return failed(`${key} is not a list`, [key]);

    const index = rows.findIndex((row) => !isObject(row) || Object.keys(row).length === 0);
    if (index >= 0) return failed(`each item in ${key} must be a map with at least one key`, [key, index]);
  }

  const lists = Object.entries(axes) as [string, unknown[]][];
  const unknown = (exclude as Values[]).findIndex((row) =>
    Object.keys(row).some((key) => keyIn(axes, key) === undefined),
  );
  if (unknown >= 0) {
    const known = lists.length === 0 ? "none" : lists.map(([key]) => key).join(", ");
    return failed("exclude uses a key that is not in the matrix", ["exclude", unknown], `Available keys: ${known}.`);
  }

  const size = lists.reduce((product, [, values]) => product * values.length, lists.length === 0 ? 0 : 1);
  if (size > maxInstances || (include as Values[]).length > maxInstances)
    return tooMany(Math.max(size, maxInstances + 1));

  // A map that was meant to extend the combinations of an empty list must not become an instance without that value.
  const fillsEmptyLists = (row: Values) =>
    lists.every(([key, values]) => values.length > 0 || keyIn(row, key) !== undefined);
  const rows = included(
    combinations(lists).filter((row) => !(exclude as Values[]).some((out) => contains(row, out))),
    (include as Values[]).filter(fillsEmptyLists),
    axes,
  );
  if (rows.length === 0 && !allowEmpty)
    return failed("the matrix has no combinations left", [], "Exclude fewer combinations.");
  if (rows.length > maxInstances) return tooMany(rows.length);
  return { ok: true, instances: rows.map((values, index) => ({ key: instanceKey(job, index), index, values })) };
}

/** Key of an instance in `status.jobs`. */
export const instanceKey = (job: string, index: number): string => `${job}.${index}`;

const tooMany = (count: number): Instances =>
  failed(
    `there are ${count > 100_000 ? "far too many" : count} combinations, but the limit is ${maxInstances}`,
    [],
    "Remove some values, or split the job.",
  );

function combinations(lists: readonly (readonly [key: string, values: readonly unknown[]])[]): Values[] {
  // With an empty list, the size limit does not restrict the product of the other lists.
  if (lists.length === 0 || lists.some(([, values]) => values.length === 0)) return [];

  let rows: Values[] = [{}];
  for (const [key, values] of lists) rows = rows.flatMap((row) => values.map((value) => ({ ...row, [key]: value })));
  return rows;
}

/**
 * Adds each map to every combination whose original values it does not change. A map that fits no combination becomes a
 * new combination. Values that an earlier map added may be overwritten.
 */
function included(rows: readonly Values[], include: readonly Values[], axes: Values): Values[] {
  const extended = rows.map((row) => ({ original: row, row }));
  const extra: Values[] = [];
  for (const added of include) {
    const members = Object.entries(added);
    const axisValues = Object.fromEntries(members.filter(([key]) => keyIn(axes, key) !== undefined));
    const extraValues = members.filter(([key]) => keyIn(axes, key) === undefined);
    const matchingRows = extended.filter(({ original }) => contains(original, axisValues));
    if (matchingRows.length === 0) extra.push(added);

    for (const match of matchingRows) {
      match.row = {
        ...match.row,
        ...Object.fromEntries(extraValues.map(([key, value]) => [keyIn(match.row, key) ?? key, value])),
      };
    }
  }

  return [...extended.map(({ row }) => row), ...extra];
}

/** Returns the plan of a job, or of a matrix instance's job. */
export function planOf({ jobs }: Pick<WorkflowPlan, "jobs">, id: string): JobPlan | undefined {
  return jobs.get(id) ?? jobs.get(id.slice(0, Math.max(0, id.lastIndexOf("."))));
}
