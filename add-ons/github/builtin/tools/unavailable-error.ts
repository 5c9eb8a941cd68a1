/**
 * A tool cannot be downloaded or cannot run here. If the job allows substitution, it continues with another version.
 */
export class UnavailableError extends Error {
  override readonly name = "UnavailableError";
  /** What to do, if installing the tool is not the best advice. */
  readonly advice: string | undefined;

  constructor(message: string, advice?: string) {
    super(message);
    this.advice = advice;
  }
}
