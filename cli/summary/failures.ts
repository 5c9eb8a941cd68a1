import type { Run } from "#api/kinds/run.ts";
import { type Reason, reasons } from "#api/status/reasons.ts";
import { type Cause, causesOf, type Failure, matrixValues } from "#sdk/workflows/failures.ts";
import { errorsIn, type LogReport } from "#sdk/workflows/log-report.ts";
import type { UsedRuns } from "#sdk/workflows/used-runs.ts";
import { labelOf } from "../progress/label.ts";
import { terminalText } from "../progress/log-line.ts";
import { type Tails, unquoted } from "../progress/tails.ts";

type Output = Pick<Tails, "of" | "report">;

// The error of sudo itself advises changing the container's configuration, which the author of a workflow cannot do.
const sudoError = /"no new privileges" flag is set/;
const sudoAdvice = "  sudo works only in an isolated job, on a Runtime that sets isolatedPods.allowSudo.";

/**
 * Explains each failed Run with the errors in its log. If the log has none, shows the advice for the Run's reason, and
 * any last lines of output that its message does not quote.
 *
 * @param continued the names of the Runs whose failures `continue-on-error` tolerates, which are left out
 */
export function failureLines(
  runs: readonly Run[],
  tails: Output,
  hasMultiple: boolean,
  used: UsedRuns | undefined,
  continued: ReadonlySet<string>,
): string[] {
  return runs.flatMap((run) => {
    const { phase, reason = "", message = "" } = run.status ?? {};
    if (phase !== "Failed" && phase !== "Timeout") return [];
    if (continued.has(run.metadata.name)) return [];
    const label = `${labelOf(run, hasMultiple, used)} failed`;
    const report = tails.report(run.metadata.uid);
    if (hasErrors(report)) return causeLines(label, message, causesOf({ reason, message }, report));
    const known = Object.hasOwn(reasons, reason) ? reasons[reason as Reason] : undefined;
    return [
      `${label}: ${known === undefined ? reason : `${reason}: ${known.meaning} ${known.advice}`}`,
      ...unquoted(tails.of(run.metadata.uid), message),
    ];
  });
}

/**
 * Explains one failure of a WorkflowRun. If its log has no errors, the last lines of output follow.
 *
 * @param tails the output of the failed steps, by the names of their Runs
 */
export function workflowFailureLines(failure: Failure, tails: Output): string[] {
  const { jobs, titles, matrix, message, log: { runName = "" } = {} } = failure;
  const values = matrixValues(matrix);
  const label = `${[...jobs, ...titles].join("/")}${values && ` (${values})`}`;
  const report = tails.report(runName);
  const causes = causesOf(failure, report);
  const tail = hasErrors(report) ? [] : tails.of(runName);
  const lines = linesWithTail(`${label} failed`, message, causes, tail);
  return lines.some((line) => sudoError.test(line)) ? [...lines, sudoAdvice] : lines;
}

/**
 * Shows the output once and in order. The final message of a stream is listed separately only if the last lines lack
 * it.
 */
function linesWithTail(heading: string, message: string, causes: readonly Cause[], tail: readonly string[]): string[] {
  const unexplained = unquoted(tail, causes.map(({ text }) => text).join("\n"));
  if (unexplained.length === 0 || causes[0]?.label === undefined)
    return [...causeLines(heading, message, causes), ...unexplained];
  const lastLines = unquoted(tail, "");
  const isShown = (line: string): boolean => lastLines.some((last) => last.includes(terminalText(line.trim(), false)));
  const earlier = causes
    .filter(({ text }) => !text.split("\n").every(isShown))
    .map(
      ({ text, label }): Cause => ({ text: `earlier on ${label === "end of stderr" ? "stderr" : "stdout"}: ${text}` }),
    );
  return [...causeLines(heading, message, [exitOf(message), ...earlier]), ...lastLines];
}

const exitOf = (message: string): Cause => ({ text: message.replace(/:\s.*/s, "") });

const hasErrors = (report: LogReport | undefined) => report !== undefined && errorsIn(report).length > 0;

/**
 * The heading states a fact: the first cause or, if that was picked from ordinary output, the exit code in the status
 * message.
 */
function causeLines(heading: string, message: string, causes: readonly Cause[]): string[] {
  const exit: Cause[] = causes[0]?.label === undefined ? [] : [exitOf(message)];
  return [...exit, ...causes].flatMap(({ text, label }, index) => {
    const [first, ...more] = (label === undefined ? text : `${label}: ${text}`).trimEnd().split("\n");
    const lines = [index === 0 ? `${heading}: ${first}` : `  ${first}`, ...more.map((line) => `    ${line}`)];
    return lines.map((line) => terminalText(line, false));
  });
}
