import type { Failure } from "#sdk/workflows/failures.ts";
import type { LogReport } from "#sdk/workflows/log-report.ts";
import { pathTo } from "../browser/api.ts";
import { type Fetched, useFetched } from "./fetched.ts";

export type StepLog = NonNullable<Failure["log"]>;

/** Returns the report on a log, or undefined while it is loading. */
export type Reports = (log: StepLog | undefined) => Fetched<LogReport> | undefined;

/** Fetches the annotations, errors and summaries of finished steps, in the given order. */
export function useReports(namespace: string, logs: readonly StepLog[]): Reports {
  const pathOf = ({ runName, attempt }: StepLog) => pathTo("report", namespace, runName, String(attempt));
  const reports = useFetched<LogReport>(logs.map(pathOf));
  return (log) => log && reports.get(pathOf(log));
}
