import { Type } from "@sinclair/typebox";
import { KeyRef } from "#api/kinds/run-inputs.ts";
import { invalid } from "#api/validation/rule.ts";
import { isObject } from "#util/json.ts";
import { type FieldError, under } from "../compile/field-error.ts";
import { ExternalValue } from "../expressions/external-value.ts";
import { closed, hasForm } from "../plain/model.ts";

const Key = (description: string) => Type.Optional(Type.Object(KeyRef("").properties, closed(description)));
export const Variable = Type.Object(
  {
    valueFrom: Type.Object(
      { secretKeyRef: Key("Selects a key of a Secret."), configMapKeyRef: Key("Selects a key of a ConfigMap.") },
      closed("Source of the variable's value. The Runtime must list the Secret or ConfigMap."),
    ),
  },
  closed(
    "valueFrom with a secretKeyRef or a configMapKeyRef, such as {valueFrom: {secretKeyRef: {name: db, key: password}}}",
  ),
);

/** Whether the value of a variable is meant as a reference, even if its form is wrong. */
export const isValueFrom = (value: unknown): boolean =>
  isObject(value) && ["valueFrom", "secretKeyRef", "configMapKeyRef"].some((key) => key in value);

/** Compiles `{valueFrom: ...}`, and adds any problems to `errors`. */
export function compileValueFrom(value: unknown, path: string, errors: FieldError[]): ExternalValue | undefined {
  const field = under(path, "valueFrom");
  // Otherwise, a user who supplies an input could select any Secret that the Runtime lists.
  if (JSON.stringify(value).includes("${{")) {
    errors.push(invalid(field, "valueFrom cannot contain expressions", "Use a literal name and key."));
    return undefined;
  }

  if (!hasForm(Variable, value, { path, errors })) return undefined;
  if (Object.keys(value.valueFrom).length === 1) return new ExternalValue(value.valueFrom);

  errors.push(
    invalid(field, "exactly one of secretKeyRef and configMapKeyRef must be set", `Specify ${Variable.description}.`),
  );
  return undefined;
}
