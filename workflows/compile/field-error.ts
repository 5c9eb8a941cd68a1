import { type FieldError, fieldPath, formatFieldError, type PathSegment } from "#api/kubernetes/field-error.ts";
import { forbidden } from "#api/validation/rule.ts";

export type { FieldError } from "#api/kubernetes/field-error.ts";

/** Builds a nested field path. For example, `under("spec.jobs", "build", "steps", 0)` is `spec.jobs.build.steps[0]`. */
export function under(path: string, ...segments: readonly PathSegment[]): string {
  return path + fieldPath("_", ...segments).slice(1);
}

/** Formats up to `limit` errors, one per line, followed by the number of remaining errors. */
export function formatErrors(errors: readonly FieldError[], limit = 10): string {
  const lines = errors.slice(0, limit).map(formatFieldError);
  if (errors.length > limit) lines.push(`and ${errors.length - limit} more`);
  return lines.join("\n");
}

export { listOf } from "#util/list-of.ts";

/**
 * Returns errors for the fields of a job or step that do not apply to its kind.
 *
 * @param rejectedFields the inapplicable fields, with what to do instead
 * @param what describes the kind, such as `a job with uses`
 */
export function rejectedFieldErrors<Spec extends object>(
  spec: Spec,
  rejectedFields: Readonly<Partial<Record<keyof Spec, string>>>,
  what: string,
  path: string,
): FieldError[] {
  return Object.entries(rejectedFields as Record<string, string>).flatMap(([name, instead]) =>
    spec[name as keyof Spec] === undefined
      ? []
      : [forbidden(under(path, name), `${what} cannot have ${name}`, instead)],
  );
}
