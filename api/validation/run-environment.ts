import { isReservedVariable } from "../environment.ts";
import type { Run } from "../kinds/run.ts";
import { forbidden, type Rule } from "./rule.ts";

/** kruntimes would silently overwrite a user's value for a reserved variable. */
export const runEnvironment: Rule<Run> = ({ spec }) =>
  (spec.env ?? []).flatMap(({ name }, index) =>
    isReservedVariable(name)
      ? [
          forbidden(
            `spec.env[${index}].name`,
            `${name} is reserved for kruntimes`,
            "Choose another name. HOME, TMPDIR and names that begin with KRUNTIME_ are reserved.",
          ),
        ]
      : [],
  );
