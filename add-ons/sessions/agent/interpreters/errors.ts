import type { SessionFailure } from "#api/sessions/api.ts";

/** Ends an operation of the code interpreter with this reason and message. */
export class CodeFailure extends Error {
  override readonly name = "CodeFailure";
  readonly reason: SessionFailure;

  constructor(reason: SessionFailure, message: string) {
    super(message);
    this.reason = reason;
  }
}
