import type { Run, RunStatus } from "#api/kinds/run.ts";

/** Records when each running attempt was first observed, by the controller's clock. */
export class Sightings {
  readonly #byUid = new Map<string, { readonly attempt: number | undefined; readonly since: number }>();

  /** @param status as it is now; undefined when the Run is gone */
  note(uid: string, status: RunStatus | undefined, now: number): void {
    if (status?.phase !== "Running") this.#byUid.delete(uid);
    else if (this.#byUid.get(uid)?.attempt !== status.attempt)
      this.#byUid.set(uid, { attempt: status.attempt, since: now });
  }

  /** In milliseconds since the epoch; undefined when that attempt is not known to be at work. */
  since({ metadata, status }: Pick<Run, "metadata" | "status">): number | undefined {
    const sighting = this.#byUid.get(metadata.uid);
    return sighting?.attempt === status?.attempt ? sighting?.since : undefined;
  }
}
