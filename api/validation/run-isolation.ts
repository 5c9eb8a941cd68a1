import type { Run } from "../kinds/run.ts";
import { forbidden, type Rule } from "./rule.ts";

/** A Run with a dedicated Pod cannot share anything with other Runs. */
export const runIsolation: Rule<Run> = ({ spec }) =>
  (["workspace", "affinity"] as const)
    .filter((field) => spec.isolation === "Pod" && spec[field] !== undefined)
    .map((field) =>
      forbidden(
        "spec.isolation",
        `an isolated Run cannot use spec.${field}, because that field is for Runs that share Pods`,
        "Remove one of the two fields. Use artifacts to pass files to and from an isolated Run.",
      ),
    );
