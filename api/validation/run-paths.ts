import type { FieldError } from "../field-error.ts";
import type { Run } from "../kinds/run.ts";
import { checkRelativePath, pathsOverlap, withoutDotPrefix } from "../paths.ts";
import { duplicate, invalid, type Rule } from "./rule.ts";

/** Paths must stay inside the working directory and outside the reserved directory. Artifact paths must not overlap. */
export const runPaths: Rule<Run> = ({ spec }) => {
  const inputs = spec.artifactInputs ?? [];
  return [
    ...checkPath("spec.source.inlinePath", spec.source?.inlinePath),
    ...checkPath("spec.mode.task.entrypoint", spec.mode?.task?.entrypoint),
    ...inputs.flatMap(({ path }, index) => checkPath(`spec.artifactInputs[${index}].path`, path)),
    ...inputs.flatMap(({ path }, index) => {
      const twin = inputs.findIndex((other) => pathsOverlap(other.path, path));
      if (twin === index) return [];
      return [
        duplicate(
          `spec.artifactInputs[${index}].path`,
          `"${path}" overlaps with "${inputs[twin]?.path}" in artifactInputs[${twin}]`,
          "Give each artifact a separate path.",
        ),
      ];
    }),
  ];
};

function checkPath(field: string, path: string | undefined): FieldError[] {
  const violation = path === undefined ? undefined : checkRelativePath(withoutDotPrefix(path));
  return violation === undefined ? [] : [invalid(field, violation.message, violation.advice)];
}
