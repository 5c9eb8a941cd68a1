/** A tool cannot be downloaded or cannot run here. If the job allows substitution, it continues with another version. */
export class UnavailableError extends Error {
  override readonly name = "UnavailableError";
}
