import { Type } from "@sinclair/typebox";
import { invalid } from "#api/validation/rule.ts";
import { compileFlag } from "./compile-common.ts";
import { compileTemplate } from "./expressions/compile.ts";
import type { Scope } from "./expressions/scopes.ts";
import { type FieldError, under } from "./field-error.ts";
import { closed, hasForm } from "./plain/model.ts";
import type { ConcurrencyPlan } from "./plan.ts";

const Form = Type.Object(
  {
    group: Type.String({ minLength: 1, maxLength: 1024 }),
    "cancel-in-progress": Type.Optional(Type.Unknown()),
    queue: Type.Optional(Type.String({ pattern: "^(single|max)$" })),
  },
  closed("a group name, or a map with group, cancel-in-progress and queue (single or max)"),
);

export const queueConflict = "queue: max cannot be combined with cancel-in-progress: true";

/**
 * Compiles the `concurrency` of a workflow or job.
 * @param of the path of the workflow or job
 */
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
  if (spec.queue === "max" && cancels.flag === true)
    errors.push(invalid(under(path, "queue"), queueConflict, "Remove one of them."));
  const queue = spec.queue === undefined ? {} : { queue: { text: spec.queue, expressions: [] } };
  return {
    concurrency: { group: group.template, cancelInProgress: cancels.flag, ...queue },
    errors: [...errors, ...group.errors, ...cancels.errors],
  };
}
