/** A cluster usually has no Runtime for macOS or Windows, so such a job waits, and its run does not end. */
import { isObject } from "#util/json.ts";
import { shellArgument } from "#util/shell-quote.ts";
import { toRuntimeName } from "#workflows/compile/runtime-name.ts";
import { excludedByFilter, type Placement } from "../plan/placement.ts";
import { type Problem, warning } from "./model.ts";

export interface PlacedInstance extends Placement {
  readonly matrix: Readonly<Record<string, unknown>>;
}

const needsOtherSystem = ({ labels, runtime }: Placement): boolean =>
  labels.some((label) => /^(macos|windows)/i.test(label)) && runtime === toRuntimeName(labels[0] ?? "");

export function otherSystemWarnings(instances: readonly PlacedInstance[], path: string): Problem[] {
  const waiting = instances.filter(needsOtherSystem);
  if (waiting.length === 0) return [];

  const names = [...new Set(waiting.map(({ runtime }) => runtime))].join(" and ");
  const flags = matrixFlags(instances);
  const omit = flags
    ? `To leave these instances out, add ${flags}.`
    : "To leave the job out, select the other jobs with --job.";
  const advice = `${omit} To use another Runtime, add --platform ${waiting[0]?.labels[0]}=RUNTIME.`;
  return [warning(path, `the run does not end unless the namespace has a Runtime named ${names}`, advice)];
}

/** Returns the flags that keep exactly the Linux instances, with as few values as possible. */
function matrixFlags(instances: readonly PlacedInstance[]): string | undefined {
  const kept = instances.filter((instance) => !needsOtherSystem(instance)).flatMap(({ matrix }) => scalarsOf(matrix));
  const [best] = [...Map.groupBy(kept, ([key]) => key)]
    .map(([key, entries]) => ({ key, values: [...new Set(entries.map(([, value]) => value))] }))
    .filter(({ key, values }) =>
      instances.every(
        (instance) =>
          needsOtherSystem(instance) === Boolean(excludedByFilter(instance.matrix, { matrix: { [key]: values } })),
      ),
    )
    .sort((a, b) => a.values.length - b.values.length);

  return best?.values.map((value) => `--matrix ${shellArgument(`${best.key}:${value}`)}`).join(" ");
}

/** Returns the keys and values as `--matrix` spells them. */
const scalarsOf = (values: object, prefix = ""): (readonly [string, string])[] =>
  Object.entries(values).flatMap(([key, value]) =>
    isObject(value)
      ? scalarsOf(value, `${prefix}${key}.`)
      : [[prefix + key, typeof value === "string" ? value : JSON.stringify(value)] as const],
  );
