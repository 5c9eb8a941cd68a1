/** Explains the failures below the tree. Each different error appears once. */
import type { Run } from "#api/kinds/run.ts";
import { exitOf, remarksOf, withoutAgentPaths } from "#api/logs/exit-message.ts";
import type { KubeObject } from "#api/meta.ts";
import { adviceFor } from "#api/status/reason-advice.ts";
import { printable } from "#sdk/text.ts";
import { notableReason } from "#sdk/workflows/condense-tree.ts";
import { describeOthers, groupFailures } from "#sdk/workflows/failure-groups.ts";
import { type Cause, causesOf, type Failure, matrixValues } from "#sdk/workflows/failures.ts";
import { errorsIn, type LogReport } from "#sdk/workflows/log-report.ts";
import { messageLines } from "#sdk/workflows/tree.ts";
import { quotedText } from "../progress/log-line.ts";
import { type Tails, unquoted } from "../progress/tails.ts";

/** The output of the failed steps, by the names of their Runs. */
type Output = Pick<Tails, "of" | "report">;

export interface FailureDetails {
  /** The WorkflowRun or the Run that has failed, with its `kind`. */
  readonly subject: KubeObject;
  readonly tails: Output;
  /** Returns the errors of a Batch's items as indented lines. */
  itemLines(batchName: string): Promise<string[]>;
  hints(failure: Failure): Promise<string[]>;
}

// The error of sudo itself advises changing the container's configuration, which the author of a workflow cannot do.
const sudoError = /"no new privileges" flag is set/;
const sudoAdvice = "  sudo works only in an isolated job, on a Runtime that sets isolatedPods.allowSudo.";

/** The hints and the items of a failure cost requests, so they are read only for this many different errors. */
const maxDetailedGroups = 20;

/** Explains each different error with its step, its decisive lines and its hint. */
export async function failureLines(failures: readonly Failure[], details: FailureDetails): Promise<string[]> {
  const { tails } = details;
  const groups = groupFailures(failures, ({ log }) => log && tails.report(log.runName));

  const paragraphs = groups.map(async (group, index) => {
    const { example, others, earlierLine } = group;
    const lines = workflowFailureLines(example, tails);
    const earlier = quotedText(earlierLine ?? "");
    if (!lines.some((line) => line.includes(earlier))) lines.push(`  earlier: ${earlier}`);
    if (others.length > 0) lines.push(printable(`  ${describeOthers(group)}`));
    if (index >= maxDetailedGroups) return lines;

    const items = example.batchName === undefined ? [] : await details.itemLines(example.batchName);
    const hints = await details.hints(example);
    return [...lines, ...items, ...(hints.length > 0 ? hints : reasonHint(example, details.subject))];
  });

  const lines = (await Promise.all(paragraphs)).flat();
  return lines.filter((line, index) => !line.startsWith("Hint: ") || lines.lastIndexOf(line) === index);
}

/** Describes a standalone Run like a failed step. */
export function failuresOfRun({ metadata: { name }, status }: Run): Failure[] {
  if (status?.phase !== "Failed" && status?.phase !== "Timeout") return [];

  const { reason, message = "", attempt = 1, completionTime } = status;
  const log = { runName: name, attempt };
  return [{ jobs: [name], steps: [], titles: [], matrix: undefined, reason, message, log, completionTime }];
}

/** Advice that names a command is left out, because the summary ends with one next command. */
function reasonHint({ reason, message, log }: Failure, subject: KubeObject): string[] {
  const advice = log && adviceFor(notableReason(reason), subject, message);
  return advice === undefined || advice.includes("krt ") ? [] : [`Hint: ${advice}`];
}

/** Explains one failure. If its log has no errors, the last lines of output follow. */
export function workflowFailureLines(failure: Failure, tails: Output): string[] {
  const { jobs, titles, matrix, reason, message, log: { runName = "" } = {} } = failure;
  const values = matrixValues(matrix);
  const label = `${[...jobs, ...titles].join("/")}${values && ` (${values})`}`;
  // A person's decision is not an error.
  if (reason === "GateStopped")
    return [printable(`${label} was ${message.replace(/^(?!rejected by )/, "rejected: ")}`)];

  const shownReason = message === "" ? undefined : notableReason(reason);
  const heading = printable(`${label} failed${shownReason === undefined ? "" : `: ${shownReason}`}`);

  const report = tails.report(runName);
  const tail = hasErrors(report) ? [] : tails.of(runName).map(withoutAgentPaths);
  const lines = linesWithTail(heading, message, causesOf(failure, report), tail);

  const remarks = quotedText(remarksOf(message) ?? "");
  if (!lines.some((line) => line.includes(remarks))) lines.push(`  ${remarks}`);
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
  const isShown = (line: string): boolean => lastLines.some((last) => last.includes(quotedText(line.trim())));
  const earlier = causes
    .filter(({ text }) => !text.split("\n").every(isShown))
    .map(
      ({ text, label }): Cause => ({ text: `earlier on ${label === "end of stderr" ? "stderr" : "stdout"}: ${text}` }),
    );
  return [...causeLines(heading, message, [exitCause(message), ...earlier]), ...lastLines];
}

const exitCause = (message: string): Cause => ({ text: exitOf(message) ?? message });

const hasErrors = (report: LogReport | undefined) => report !== undefined && errorsIn(report).length > 0;

/**
 * The heading states a fact: the first cause or, if that was picked from ordinary output, the exit code in the status
 * message.
 */
function causeLines(heading: string, message: string, causes: readonly Cause[]): string[] {
  const exit: Cause[] = causes[0]?.label === undefined ? [] : [exitCause(message)];
  return [...exit, ...causes].flatMap(({ text, label }, index) => {
    const visible = text.split("\n").map(quotedText).join("\n");
    const [first, ...more] = messageLines(label === undefined ? visible : `${label}: ${visible}`);
    return [index === 0 ? `${heading}: ${first}` : `  ${first}`, ...more.map((line) => `    ${line}`)];
  });
}
