import { useState } from "preact/hooks";
import { useLocation } from "preact-iso";
import { isFromArchive } from "#api/archive/api.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { isInQueue, queuedMsOf } from "#api/workflows/job-times.ts";
import { isUnconfirmed, wasRejected } from "#api/workflows/phases.ts";
import { describeLostLog } from "#api/workflows/reuse.ts";
import { stepMessage } from "#api/workflows/summary.ts";
import type { Permissions } from "#console/protocol.ts";
import { matrixValues } from "#sdk/workflows/failures.ts";
import { useRovingFocus } from "../browser/roving-focus.ts";
import { useStepRun } from "../live/step-run.ts";
import type { JobNode } from "../model/job-tree.ts";
import { objectPath, runPath } from "../model/paths.ts";
import { jobPhase } from "../model/phases.ts";
import { numberIn, type RunLinks } from "../model/run-links.ts";
import type { DisplayStep } from "../model/steps.ts";
import { span } from "../model/times.ts";
import { rerunVerb, skipVerb } from "../model/verbs.ts";
import { Actions } from "./actions.tsx";
import { FailedItems, type ItemErrorsOf } from "./item-errors.tsx";
import { LogView } from "./log-view.tsx";
import { Phase, PhaseIcon } from "./phase.tsx";
import { OriginLink } from "./reuse.tsx";
import { StepSummary } from "./step-summary.tsx";
import { Duration } from "./time.tsx";
import { Usage } from "./usage.tsx";
import { Outputs } from "./values.tsx";

interface Props {
  readonly run: WorkflowRun;
  readonly job: JobNode;
  /** The job itself, or the top-level job that called its Workflow. */
  readonly top: JobNode;
  readonly step: DisplayStep | undefined;
  readonly summary: string | undefined;
  readonly itemErrors: ItemErrorsOf;
  /** Whether the steps or the called run may still be on their way. */
  readonly isLoading: boolean;
  readonly links: RunLinks;
  readonly permissions: Permissions;
  readonly onAction: () => void;
}

/** One job: the log of one of its steps, the instances of its matrix, or the jobs of the Workflow that it calls. */
export function JobPane({ run, job, top, step, summary, itemErrors, isLoading, links, permissions, onAction }: Props) {
  const { namespace = "" } = run.metadata;
  const { workflowRunName, batchName, outputs, cannotMove, origin } = job.status;
  const waitedMs = isInQueue(job.status) ? 0 : queuedMsOf(job.status, 0);
  const skip = permissions.start && !isLoading ? skipVerb(run, job, top) : undefined;
  const verbs = [skip, rerunVerb(run, job)].filter((verb) => verb !== undefined);
  const stepRun = useStepRun(namespace, step?.runName, isFromArchive(run));
  // The plan includes neither the steps of Actions, nor the steps that a kept job had.
  const script = step?.path === step?.name && origin === undefined ? step?.script : stepRun?.spec.source?.inline;
  const [showsScript, setShowsScript] = useState(false);
  const errors = itemErrors(job.status);
  return (
    <section class="job-pane" aria-label={`Job ${job.path}`}>
      <header>
        <h2>
          {job.label}
          {step !== undefined && ` › ${step.title}`}
        </h2>
        <Phase phase={jobPhase(job, step)} />
        {step?.exitCode !== undefined && step.exitCode !== 0 && <span class="dim">exit code {step.exitCode}</span>}
        <Usage of={stepRun} />
        {waitedMs > 0 && <span class="dim">the job waited {span(waitedMs)} for capacity</span>}
        {step?.gate?.approvedBy !== undefined && <span>approved by {step.gate.approvedBy}</span>}
        {step?.gate?.rejectedBy !== undefined && <span>rejected by {step.gate.rejectedBy}</span>}
        {(step ?? job.status).continued && job.status.phase !== "Skipped" && (
          <span class="dim">tolerated by continue-on-error</span>
        )}
        {step?.runName !== undefined && <a href={objectPath("runs", namespace, step.runName)}>view Run</a>}
        {script !== undefined && (
          <button type="button" aria-expanded={showsScript} onClick={() => setShowsScript(!showsScript)}>
            {showsScript ? "Hide script" : "Show script"}
          </button>
        )}
        {workflowRunName !== undefined && <a href={runPath(namespace, workflowRunName)}>{workflowRunName}</a>}
        {batchName !== undefined && <a href={objectPath("batches", namespace, batchName)}>view Batch</a>}
        {job.kind !== "matrix" && <JobAttempts job={job} step={step} links={links} />}
        {permissions.act && <Actions run={run} verbs={verbs} subject={job.label} onDone={onAction} />}
      </header>
      {origin !== undefined && (
        <p class="notice">
          This result was kept from <OriginLink namespace={namespace} origin={origin} job={job.id.split(".")[0]} />.
        </p>
      )}
      {isInQueue(job.status) && (
        <p class="notice">This job is waiting for a Pod with free capacity. Its timeout is paused.</p>
      )}
      {cannotMove !== undefined && <p class="notice">This job cannot leave its Pod: {cannotMove}</p>}
      {showsScript && script !== undefined && (
        <section class="card script" aria-label="Script">
          <pre>{script}</pre>
        </section>
      )}
      {job.children.length > 0 && <InnerJobs job={job} links={links} />}
      {step !== undefined && <StepLog job={job} step={step} links={links} />}
      {errors && batchName && (
        <FailedItems namespace={namespace} batch={batchName} errors={errors} failed={Number(outputs?.failed)} />
      )}
      {job.children.length === 0 && step === undefined && !errors && (
        <p class="dim empty card">{isLoading ? "Loading…" : whyEmpty(job)}</p>
      )}
      {summary !== undefined && step !== undefined && (
        <section class="card" aria-label="Summary">
          <h3>Summary</h3>
          <StepSummary job={job} step={step} text={summary} />
        </section>
      )}
      <Outputs of={step === undefined ? outputs : step.outputs} />
    </section>
  );
}

