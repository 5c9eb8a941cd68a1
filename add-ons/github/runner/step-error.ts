/**
 * A step cannot continue, and the workflow's author can fix the cause. The runner prints the message as an error
 * annotation, without a stack trace. The message must state what failed and what to do.
 */
export class StepError extends Error {
  override readonly name = "StepError";
}
