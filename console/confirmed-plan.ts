/** What the page and the server share to ensure that a confirmation holds for the plan that it showed. */
import type { ReuseStatus } from "#api/kinds/workflow-reuse.ts";

/** The reason of the 409 for a request whose `plan` is no longer what would happen. */
export const planChangedReason = "PlanChanged";

export const planChangedMessage =
  "The plan has changed, so nothing was started. Check the new plan, and confirm again.";

/** Returns the parts of a plan that a user confirms. A changed file matters only if it changes the plan for a job. */
export const confirmedParts = ({ attempt, jobs, inheritedInputs }: ReuseStatus): string =>
  JSON.stringify([attempt, jobs, inheritedInputs]);
