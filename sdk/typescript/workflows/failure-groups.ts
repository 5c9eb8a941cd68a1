/** Groups the failures of a WorkflowRun by cause. krt and the console show the same groups. */
import { looksLikeError } from "#api/logs/error-finder.ts";
import { exitOf, withoutAgentPaths } from "#api/logs/exit-message.ts";
import { listOf } from "#util/list-of.ts";
import { distinguishingLine, type InstanceError, instanceError, sameErrorAs } from "../error-pattern.ts";
import { type Cause, causesOf, type Failure } from "./failures.ts";
import type { LogReport } from "./log-report.ts";

/** Failures with the same cause. */
export interface FailureGroup {
  /** The failure to show. */
  readonly example: Failure;
  readonly others: readonly Failure[];
  /** An earlier line of output, if the example ends like the example of another group. */
  readonly earlierLine: string | undefined;
}

const maxNamedFailures = 3;

/**
 * Returns the groups in the order of the failures. The errors of the same step in the instances of a matrix may differ
 * in the values of the instances. Other steps must have the same error.
 *
 * @param reportOf returns the report on a failure's log, if the log was read
 */
export function groupFailures(failures: readonly Failure[], reportOf: ReportOf): FailureGroup[] {
  const groups = Map.groupBy(failures, scopeOf)
    .values()
    .flatMap((comparable) => splitByError(comparable, () => undefined))
    .flatMap(({ members }) => splitByLog(members, reportOf))
    .toArray();

  const errors = groups.map(({ error }) => error);
  return groups
    .map(({ members: [example, ...others], error }) => ({
      example,
      others,
      earlierLine: distinguishingLine(error, errors),
    }))
    .sort((a, b) => failures.indexOf(a.example) - failures.indexOf(b.example));
}

interface Group {
  readonly members: [Failure, ...Failure[]];
  readonly error: InstanceError;
  matches(error: InstanceError): boolean;
}

type ReportOf = (failure: Failure) => LogReport | undefined;

function splitByError(failures: readonly Failure[], reportOf: ReportOf): Group[] {
  const groups: Group[] = [];
  for (const failure of failures) {
    const error = errorOf(failure, reportOf(failure));
    const group = groups.find(({ matches }) => matches(error));
    if (group === undefined) groups.push({ members: [failure], error, matches: sameErrorAs(error) });
    else group.members.push(failure);
  }

  return groups;
}

/** Splits failures that have the same status. */
function splitByLog(failures: readonly Failure[], reportOf: ReportOf): Group[] {
  const { read = [], unread = [] } = Object.groupBy(failures, (failure) => (reportOf(failure) ? "read" : "unread"));
  const groups = splitByError(read, reportOf);

  // If the logs add to the status, the logs that were not read could have other errors.
  const statusSuffices = read.every((failure) =>
    decisiveCauses(failure, reportOf(failure)).every(
      ({ label, text }) => label === "end of stderr" || failure.message.includes(text),
    ),
  );
  const [first] = groups;
  if (first === undefined || !statusSuffices) return [...groups, ...splitByError(unread, reportOf)];

  first.members.push(...unread);
  return groups;
}

/** Moves one failure of each cause to the front, so that a reader of only the first logs finds every cause. */
export function examplesFirst(failures: readonly Failure[]): Failure[] {
  const examples = groupFailures(failures, () => undefined).map(({ example }) => example);
  return [...new Set([...examples, ...failures])];
}

/**
 * Names the failures beside the example, such as `2 more failed like this: load.1 and load.2`.
 *
 * @param jobLabel returns the name that users see for a path of job IDs
 */
export function describeOthers({ example, others }: FailureGroup, jobLabel = (path: string): string => path): string {
  const nameOf = ({ jobs, titles }: Failure): string =>
    [jobLabel(jobs.join("/")), ...(titles.join() === example.titles.join() ? [] : titles)].join("/");
  return `${others.length} more failed like this: ${listOf(others.map(nameOf), maxNamedFailures)}`;
}

const instanceIndex = /\.(\d+)$/;
const isInstance = ({ jobs }: Failure): boolean => jobs.some((id) => instanceIndex.test(id));

/** Only failures with the same scope are compared. */
function scopeOf(failure: Failure): string {
  const { jobs, steps, reason, message, batchName } = failure;
  const step = isInstance(failure) ? [jobs.map((id) => id.replace(instanceIndex, "")), steps] : [];
  return JSON.stringify([reason, batchName, exitOf(message), step]);
}

function errorOf(failure: Failure, report: LogReport | undefined): InstanceError {
  const { jobs, matrix, message, log } = failure;
  const text = decisiveCauses(failure, report).map((cause) => cause.text);
  const exit = exitOf(message);
  const output = exit === undefined ? "" : withoutAgentPaths(message.slice(`${exit}: `.length));
  const indexes = jobs.map((id) => instanceIndex.exec(id)?.[1]);
  return instanceError(text.join("\n"), output, isInstance(failure) ? { matrix, indexes, run: log?.runName } : {});
}

function decisiveCauses(failure: Failure, report: LogReport | undefined): Cause[] {
  const causes = causesOf(failure, report);
  const endsWithError = looksLikeError(causes[0].text);
  return causes.filter((cause) => !(endsWithError && isProgress(cause)));
}

/** After an error on standard error, the end of standard output usually shows only how far the program got. */
const isProgress = ({ label, text }: Cause): boolean => label === "end of stdout" && !looksLikeError(text);
