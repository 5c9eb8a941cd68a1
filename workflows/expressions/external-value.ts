import type { ValueFrom } from "#api/runs/references.ts";

/**
 * A placeholder for the value of a variable with `valueFrom`, which only the Pod's agent can read. It is a class, so
 * that no user string or JSON can imitate it.
 */
export class ExternalValue {
  readonly valueFrom: ValueFrom;

  constructor(valueFrom: ValueFrom) {
    this.valueFrom = valueFrom;
  }

  /** The reference for an expression. It is never optional, because a missing value must not become an empty string. */
  get required(): ValueFrom {
    return Object.fromEntries(Object.entries(this.valueFrom).map(([field, { name, key }]) => [field, { name, key }]));
  }
}

export const externalValueAdvice =
  "Read the variable in a script, which can also be a step of an Action. To use a value that is not secret in expressions, write it to an output of that step.";
