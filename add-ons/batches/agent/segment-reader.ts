/** Reads the segments for one page of results, and limits the time, the requests and the memory that the page uses. */

import type { ArtifactStore } from "#stores/port.ts";
import type { Clock } from "#system/ports.ts";
import { readSegment, type Segment, type SegmentHeader } from "./batch-results.ts";

/** The number of segments to read at the same time. */
export const concurrentReads = 16;
const maxPageMs = 5000;
const maxReads = 512;
const maxLoadedBytes = 16 * 1024 * 1024;
/** A segment of up to this size arrives together with its header, so keeping it saves a second read. */
export const smallSegmentBytes = 16 * 1024;
const maxCachedBytes = 8 * 1024 * 1024;

const cachedBytesOf = ({ succeeded, failed }: SegmentHeader): number => 512 + 8 * (succeeded.length + failed.length);

/** Consecutive pages search the same headers. A recorded segment never changes, so its header can be kept. */
class HeaderCache {
  readonly #headers = new Map<string, SegmentHeader>();
  #bytes = 0;

  get(key: string): SegmentHeader | undefined {
    return this.#headers.get(key);
  }

  add(key: string, header: SegmentHeader): void {
    if (this.#headers.has(key)) return;

    this.#headers.set(key, header);
    this.#bytes += cachedBytesOf(header);
    for (const [oldest, evicted] of this.#headers) {
      if (this.#bytes <= maxCachedBytes) return;

      this.#headers.delete(oldest);
      this.#bytes -= cachedBytesOf(evicted);
    }
  }
}

const caches = new WeakMap<ArtifactStore, HeaderCache>();

export class SegmentReader {
  readonly #store: ArtifactStore;
  readonly #batchUid: string;
  readonly #clock: Pick<Clock, "monotonic">;
  readonly #deadline: number;
  readonly #cache: HeaderCache;
  readonly #loaded = new Map<number, Segment>();
  #loadedBytes = 0;
  #reads = 0;

  constructor(store: ArtifactStore, batchUid: string, clock: Pick<Clock, "monotonic">) {
    this.#store = store;
    this.#batchUid = batchUid;
    this.#clock = clock;
    this.#deadline = clock.monotonic() + maxPageMs;
    this.#cache = caches.get(store) ?? new HeaderCache();
    caches.set(store, this.#cache);
  }

  /** Whether the page must end, even if it has no results yet. */
  get isExhausted(): boolean {
    return this.#reads >= maxReads || this.#loadedBytes > maxLoadedBytes || this.#clock.monotonic() > this.#deadline;
  }

  /** @param needsLines whether the caller is going to ask for the whole segment */
  async header(number: number, needsLines = (_: SegmentHeader) => false): Promise<SegmentHeader> {
    return this.#cache.get(`${this.#batchUid}/${number}`) ?? this.#read(number, needsLines);
  }

  async segment(number: number): Promise<Segment> {
    return this.#loaded.get(number) ?? this.#read(number, () => true);
  }

  async #read(number: number, needsLines: (header: SegmentHeader) => boolean): Promise<Segment> {
    this.#reads++;
    const keeps = (header: SegmentHeader, sizeBytes: number) => sizeBytes <= smallSegmentBytes || needsLines(header);
    const segment = await readSegment(this.#store, this.#batchUid, number, keeps);
    const { lines, ...header } = segment;
    this.#cache.add(`${this.#batchUid}/${number}`, header);
    if (lines.length > 0) this.#loaded.set(number, segment);

    this.#loadedBytes += lines.length;
    return segment;
  }
}
