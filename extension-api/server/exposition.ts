import { by, type Metric, single } from "#process/metrics.ts";

const prefix = "kruntimes_run_extension_api_";

/** The service's counters. */
export class Counters {
  #responses: Record<string, number> = {};
  #records = 0;
  #bytes = 0;

  countResponse(code: number): void {
    this.#responses[code] = (this.#responses[code] ?? 0) + 1;
  }

  sent(records: number, bytes: number): void {
    this.#records += records;
    this.#bytes += bytes;
  }

  metrics(): readonly Metric[] {
    return [
      by("code", `${prefix}answers_total`, "counter", "Number of responses, by HTTP status code.", this.#responses),
      single(`${prefix}stream_records_total`, "counter", "Number of records sent to log followers.", this.#records),
      single(`${prefix}stream_bytes_total`, "counter", "Number of bytes sent to log followers.", this.#bytes),
    ];
  }
}

/** Returns the current stream metrics for a scrape. */
export function streamMetrics(now: {
  readonly followers: number;
  readonly snapshots: number;
  readonly streams: number;
  readonly bytes: number;
}): readonly Metric[] {
  return [
    single(`${prefix}followers`, "gauge", "Number of open log streams.", now.followers),
    single(`${prefix}snapshots`, "gauge", "Number of log snapshot requests in progress.", now.snapshots),
    single(
      `${prefix}pod_streams`,
      "gauge",
      "Number of Pod logs being followed. Clients of the same Pod share one stream.",
      now.streams,
    ),
    single(`${prefix}waiting_bytes`, "gauge", "Number of bytes buffered for slow followers.", now.bytes),
  ];
}
