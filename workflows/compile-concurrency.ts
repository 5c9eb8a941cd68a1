import { Type } from "@sinclair/typebox";
import { compileFlag } from "./compile-common.ts";
import { compileTemplate } from "./expressions/compile.ts";
import type { Scope } from "./expressions/scopes.ts";
import { type FieldError, under } from "./field-error.ts";
import { closed, hasForm } from "./plain/model.ts";
import type { ConcurrencyPlan } from "./plan.ts";

const Form = Type.Object(
  { group: Type.String({ minLength: 1, maxLength: 1024 }), "cancel-in-progress": Type.Optional(Type.Unknown()) },
  closed("a group name, or a map with group and cancel-in-progress"),
);

/** `concurrency` of a workflow or job. @param of its path */
export function compileConcurrency(
  written: unknown,
  scope: Scope,
  of: string,
): { readonly concurrency?: ConcurrencyPlan; readonly errors: readonly FieldError[] } {
  const path = under(of, "concurrency");
  const errors: FieldError[] = [];
  const spec = typeof written === "string" ? { group: written } : written;
  if (spec === undefined || !hasForm(Form, spec, { path, errors })) return { errors };
  const group = compileTemplate(spec.group, scope, spec === written ? under(path, "group") : path);
  const cancels = compileFlag(spec["cancel-in-progress"], { rest: scope }, under(path, "cancel-in-progress"));
  return {
    concurrency: { group: group.template, cancelInProgress: cancels.flag },
    errors: [...group.errors, ...cancels.errors],
  };
}
