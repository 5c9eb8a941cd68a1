import { isMap, listed, type Surroundings } from "./model.ts";

/** Where a job runs. */
export interface Placed {
  /** `runs-on` in our words; undefined where no machine is like that. */
  readonly runsOn: string | undefined;
  readonly runtimes: readonly string[];
  /** Values of a key of the matrix that no machine is like: their combinations are left out. */
  readonly left?: { readonly key: string; readonly values: readonly unknown[]; readonly labels: readonly string[] };
}

const matrixKey = /^\$\{\{\s*matrix\.([\w-]+)(?:\.([\w-]+))?\s*(?:\|\|\s*'[^']*'\s*)?\}\}$/;

/**
 * Finds the Runtime for the labels of a runner. With a key of the matrix each of its values is a label of its own.
 *
 * @param matrix of the job
 */
export function placeOf(runsOn: unknown, matrix: unknown, around: Surroundings): Placed {
  const labels = listed(isMap(runsOn) ? (runsOn.labels ?? runsOn.group) : runsOn);
  const [only = ""] = labels;
  const [, key, member] = matrixKey.exec(only) ?? [];
  const labelOf = (value: unknown) => String(member !== undefined && isMap(value) ? value[member] : value);
  // One that is chosen: the labels are those that are written down, and the values of the matrix.
  const written = only.includes("${{") ? (only.match(/'[^']+'/g) ?? []).map((text) => text.slice(1, -1)) : [];
  if (key === undefined || !isMap(matrix)) {
    const name = [...labels, ...written].map((label) => around.runtimeOf(label)).find((found) => found !== undefined);
    return { runsOn: name, runtimes: name === undefined ? [] : [name] };
  }
  const included = Array.isArray(matrix.include) ? matrix.include.flatMap((row) => (isMap(row) ? [row[key]] : [])) : [];
  const values = [...(Array.isArray(matrix[key]) ? matrix[key] : []), ...included].filter(
    (value) => value !== undefined,
  );
  values.push(...written);
  const found = new Map(values.map((value) => [value, around.runtimeOf(labelOf(value))]));
  const runtimes = [...new Set([...found.values()].filter((name) => name !== undefined))];
  const left = [...found].flatMap(([value, name]) => (name === undefined ? [value] : []));
  const cases = [...found].flatMap(([value, name]) =>
    name === undefined
      ? []
      : [`matrix.${key}${member ? `.${member}` : ""} == '${labelOf(value).replaceAll("'", "''")}', '${name}'`],
  );
  const chosen = runtimes.length > 1 ? `\${{ case(${cases.join(", ")}, '${runtimes[0]}') }}` : runtimes[0];
  return {
    runsOn: chosen,
    runtimes,
    ...(left.length > 0 && { left: { key, values: left, labels: left.map(labelOf) } }),
  };
}

/** The matrix without the combinations that no machine is for. */
export function withoutLeft(
  matrix: Readonly<Record<string, unknown>>,
  { left }: Placed,
): Readonly<Record<string, unknown>> {
  if (left === undefined) return matrix;
  const { key, values } = left;
  const isLeft = (value: unknown) => values.includes(value);
  const rows = (list: unknown) =>
    Array.isArray(list) ? list.filter((row) => !isMap(row) || !isLeft(row[key])) : (list as string | undefined);
  const [include, exclude, own] = [rows(matrix.include), rows(matrix.exclude), matrix[key]];
  const { include: _, exclude: __, ...axes } = matrix;
  return {
    ...axes,
    ...(Array.isArray(own) && { [key]: own.filter((value) => !isLeft(value)) }),
    ...(include !== undefined && include.length > 0 && { include }),
    ...(exclude !== undefined && exclude.length > 0 && { exclude }),
  };
}
