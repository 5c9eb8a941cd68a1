import type { Run } from "../kinds/run.ts";
import { type Rule, required } from "./rule.ts";

/** The state that Runs share is stored next to their workspace. */
export const runSharing: Rule<Run> = ({ spec }) =>
  spec.mode?.task?.shared === undefined || spec.workspace !== undefined
    ? []
    : [
        required(
          "spec.workspace",
          "mode.task.shared requires a workspace",
          "Set spec.workspace, or remove mode.task.shared.",
        ),
      ];
