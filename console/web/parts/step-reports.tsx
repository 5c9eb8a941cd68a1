import { useRovingFocus } from "../browser/roving-focus.ts";
import type { Reports, StepLog } from "../live/reports.ts";
import type { JobNode } from "../model/job-tree.ts";
import type { RunLinks } from "../model/run-links.ts";
import type { DisplayStep } from "../model/steps.ts";
import { StepSummary } from "./step-summary.tsx";

export interface FinishedStep {
  readonly job: JobNode;
  readonly step: DisplayStep;
  readonly log: StepLog;
}

export interface StepReportsProps {
  readonly steps: readonly FinishedStep[];
  /** The number of steps at the start of `steps` whose logs are read. */
  readonly limit: number;
  readonly onReadAll: () => void;
  readonly reports: Reports;
  readonly links: RunLinks;
}

const levels = { error: "Error", warning: "Warning", notice: "Notice" } as const;

/** The annotations and summaries of all finished steps. */
export function StepReports(props: StepReportsProps) {
  const { steps, limit, reports, links } = props;
  const roving = useRovingFocus();
  const read = steps.slice(0, limit).map((finishedStep) => {
    const report = reports(finishedStep.log)?.value;
    return { ...finishedStep, report, where: `${finishedStep.job.label} › ${finishedStep.step.title}` };
  });
  const annotations = Object.keys(levels).flatMap((level) =>
    read.flatMap((stepReport) =>
      (stepReport.report?.annotations ?? [])
        .filter((each) => each.level === level)
        .map((each) => ({ ...stepReport, ...each })),
    ),
  );
  const omitted = read.reduce((sum, { report }) => sum + (report?.omitted ?? 0), 0);
  return (
    <>
      {read.map(
        ({ job, step, log, report, where }) =>
          report?.summary !== undefined && (
            <section key={log.runName} class="card" aria-label={`Summary of ${where}`}>
              <h2>Summary</h2>
              <h3>
                <a href={links.to(job, step)}>{where}</a>
              </h3>
              <StepSummary job={job} step={step} text={report.summary} />
            </section>
          ),
      )}
      {annotations.length > 0 && (
        <section class="card annotations" aria-label="Annotations" {...roving}>
          <h2>Annotations</h2>
          {annotations.map(({ job, step, log, where, level, text, line }) => (
            <a key={`${log.runName} ${line}`} class={level} href={links.toLog(job, step, line)}>
              <b>{levels[level]}</b>
              <code>{text}</code>
              <span class="where">{where}</span>
            </a>
          ))}
          {omitted > 0 && <p class="dim">The logs contain {omitted} more.</p>}
        </section>
      )}
      <UnreadReports {...props} />
    </>
  );
}

/** Explains why reports are missing, and offers to read the logs beyond the limit. */
export function UnreadReports({ steps, limit, onReadAll, reports }: Omit<StepReportsProps, "links">) {
  const read = steps.slice(0, limit).map(({ log }) => reports(log));
  const errors = read.flatMap((report) => report?.error ?? []);
  return (
    <>
      {read.includes(undefined) && <p class="dim">Reading annotations and summaries…</p>}
      {errors.length > 0 && (
        <p class="dim">
          Annotations and summaries may be missing, because {errors.length} of the logs could not be read: {errors[0]}
        </p>
      )}
      {steps.length > limit && (
        <p>
          <button type="button" onClick={onReadAll}>
            Read annotations and summaries of the remaining steps ({steps.length - limit})
          </button>
        </p>
      )}
    </>
  );
}
