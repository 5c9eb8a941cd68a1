/** Rejects the numbers in a workflow that may have lost digits on their way, such as an unquoted 19-digit ID. */

import type { KubeObject } from "#api/meta.ts";
import { invalid } from "#api/validation/rule.ts";
import { isObject, propertiesOf } from "#util/json.ts";
import { isLongNumber } from "#util/rounding.ts";
import { type FieldError, under } from "#workflows/compile/field-error.ts";
import type { Check } from "./check.ts";
import { admitted, verdictOf } from "./verdict.ts";

export const checkLongNumbers: Check<KubeObject> = async ({ object, oldObject, requester }, { controller }) => {
  // The controller only passes on stored values.
  if (requester?.username === controller) return admitted;

  const errors = longNumberErrors(propertiesOf(object).spec);
  const old = errors.length === 0 ? [] : longNumberErrors(propertiesOf(oldObject).spec);
  const oldPaths = new Set(old.map(({ path }) => path));
  return verdictOf(errors.filter(({ path }) => !oldPaths.has(path)));
};

function longNumberErrors(spec: unknown): FieldError[] {
  const errors: FieldError[] = [];
  // A queue instead of recursion, because the sender chooses the depth.
  const queue = [{ value: spec, path: "spec" }];
  for (const { value, path } of queue) {
    if (isLongNumber(value)) {
      const message = `the number ${value} is too large to keep all of its digits; put quotes around it`;
      errors.push(invalid(path, message, "In an SDK, pass it as a string."));
    }

    for (const [key, member] of membersToCheck(value))
      if (typeof member === "object" || isLongNumber(member)) queue.push({ value: member, path: under(path, key) });
  }

  return errors;
}

/** GitHub rounds the numbers of its workflows and events too, and those must run unchanged. */
function membersToCheck(value: unknown): Iterable<[string | number, unknown]> {
  if (Array.isArray(value)) return value.entries();
  if (!isObject(value) || (isObject(value.github) && value.jobs !== undefined)) return [];
  return Object.entries(value).filter(([key]) => key !== "github");
}
