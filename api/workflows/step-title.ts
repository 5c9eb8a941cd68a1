import { clip } from "#util/text.ts";
import type { StepStatus } from "../kinds/workflow-run.ts";

/** A title is the prefix of every line of output, and the title of a GitHub step can have 256 characters. */
const maxDisplayLength = 70;

/**
 * Returns the text that identifies a step for users. It can contain any character. Selectors and references need the
 * name instead.
 */
export const displayStepName = ({ name, title }: Pick<StepStatus, "name" | "title">): string =>
  title === undefined ? name : clip(title, maxDisplayLength);

/** Like {@link displayStepName}, but quotes a title, for use in a sentence. */
export const quotedStepName = (step: Pick<StepStatus, "name" | "title">): string =>
  step.title === undefined ? step.name : `"${displayStepName(step)}"`;
