import { duplicate, type FieldError, forbidden, invalid, noField, required } from "../field-errors.ts";
import { CelError, evaluateCel, optional, unescapeFields } from "./cel.ts";
import type { ValidationRule } from "./types.ts";

/** One entry of `x-kubernetes-validations`, compiled. */
export interface Rule {
  readonly usesOldSelf: boolean;
  /** Checks the rule and reports any violation. `oldSelf` is undefined if there was no previous value. */
  check(self: unknown, oldSelf: unknown, path: string): FieldError | undefined;
}

interface RuleScope {
  readonly path: string;
  /** For messages: `object`, `string`, ... */
  readonly typeName: string;
  readonly correlatable: boolean;
  /** Whether the node has `apiVersion`, `kind` and `metadata` without declaring them. */
  readonly isResource: boolean;
  /** Whether a path of member names leads to a field below the node. */
  hasField(path: readonly string[]): boolean;
}

/** @throws Error that names the path of a rule that cannot be used. */
export function compileRules(rules: readonly ValidationRule[], scope: RuleScope): Rule[] {
  return rules.map((rule, index) =>
    compileRule(rule, { ...scope, path: `${scope.path}.x-kubernetes-validations[${index}]` }),
  );
}

const reasons = new Set(["FieldValueInvalid", "FieldValueForbidden", "FieldValueRequired", "FieldValueDuplicate"]);

function compileRule(rule: ValidationRule, scope: RuleScope): Rule {
  const { path } = scope;
  if (typeof rule.rule !== "string" || rule.rule.trim() === "")
    throw new Error(`${path}.rule: Required value: rule is required`);
  if (rule.reason !== undefined && !reasons.has(rule.reason)) {
    throw new Error(
      `${path}.reason: Unsupported value: ${JSON.stringify(rule.reason)}: supported values: ${[...reasons].join(", ")}`,
    );
  }

  if (rule.message?.includes("\n")) throw new Error(`${path}.message: Invalid value: must not contain line breaks`);

  checkFields(rule.rule, `${path}.rule`, scope);
  checkFields(rule.messageExpression ?? "", `${path}.messageExpression`, scope);
  const usesOldSelf = /\boldSelf\b/.test(rule.rule);
  if (usesOldSelf && !scope.correlatable) {
    throw new Error(
      `${path}.rule: Invalid value: oldSelf cannot be used on the uncorrelatable portion of the schema (inside a list that is not x-kubernetes-list-type: map)`,
    );
  }

  if (rule.optionalOldSelf === true && !usesOldSelf) {
    throw new Error(
      `${path}.optionalOldSelf: Invalid value: true: may not be set to true when oldSelf is not used in rule`,
    );
  }

  const suffix = rule.fieldPath === undefined ? "" : checkFieldPath(rule.fieldPath, `${path}.fieldPath`, scope);
  return {
    usesOldSelf,
    check(self, oldSelf, at) {
      if (usesOldSelf && oldSelf === undefined && rule.optionalOldSelf !== true) return undefined;

      const variables = { self, oldSelf: rule.optionalOldSelf === true ? optional(oldSelf) : oldSelf };
      const node = at === "" ? noField : at;
      try {
        if (evaluateCel(rule.rule, variables) === true) return undefined;
      } catch (error) {
        if (!(error instanceof CelError)) throw error;
        return invalid(node, scope.typeName, `${error.message} evaluating rule: ${ruleText(rule)}`);
      }

      const field = suffix === "" ? node : `${at}${suffix}`.replace(/^\./, "");
      // The real server passes the unwrapped old value to messages, so they cannot use it as an optional.
      return failureOf(rule, field, scope.typeName, messageOf(rule, { self, oldSelf }));
    },
  };
}

/** The library checks no types, and a misspelled field in `has()` would silently be absent. */
function checkFields(source: string, path: string, scope: RuleScope): void {
  for (const [, fields = ""] of unescapeFields(source).matchAll(/\b(?:self|oldSelf)((?:\.\w+\b(?!\())+)/g)) {
    const isImplicit = scope.isResource && /^\.(apiVersion|kind|metadata)\b/.test(fields);
    if (!isImplicit && !scope.hasField(fields.slice(1).split(".")))
      throw new Error(`${path}: compilation failed: undefined field '${fields.slice(1)}'`);
  }
}

function checkFieldPath(text: string, path: string, scope: RuleScope): string {
  if (!/^(?:\.[A-Za-z_][A-Za-z0-9_-]*|\['[^']+'\])+$/.test(text)) {
    throw new Error(`${path}: Invalid value: ${JSON.stringify(text)}: must be a JSON path like .spec.name or ['a-b']`);
  }

  const names = [...text.matchAll(/\.([A-Za-z_][A-Za-z0-9_-]*)|\['([^']+)'\]/g)].map(
    ([, plain, quoted]) => plain ?? quoted ?? "",
  );
  if (!scope.hasField(names)) {
    throw new Error(
      `${path}: Invalid value: ${JSON.stringify(text)}: fieldPath ${text} does not refer to a valid field`,
    );
  }

  return text.replaceAll(/\['([^']+)'\]/g, "[$1]");
}

const ruleText = (rule: ValidationRule): string => (rule.message ?? rule.rule).trim();

/**
 * Returns the result of the message expression if it is usable. Falls back to the message, and then to the rule itself.
 */
function messageOf(rule: ValidationRule, variables: Readonly<Record<string, unknown>>): string {
  try {
    const text = rule.messageExpression === undefined ? undefined : evaluateCel(rule.messageExpression, variables);
    if (typeof text === "string" && text.trim() !== "" && !text.includes("\n")) return text;
  } catch (error) {
    if (!(error instanceof CelError)) throw error;
  }

  return rule.message === undefined ? `failed rule: ${rule.rule.trim()}` : rule.message.trim();
}

function failureOf(rule: ValidationRule, path: string, typeName: string, message: string): FieldError {
  switch (rule.reason) {
    case "FieldValueForbidden":
      return forbidden(path, message);
    case "FieldValueRequired":
      return required(path, message);
    case "FieldValueDuplicate":
      return duplicate(path, typeName);
    default:
      return invalid(path, typeName, message);
  }
}
