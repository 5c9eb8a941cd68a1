import type { Run } from "../kinds/run.ts";
import type { LabelSelector, RunAffinityTerm } from "../kinds/run-affinity.ts";
import type { FieldError } from "../kubernetes/field-error.ts";
import { runtimePodTopology } from "../labels.ts";
import { labelForm, qualifiedName } from "../names.ts";
import { invalid, type Rule, required } from "./rule.ts";

/** An empty selector would match every Run, and a selector with invalid labels would match none. */
export const runAffinity: Rule<Run> = ({ spec }) =>
  (["runAffinity", "runAntiAffinity"] as const).flatMap((side) => {
    const rules = spec.affinity?.[side];
    const path = `spec.affinity.${side}`;
    const hard = "requiredDuringSchedulingIgnoredDuringExecution";
    const soft = "preferredDuringSchedulingIgnoredDuringExecution";
    return [
      ...(rules?.[hard] ?? []).flatMap((term, index) => [
        ...checkRequiredTopology(`${path}.${hard}[${index}]`, term),
        ...checkTerm(`${path}.${hard}[${index}]`, term),
      ]),
      ...(rules?.[soft] ?? []).flatMap(({ runAffinityTerm }, index) =>
        checkTerm(`${path}.${soft}[${index}].runAffinityTerm`, runAffinityTerm),
      ),
    ];
  });

function checkRequiredTopology(path: string, { topologyKey }: RunAffinityTerm): FieldError[] {
  if (topologyKey === runtimePodTopology) return [];

  const advice = `Use ${runtimePodTopology}, or make the term preferred.`;
  return [invalid(`${path}.topologyKey`, `a required term cannot use ${topologyKey}`, advice)];
}

function checkTerm(path: string, { labelSelector }: RunAffinityTerm): FieldError[] {
  const at = `${path}.labelSelector`;
  const { matchLabels = {}, matchExpressions = [] } = labelSelector;
  if (Object.keys(matchLabels).length === 0 && matchExpressions.length === 0) {
    return [required(at, "the selector is empty", "Specify at least one label in matchLabels or matchExpressions.")];
  }

  return [
    ...Object.entries(matchLabels).flatMap(([key, value]) => [
      ...checkKey(`${at}.matchLabels`, key),
      ...checkValue(`${at}.matchLabels[${key}]`, value),
    ]),
    ...matchExpressions.flatMap((expression, index) => checkExpression(`${at}.matchExpressions[${index}]`, expression)),
  ];
}

type Expression = NonNullable<LabelSelector["matchExpressions"]>[number];

function checkExpression(path: string, { key, operator, values = [] }: Expression): FieldError[] {
  const errors = checkKey(`${path}.key`, key);
  const takesValues = operator === "In" || operator === "NotIn";
  if (takesValues && values.length === 0) {
    errors.push(
      required(`${path}.values`, `the operator ${operator} requires values`, "List at least one value, or use Exists."),
    );
  }

  if (!takesValues && values.length > 0) {
    errors.push(
      invalid(`${path}.values`, `the operator ${operator} does not accept values`, "Remove values, or use In."),
    );
  }

  return [...errors, ...values.flatMap((value, index) => checkValue(`${path}.values[${index}]`, value))];
}

function checkKey(path: string, key: string): FieldError[] {
  if (qualifiedName.test(key)) return [];
  return [
    invalid(
      path,
      `"${key}" is not a valid label key`,
      "Use a name of at most 63 characters with an optional prefix, such as app or example.com/app.",
    ),
  ];
}

function checkValue(path: string, value: string): FieldError[] {
  if (labelForm.test(value)) return [];
  return [
    invalid(
      path,
      `"${value}" is not a valid label value`,
      "Use at most 63 letters, digits, hyphens, underscores and dots.",
    ),
  ];
}
