/** A workflow file cannot be read, or does not specify what to run or deploy. */
export class WorkflowFileError extends Error {
  override readonly name = "WorkflowFileError";
}
