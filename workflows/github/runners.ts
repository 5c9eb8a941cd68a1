import { asExpression } from "./expressions.ts";
import { knownText } from "./known.ts";
import { isMap, listed, type Surroundings } from "./model.ts";

/** Where a job runs. */
export interface Placed {
  /** `runs-on` in our words; undefined where no machine is like that. */
  readonly runsOn: string | undefined;
  readonly runtimes: readonly string[];
  /** Values of a key of the matrix that no machine is like: their combinations are left out. */
  readonly left?: { readonly key: string; readonly values: readonly unknown[]; readonly labels: readonly string[] };
  /** The label as it is written, where it is known only when the job begins; `runsOn` is then any machine that is at hand. */
  readonly chosen?: string;
}

/**
 * Finds the Runtime for the labels of a runner. Where the label follows from one key of the matrix, each of its values has its own.
 *
 * @param matrix of the job
 */
export function placeOf(runsOn: unknown, matrix: unknown, around: Surroundings): Placed {
  const labels = listed(isMap(runsOn) ? (runsOn.labels ?? runsOn.group) : runsOn);
  const [first = ""] = labels;
  if (!first.includes("${{")) {
    const name = labels.map((label) => around.runtimeOf(label)).find((found) => found !== undefined);
    return { runsOn: name, runtimes: name === undefined ? [] : [name] };
  }
  const { key, labelOf } = labelsByKey(first, matrix) ?? {};
  if (key === undefined || labelOf === undefined) {
    const here = around.isLocal ? around.runtimeOf("self-hosted") : undefined;
    return { runsOn: here ?? first, runtimes: here === undefined ? [] : [here], chosen: first };
  }
  const found = [...labelOf].map(([value, label]) => ({ value, label, name: around.runtimeOf(label) }));
  const runtimes = [...new Set(found.flatMap(({ name }) => name ?? []))];
  const left = found.filter(({ name }) => name === undefined);
  const cases = found.flatMap(({ label, name }) =>
    name === undefined ? [] : [`${asExpression(first)} == ${asExpression(label)}, '${name}'`],
  );
  const choice = `\${{ case(${[...new Set(cases)].join(", ")}, '${runtimes[0]}') }}`;
  return {
    runsOn: runtimes.length > 1 ? choice : runtimes[0],
    runtimes,
    ...(left.length > 0 && {
      left: { key, values: left.map(({ value }) => value), labels: left.map(({ label }) => label) },
    }),
  };
}

/** The label for each value of the one key that it depends on; undefined where the file does not say them all. */
function labelsByKey(label: string, matrix: unknown) {
  const [key, ...more] = new Set([...label.matchAll(/\bmatrix\.([\w-]+)/g)].map(([, name]) => name));
  if (key === undefined || more.length > 0 || !isMap(matrix)) return undefined;
  const { include = [], [key]: own = [] } = matrix;
  if (!Array.isArray(include) || !Array.isArray(own) || !include.every(isMap)) return undefined;
  const labelOf = new Map<unknown, string>();
  // Instances without the key take what the expression says for them, if that is a label at all.
  const orElse = label.includes("||") && !Object.hasOwn(matrix, key) ? [undefined] : [];
  for (const value of [...own, ...include.flatMap((row) => row[key] ?? []), ...orElse]) {
    const known = knownText(label, { matrix: { [key]: value }, env: {} });
    if (known === undefined || known.includes("${{")) return undefined;
    labelOf.set(value, known);
  }
  return labelOf.size === 0 ? undefined : { key, labelOf };
}

/** In a local run: the condition under which a label that is chosen late means this machine. @param label as an expression */
export const fitsHere = (label: string, around: Surroundings): string =>
  ["ubuntu", "macos", "windows"]
    .filter((system) => around.runtimeOf(system) === undefined)
    .map((system) => `!startsWith(${label}, '${system}')`)
    .join(" && ");

/** The matrix without the combinations that no machine is for. */
export function withoutLeft(
  matrix: Readonly<Record<string, unknown>>,
  { left }: Placed,
): Readonly<Record<string, unknown>> {
  if (left === undefined) return matrix;
  const { key, values } = left;
  const isLeft = (value: unknown) => value !== undefined && values.includes(value);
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
