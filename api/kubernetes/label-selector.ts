/**
 * Label selectors as written in URLs: `a=b,c!=d,e in (f,g),h notin (i),j,!k,l>1`. A requirement with `!=` or `notin`
 * also matches objects that lack the label.
 */

/** Labels of an object, if it has any. */
export type Labels = Readonly<Record<string, string>> | undefined;
/** Whether labels are selected. */
export type LabelSelector = (labels: Labels) => boolean;

export interface LabelRequirement {
  readonly key: string;
  readonly operator: "In" | "NotIn" | "Exists" | "DoesNotExist" | "Gt" | "Lt";
  readonly values: readonly string[];
}

/** A string is not a valid label selector. The message identifies the unexpected token. */
export class SelectorError extends Error {
  override readonly name = "SelectorError";
}

const keyPattern = /^(?:[a-z0-9](?:[-a-z0-9.]*[a-z0-9])?\/)?[A-Za-z0-9](?:[-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?$/;
const valuePattern = /^(?:[A-Za-z0-9](?:[-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?)?$/;
const tokenPattern = /\s*(!=|==|=|!|>|<|\(|\)|,|[^\s!=<>(),]+)/y;

/**
 * Parses a label selector.
 *
 * @throws SelectorError
 */
export function parseLabelSelector(text: string): LabelSelector {
  const requirements = parseLabelRequirements(text);
  return (labels) => matchesAll(requirements, labels);
}

/** Returns the requirements of a selector in an object, such as a ReplicaSet. */
export function requirementsOf(selector: {
  readonly matchLabels?: Labels;
  readonly matchExpressions?: readonly (Omit<LabelRequirement, "values"> & Partial<LabelRequirement>)[] | undefined;
}): LabelRequirement[] {
  const { matchLabels = {}, matchExpressions = [] } = selector;
  return [
    ...Object.entries(matchLabels).map(([key, value]) => ({ key, operator: "In" as const, values: [value] })),
    ...matchExpressions.map(({ key, operator, values = [] }) => ({ key, operator, values })),
  ];
}

export const matchesAll = (requirements: readonly LabelRequirement[], labels: Labels): boolean =>
  requirements.every((requirement) => matches(requirement, labelOf(labels, requirement.key)));

function matches({ operator, values }: LabelRequirement, value: string | undefined): boolean {
  if (value === undefined) return operator === "NotIn" || operator === "DoesNotExist";
  if (operator === "In" || operator === "NotIn") return values.includes(value) === (operator === "In");
  if (operator === "Exists" || operator === "DoesNotExist") return operator === "Exists";
  if (!/^-?\d+$/.test(value)) return false;
  return operator === "Gt" ? Number(value) > Number(values[0]) : Number(value) < Number(values[0]);
}

/** @throws SelectorError */
export function parseLabelRequirements(text: string): LabelRequirement[] {
  const tokens = tokenize(text);
  const requirements: LabelRequirement[] = [];
  let position = 0;
  const peek = (): string => tokens[position] ?? "";
  const next = (): string => tokens[position++] ?? "";

  if (tokens.length === 0) return [];

  for (;;) {
    requirements.push(requirement());
    if (position === tokens.length) break;

    const separator = next();
    if (separator !== ",") throw new SelectorError(`found '${separator}', expected: ',' or 'end of string'`);
    if (position === tokens.length) throw new SelectorError("found '', expected: identifier after ','");
  }

  return requirements;

  function requirement(): LabelRequirement {
    if (peek() === "!") {
      next();
      return { key: labelKey(next()), operator: "DoesNotExist", values: [] };
    }

    const key = labelKey(next());
    switch (peek()) {
      case "":
      case ",":
        return { key, operator: "Exists", values: [] };
      case "=":
      case "==":
      case "!=":
        return { key, operator: next() === "!=" ? "NotIn" : "In", values: [optionalValue()] };
      case ">":
      case "<": {
        const greater = next() === ">";
        const text = next();
        if (!/^-?\d+$/.test(text)) {
          throw new SelectorError(
            `values[0][${key}]: Invalid value: "${text}": for 'Gt', 'Lt' operators, the value must be an integer`,
          );
        }

        return { key, operator: greater ? "Gt" : "Lt", values: [text] };
      }
      case "in":
      case "notin":
        return { key, operator: next() === "in" ? "In" : "NotIn", values: [...valueSet()] };
      default:
        throw new SelectorError(`found '${peek()}', expected: in, notin, =, ==, !=, gt, lt`);
    }
  }

  /** `a=` and `a!=` compare with the empty string. */
  function optionalValue(): string {
    return peek() === "" || peek() === "," ? "" : labelValue(next());
  }

  function valueSet(): Set<string> {
    const open = next();
    if (open !== "(") throw new SelectorError(`found '${open}', expected: '('`);

    const values = new Set<string>();
    for (;;) {
      if (peek() === "," || peek() === ")") values.add("");
      else values.add(labelValue(next()));

      const separator = next();
      if (separator === ")") return values;
      if (separator !== ",") throw new SelectorError(`found '${separator}', expected: ',' or ')'`);
    }
  }
}

function tokenize(text: string): string[] {
  const tokens: string[] = [];
  tokenPattern.lastIndex = 0;
  const end = text.trimEnd().length;
  while (tokenPattern.lastIndex < end) {
    const match = tokenPattern.exec(text);
    if (match?.[1] === undefined) throw new SelectorError(`unable to parse requirement: ${JSON.stringify(text)}`);

    tokens.push(match[1]);
  }

  return tokens;
}

function labelKey(text: string): string {
  if (text.length > 317 || !keyPattern.test(text)) {
    throw new SelectorError(
      `key: Invalid value: ${JSON.stringify(text)}: name part must consist of alphanumeric characters, '-', '_' or '.', and must start and end with an alphanumeric character`,
    );
  }

  return text;
}

function labelValue(text: string): string {
  if (!valuePattern.test(text)) {
    throw new SelectorError(
      `values[0]: Invalid value: ${JSON.stringify(text)}: a valid label must be an empty string or consist of alphanumeric characters, '-', '_' or '.', and must start and end with an alphanumeric character`,
    );
  }

  return text;
}

function labelOf(labels: Labels, key: string): string | undefined {
  return labels !== undefined && Object.hasOwn(labels, key) ? labels[key] : undefined;
}
