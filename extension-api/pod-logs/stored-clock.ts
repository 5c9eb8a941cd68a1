/** `2006-01-02T15:04:05`, a dot, nine digits, and the zone. */
const secondLength = 19;
const zoneAt = 29;

/** Parses the timestamps of stored lines. Consecutive lines often share a second, so each second is parsed only once. */
export class StoredClock {
  /** The latest second as it appears in the log, and its time zone. */
  #second = Buffer.alloc(0);
  #zone = Buffer.alloc(0);
  /** The same time, in seconds since the epoch. */
  #epoch = "";

  /** @returns nanoseconds since the epoch as 19 digits, or undefined if the input is not a time */
  read(data: Buffer, start: number, end: number): string | undefined {
    if (!isSame(this.#second, data, start, start + secondLength) || !isSame(this.#zone, data, start + zoneAt, end)) {
      const text = data.toString("latin1", start, end);
      const zone = text.slice(zoneAt);
      const ms =
        text[secondLength] === "." && zone !== "" ? Date.parse(text.slice(0, secondLength) + zone) : Number.NaN;
      if (Number.isNaN(ms) || ms < 1e12) return undefined;
      this.#epoch = String(ms / 1000);
      this.#second = Buffer.from(text.slice(0, secondLength));
      this.#zone = Buffer.from(zone);
    }
    return this.#epoch + data.toString("latin1", start + secondLength + 1, start + zoneAt);
  }
}

const isSame = (known: Buffer, data: Buffer, start: number, end: number): boolean =>
  known.length === end - start && data.compare(known, 0, known.length, start, end) === 0;
