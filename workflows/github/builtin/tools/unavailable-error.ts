/** A tool cannot be downloaded or cannot run here. The job can continue with another version and a warning. */
export class UnavailableError extends Error {
  override readonly name = "UnavailableError";
}
