import type { Run, RunStatus } from "#api/kinds/run.ts";

/** Records when each running attempt was first observed, by the controller's clock. */
export class FirstSeenTimes {
  readonly #byUid = new Map<string, { readonly attempt: number | undefined; readonly since: number }>();

  /** @param status the current status, or undefined if the Run was deleted */
  note(uid: string, status: RunStatus | undefined, now: number): void {
    if (status?.phase !== "Running") this.#byUid.delete(uid);
    else if (this.#byUid.get(uid)?.attempt !== status.attempt)
      this.#byUid.set(uid, { attempt: status.attempt, since: now });
  }

  /** Returns the time in milliseconds since the epoch, or undefined if the attempt is not known to be running. */
  since({ metadata, status }: Pick<Run, "metadata" | "status">): number | undefined {
    const entry = this.#byUid.get(metadata.uid);
    return entry?.attempt === status?.attempt ? entry?.since : undefined;
  }
}
