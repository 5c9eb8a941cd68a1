import { describeOthers, groupFailures } from "#sdk/workflows/failure-groups.ts";
import { causesOf, type Failure } from "#sdk/workflows/failures.ts";
import { useRovingFocus } from "../browser/roving-focus.ts";
import type { Reports } from "../live/reports.ts";
import type { JobNode } from "../model/job-tree.ts";
import type { RunLinks } from "../model/run-links.ts";
import { type ItemErrorsOf, itemCount } from "./item-errors.tsx";
import { PhaseIcon } from "./phase.tsx";

interface Props {
  readonly failures: readonly Failure[];
  readonly jobs: readonly JobNode[];
  readonly reports: Reports;
  readonly itemErrors: ItemErrorsOf;
  readonly links: RunLinks;
}

/** The number of annotations for each failure. The overview lists the others. */
const maxCauses = 3;

/** Lists each different failure with its error messages. Each message links to its line in the log. */
export function Failures({ failures, jobs, reports, itemErrors, links }: Props) {
  const roving = useRovingFocus();
  if (failures.length === 0) return null;

  const labels = new Map(jobs.map(({ path, label }) => [path, label]));
  const jobLabel = (path: string): string => labels.get(path) ?? path;
  return (
    <section class="failures" aria-label="Failures" {...roving}>
      <ul>
        {groupFailures(failures, ({ log }) => reports(log)?.value).map((group) => {
          const { example: failure, others, earlierLine } = group;
          const job = jobs.find(({ path }) => path === failure.jobs.join("/"));
          if (job === undefined) return null;

          const step = job.steps.find(({ path }) => path === failure.steps.join("/"));
          const causes = causesOf(failure, reports(failure.log)?.value);
          const visibleCauses = causes.filter(({ label }, index) => index < maxCauses || label !== undefined);
          const hidden = causes.length - visibleCauses.length;
          const groups = itemErrors(job.status)?.value?.groups.slice(0, maxCauses) ?? [];
          const visibleFailures = [
            ...groups.map(({ message, count }) => ({ text: message, line: undefined, label: itemCount(count) })),
            ...visibleCauses,
            ...(earlierLine === undefined ? [] : [{ text: earlierLine, line: undefined, label: "earlier" }]),
          ];
          return (
            <li key={`${job.path} ${step?.path}`}>
              {visibleFailures.map(({ text, line, label }, index) => (
                <a
                  key={index}
                  href={step && failure.log ? links.toLog(job, step, line) : links.to(job, step)}
                  title={text}
                >
                  {index === 0 && <PhaseIcon phase="Failed" silent />}
                  {label && <span class="origin">{label}</span>}
                  <code>{text}</code>
                  {index === 0 && <span class="where">{step ? `${job.label} › ${step.title}` : job.label}</span>}
                  {index === maxCauses - 1 && hidden > 0 && <span class="where">and {hidden} more in the log</span>}
                </a>
              ))}
              {others.length > 0 && <p>{describeOthers(group, jobLabel)}</p>}
            </li>
          );
        })}
      </ul>
    </section>
  );
}