const whyLogIsLost = ({ origin }: JobNode["status"]): string | undefined =>
  origin && `There is no log, because ${describeLostLog(origin.name)}.`;

function whyEmpty({ status, latest, needs = [], called }: JobNode): string {
  const { phase, message, workflowRunName, startTime } = status;
  if (status !== latest && startTime !== undefined) return "This attempt ran no steps, or its Runs have been deleted.";
  if (called?.status?.message !== undefined) return called.status.message;
  if (message !== undefined) return message;
  if (workflowRunName !== undefined)
    return whyLogIsLost(status) ?? `The jobs of WorkflowRun ${workflowRunName} are not available.`;
  if (status.batchName !== undefined) return `The items of this job run in Batch ${status.batchName}.`;
  if (phase === "Waiting" && needs.length > 0) return `This job starts after ${needs.join(", ")}.`;
  return "No step of this job has started.";
}

interface Choice {
  readonly number: number;
  readonly phase: string;
  readonly href: string;
}

function AttemptSwitcher({ label, choices, shown }: { label: string; choices: readonly Choice[]; shown: number }) {
  const roving = useRovingFocus();
  if (choices.length < 2) return null;
  return (
    <nav class="attempts" aria-label={`${label}s`} {...roving}>
      <span class="dim">{label}</span>
      {choices.map(({ number, phase, href }) => (
        <a key={number} href={href} {...(number === shown && { "aria-current": "true" as const })}>
          <PhaseIcon phase={phase} /> {number}
        </a>
      ))}
    </nav>
  );
}

function JobAttempts({ job, step, links }: Pick<Props, "job" | "step" | "links">) {
  const { attempts = [], attempt = 1, phase } = job.latest;
  // The step stays selected, unless it belongs to an Action, whose steps have other paths in an earlier attempt.
  const topLevelStep = step?.path === step?.name ? step : undefined;
  const choices = [...attempts, { number: attempt, phase }].map((jobAttempt) => ({
    ...jobAttempt,
    href: links.toAttempt(job, jobAttempt.number, topLevelStep),
  }));
  return <AttemptSwitcher label="Attempt" choices={choices} shown={job.status.attempt ?? 1} />;
}

function StepLog({ job, step, links }: Pick<Props, "job" | "links"> & { readonly step: DisplayStep }) {
  const { query, route } = useLocation();
  const { runName, phase, reason, message, attempt: last = 1 } = step;
  if (runName === undefined || isUnconfirmed(step) || wasRejected(step)) {
    return <p class="dim empty card">{whyNoLog(step, job)}</p>;
  }

  const attempt = Math.min(numberIn(query.try) ?? last, last);
  const choices = Array.from({ length: last }, (_, index) => ({
    number: index + 1,
    phase: index + 1 === last ? phase : "Failed",
    href: links.toLog(job, step, undefined, index + 1),
  }));
  // The page moves on to the next running step, but not while the user is reading this log.
  const pin = () => query.try === undefined && phase === "Running" && route(links.toLog(job, step), true);
  return (
    <>
      <AttemptSwitcher label="Step attempt" choices={choices} shown={attempt} />
      {message !== undefined && reason !== "ExitNonZero" && attempt === last && <p class="notice">{message}</p>}
      <div onFocusIn={pin} onWheel={pin}>
        <LogView
          key={`${runName} ${attempt}`}
          topic={{ namespace: job.owner.metadata.namespace ?? "", name: runName, attempt }}
          line={numberIn(query.line)}
          isLinked={query.try !== undefined}
          failed={phase === "Failed" || attempt < last}
          whyMissing={whyLogIsLost(job.status)}
          onLine={(line) => route(links.toLog(job, step, line, attempt), true)}
        />
      </div>
    </>
  );
}

function whyNoLog(step: DisplayStep, job: JobNode): string {
  const { phase, chart } = step;
  const message = stepMessage(step);
  if (phase === "Suspended") return "This gate is waiting. Its form is at the top of the page.";
  if (message !== undefined) return message;
  if (phase === "Waiting" || job.status.phase === "Skipped") return job.status.message ?? "This step has not started.";
  if (chart === "step-action") return "This step uses an Action. Select one of the Action's steps to see its log.";
  return phase === "Running" ? "This step is starting." : "This step has no log.";
}

/** The instances of a matrix, or the jobs of a called Workflow. */
function InnerJobs({ job, links }: Pick<Props, "job" | "links">) {
  return (
    <nav
      class="inner-jobs"
      aria-label={job.kind === "matrix" ? "Matrix instances" : "Called jobs"}
      {...useRovingFocus()}
    >
      {job.children.map((child) => (
        <a key={child.path} href={links.to(child)}>
          <Phase phase={jobPhase(child)} />
          <span class="name">{matrixValues(child.latest.matrix) || child.title}</span>
          {child.title !== child.id && <small>{child.id}</small>}
          <Duration of={child.status} />
        </a>
      ))}
    </nav>
  );
}
