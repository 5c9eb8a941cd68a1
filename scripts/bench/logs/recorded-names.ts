/** The namespace and Run that the recording belongs to. */
export const namespace = "bench";
export const runName = "busy";

export interface RecordedTask {
  readonly messageBytes: number;
  /** Bytes that the program of the Run printed. */
  readonly printed: number;
  /** Whether the records belong to the followed Run. If false, all but the last belong to another Run. */
  readonly own: boolean;
  /** The aggregation layer's CA certificate, in PEM format. */
  readonly ca: string;
}
