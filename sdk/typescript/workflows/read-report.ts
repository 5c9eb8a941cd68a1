import { fromStart, type Logs } from "../logs/logs.ts";
import { type LogReport, LogScanner } from "./log-report.ts";

export interface ReportRequest {
  readonly namespace: string;
  readonly runName: string;
  readonly attempt: number;
}

/**
 * Reads the whole log of a finished attempt, and returns the report on it.
 * @throws StatusError if the log cannot be read
 */
export async function readLogReport(
  logs: Logs,
  { namespace, runName, attempt }: ReportRequest,
  signal: AbortSignal,
): Promise<LogReport> {
  const scanner = new LogScanner();
  // Following also returns the records that were still on their way when the Run finished.
  const request = logs.getLogs(namespace, runName, { follow: true, cursor: fromStart, attempt });
  for await (const batch of await request.batches(signal, "last")) for (const record of batch) scanner.read(record);
  return scanner.finish();
}
