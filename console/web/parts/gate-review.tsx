import { useMemo, useState } from "preact/hooks";
import { lookupName } from "#api/archive/api.ts";
import { imageTypeOf } from "#console/previews.ts";
import { scrollable } from "../browser/scrollable.ts";
import { earlierJobs } from "../model/earlier-jobs.ts";
import type { JobNode } from "../model/job-tree.ts";
import { Artifacts } from "./artifacts.tsx";
import { type StepReportsProps, UnreadReports } from "./step-reports.tsx";
import { artifactsOfJob, StepSummary } from "./step-summary.tsx";

/** The number of images that appear without a click, although no summary shows them. */
const maxPreviewed = 4;

interface Props {
  readonly job: JobNode;
  readonly jobs: readonly JobNode[];
  /** The finished steps of the whole run, and their reports. */
  readonly summaries: StepReportsProps;
  readonly isOpenByDefault: boolean;
  /** Whether the dependencies of the jobs may still be on their way. */
  readonly isLoading: boolean;
}

/** What an approver reviews: the summaries and artifacts of the work before a gate. */
export function GateReview({ job, jobs, summaries, isOpenByDefault, isLoading }: Props) {
  const [choice, setChoice] = useState<boolean>();
  const earlier = useMemo(() => new Set(earlierJobs(job, jobs)), [job]);
  if (isLoading && job.needs === undefined) return null;

  const { reports, links } = summaries;
  const isEarlier = (one: { readonly job: JobNode }) => earlier.has(one.job);
  const steps = summaries.steps.filter(isEarlier);
  const limit = summaries.steps.slice(0, summaries.limit).filter(isEarlier).length;
  const stepSummaries = steps.slice(0, limit).flatMap((finishedStep) => {
    const text = reports(finishedStep.log)?.value?.summary;
    return text === undefined ? [] : [{ ...finishedStep, text }];
  });
  const producers = [...earlier].filter(({ status }) => Object.keys(status.artifacts ?? {}).length > 0);
  const unread = <UnreadReports {...summaries} steps={steps} limit={limit} />;
  if (stepSummaries.length === 0 && producers.length === 0) return unread;

  const hasReports = (producer: JobNode) =>
    steps.slice(0, limit).every((step) => step.job !== producer || reports(step.log) !== undefined);
  const isInSummary = (producer: JobNode, name: string) =>
    stepSummaries.some((one) => one.job === producer && one.text.includes(name));
  const previewed = (ownerJobs: readonly JobNode[]) =>
    ownerJobs
      .filter(hasReports)
      .flatMap((one) => artifactsOfJob(one).filter(({ ref }) => imageTypeOf(ref.name) && !isInSummary(one, ref.name)))
      .slice(0, maxPreviewed)
      .map(({ path }) => path);
  const isOpen = choice ?? isOpenByDefault;
  return (
    <details class="review" open={isOpen} onToggle={({ currentTarget }) => setChoice(currentTarget.open)}>
      <summary>Results of earlier jobs</summary>
      {isOpen && (
        <div class="results" ref={scrollable}>
          {stepSummaries.map(({ job, step, log, text }) => (
            <div key={log.runName}>
              <h3>
                <a href={links.to(job, step)}>
                  {job.label} › {step.title}
                </a>
              </h3>
              <StepSummary job={job} step={step} text={text} />
            </div>
          ))}
          {unread}
          {[...Map.groupBy(producers, ({ owner }) => owner)].map(([owner, ownerJobs]) => (
            <Artifacts
              key={owner.metadata.uid}
              title={`Artifacts of ${jobs.find(({ called }) => called === owner)?.label ?? "earlier jobs"}`}
              resource="workflowruns"
              namespace={owner.metadata.namespace ?? ""}
              name={lookupName(owner)}
              holder={owner}
              artifacts={ownerJobs.flatMap(artifactsOfJob).map(({ path, ref }) => [path, ref] as const)}
              previewed={previewed(ownerJobs)}
            />
          ))}
        </div>
      )}
    </details>
  );
}
