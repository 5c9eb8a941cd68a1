import { useMemo, useState } from "preact/hooks";
import { useLocation } from "preact-iso";
import { isFromArchive, lookupName } from "#api/archive/api.ts";
import { timelineOf } from "#api/history/timeline.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { hasEnded } from "#api/workflows/phases.ts";
import { shownJobs } from "#api/workflows/shown-jobs.ts";
import { examplesFirst } from "#sdk/workflows/failure-groups.ts";
import { failuresOf } from "#sdk/workflows/failures.ts";
import { type LiveFamily, useFamily } from "../live/family.ts";
import { usePermissions } from "../live/permissions.ts";
import { useReports } from "../live/reports.ts";
import { activityOf, movesOf } from "../model/activity.ts";
import { jobsOf, layOutJobs } from "../model/job-graph.ts";
import { flatten, type JobNode, jobTree, planKey } from "../model/job-tree.ts";
import { runPath, withQuery } from "../model/paths.ts";
import { linksOf, pinsIn } from "../model/run-links.ts";
import { chosenStep, type DisplayStep } from "../model/steps.ts";
import { Activity } from "../parts/activity.tsx";
import { Artifacts } from "../parts/artifacts.tsx";
import { Continuation } from "../parts/continuation.tsx";
import { DetailTabs } from "../parts/detail-tabs.tsx";
import { ArchiveError, ErrorMessage } from "../parts/error-message.tsx";
import { FailedStepArtifacts } from "../parts/failed-step-artifacts.tsx";
import { Failures } from "../parts/failures.tsx";
import { Gates } from "../parts/gate.tsx";
import { useItemErrors } from "../parts/item-errors.tsx";
import { JobGraph } from "../parts/job-graph.tsx";
import { JobList } from "../parts/job-list.tsx";
import { JobPane } from "../parts/job-pane.tsx";
import { ObjectPage } from "../parts/object-page.tsx";
import { RetryLink } from "../parts/retry-link.tsx";
import { OutdatedResults, ReusePlan } from "../parts/reuse.tsx";
import { RunHead } from "../parts/run-head.tsx";
import type { StatechartProps } from "../parts/statechart.tsx";
import { type FinishedStep, StepReports } from "../parts/step-reports.tsx";
import { Timeline } from "../parts/timeline.tsx";
import { Outputs } from "../parts/values.tsx";

interface WorkflowRunPageProps {
  readonly namespace: string;
  readonly name: string;
  readonly job?: string;
  readonly step?: string;
}

/** One WorkflowRun, live: its failures and waiting gates, followed by an overview or by one of its jobs. */
export function WorkflowRunPage(props: WorkflowRunPageProps) {
  const { namespace, name } = props;
  return (
    <ObjectPage<WorkflowRun> resource="workflowruns" namespace={namespace} name={name}>
      {(run) => <RunDetails key={run.metadata.uid} run={run} {...props} />}
    </ObjectPage>
  );
}

/** The number of logs that the page has the server read without asking the user. */
const maxLogsRead = 100;

function RunDetails({
  run,
  namespace,
  name,
  job: jobPath,
  step: stepPath,
}: WorkflowRunPageProps & { readonly run: WorkflowRun }) {
  const { query, url, route } = useLocation();
  const permissions = usePermissions(namespace);
  const family = useFamily(run, query.attempt === undefined ? undefined : jobPath?.split("/").at(-1));
  const links = linksOf(run, name);
  const latest = useMemo(() => jobTree(run, family), [family]);
  const displayed = useMemo(
    () => (query.attempt === undefined ? latest : jobTree(run, family, pinsIn(jobPath, query.attempt))),
    [latest, jobPath, query.attempt],
  );
  const jobs = flatten(latest);
  const job = selectedJob(displayed, jobPath, query.view);
  const step =
    job?.steps.find(({ runName }) => runName !== undefined && runName === query.run) ??
    chosenStep(job?.steps ?? [], stepPath);

  // Without the called runs, their failures would show the nested messages of the calling jobs for a moment.
  const failures = useMemo(
    () => failuresOf(run, family.called).filter(({ steps }) => steps.length > 0 || family.isLoaded),
    [family],
  );
  const [limit, setLimit] = useState(maxLogsRead);
  const readAll = () => setLimit(Number.POSITIVE_INFINITY);
  const finished = finishedSteps(job === undefined ? jobs : [job]).filter(
    (one) => job === undefined || one.step === step,
  );
  const hasGates = jobs.some(({ steps }) => steps.some(({ phase }) => phase === "Suspended"));
  const beforeGates = hasGates ? finishedSteps(jobs) : [];
  const failuresToRead = useMemo(() => examplesFirst(failures), [failures]);
  const logs = [failuresToRead, finished, beforeGates].flatMap((list) =>
    list.slice(0, limit).flatMap(({ log }) => log ?? []),
  );
  const reports = useReports(namespace, logs);
  const itemErrors = useItemErrors(
    namespace,
    (job ? [job, ...jobs] : jobs).map(({ status }) => status),
  );

  const isWholeRun = job === undefined || jobPath === undefined;
  const { reason, suspended, restoredFrom } = run.status ?? {};
  const isFailureListed = reason === "JobFailed" && (failures.length > 0 || !family.isLoaded);
  const urlIn = (otherRun: string) => url.replace(runPath(namespace, name), runPath(namespace, otherRun));
  // A Retry brings an archived run back under its name, but with a new UID.
  const showLatestAttempt = () =>
    route(
      withQuery(urlIn(run.metadata.name), { attempt: undefined, try: undefined, run: undefined, line: undefined }),
      true,
    );
  const [revisits, setRevisits] = useState(0);
  const navigate = (href: string) => {
    // A link to the line that is already selected opens the log again, so that the line comes back into view.
    if (href === url && query.line !== undefined) setRevisits(revisits + 1);
    if (href === url) return;

    // The router scrolls to the top whenever it pushes a new path itself.
    history.pushState(null, "", href);
    route(href, true);
  };

  return (
    <div class="run-page" onClickCapture={(event) => interceptLink(event, runPath(namespace, name), navigate)}>
      <RunHead
        run={run}
        called={[...family.called.values()]}
        inputs={family.inputs}
        permissions={permissions}
        isExplained={isFailureListed || (hasGates && suspended !== true)}
        onAction={showLatestAttempt}
      />
      {family.error !== undefined && <ErrorMessage error={family.error} />}
      <ArchiveError error={family.archiveError} />
      {run.status?.jobDetails !== undefined && (
        <p class="notice bad" role="alert">
          This page shows only a summary of the jobs, because a ControllerRevision with their details was deleted.
        </p>
      )}
      {isFromArchive(run) && <RetryLink run={run} />}
      {restoredFrom !== undefined && job?.isEarlier && (
        <p class="notice">
          This run was retried from the archive. The logs of the attempts before that Retry are in{" "}
          <a href={urlIn(restoredFrom.uid)}>the archived run</a>.
        </p>
      )}
      <Continuation run={run} />
      <OutdatedResults run={run} />
      <Gates
        jobs={jobs}
        inputs={family.inputs}
        summaries={{ steps: beforeGates, limit, onReadAll: readAll, reports, links }}
        mayAct={permissions.act}
        isLoading={!family.isLoaded}
      />
      <Failures failures={failures} jobs={jobs} reports={reports} itemErrors={itemErrors} links={links} />
      <div class="run-body">
        <JobList jobs={displayed} selected={job} step={step} links={links} />
        {job !== undefined ? (
          <JobPane
            key={revisits}
            run={run}
            job={job}
            top={jobs.find(({ path }) => path === job.path.split("/")[0]) ?? job}
            step={step}
            summary={reports(finished[0]?.log)?.value?.summary}
            itemErrors={itemErrors}
            isLoading={!family.isLoaded || family.stepRuns === undefined}
            links={links}
            permissions={permissions}
            onAction={showLatestAttempt}
          />
        ) : (
          <div class="overview-pane">
            {jobPath !== undefined && family.isLoaded && <p class="notice">This run has no job "{jobPath}".</p>}
            <ReusePlan run={run} />
            <Graph run={run} name={name} family={family} />
            <Timeline run={run} jobs={latest} links={links} />
            <StepReports steps={finished} limit={limit} onReadAll={readAll} reports={reports} links={links} />
          </div>
        )}
      </div>
      {isWholeRun && <Activity title="Activity" entries={activityOf(run, jobs)} />}
      {isWholeRun && <Outputs of={run.status?.outputs} />}
      {!isWholeRun && <Activity title="Moves" entries={movesOf(job.status).reverse()} />}
      <FailedStepArtifacts namespace={namespace} steps={finishedSteps(isWholeRun ? jobs : [job])} limit={limit} />
      <Artifacts resource="workflowruns" namespace={namespace} name={name} holder={run} artifacts={artifactsOf(run)} />
      {jobs.map(
        ({ path, label, called }) =>
          called && (
            <Artifacts
              key={path}
              title={`Artifacts of ${label} (Workflow ${planKey(called)})`}
              resource="workflowruns"
              namespace={namespace}
              name={lookupName(called)}
              holder={called}
              artifacts={artifactsOf(called)}
            />
          ),
      )}
      <DetailTabs
        resource="workflowruns"
        namespace={namespace}
        name={name}
        version={run.metadata.resourceVersion}
        statecharts={statechartsOf(run, job, step)}
        commands={[
          `krt workflow watch ${name} -n ${namespace}`,
          `krt logs workflowrun/${name} -n ${namespace} --follow`,
          `kubectl get ${isFromArchive(run) ? "archived" : ""}workflowrun ${name} -n ${namespace} -o yaml`,
        ]}
      />
    </div>
  );
}

/** Returns the job that the URL names. A run with only one job opens at that job, because its overview adds little. */
function selectedJob(
  tree: readonly JobNode[],
  path: string | undefined,
  view: string | undefined,
): JobNode | undefined {
  const allJobs = flatten(tree);
  // The jobs of a called Workflow disappear when the calling job is skipped.
  const isSkippedCaller = (job: JobNode) => job.status.phase === "Skipped" && path?.startsWith(`${job.path}/`);
  if (path !== undefined) return allJobs.find((job) => job.path === path) ?? allJobs.find(isSkippedCaller);
  return allJobs.length === 1 && view !== "overview" ? allJobs[0] : undefined;
}

const artifactsOf = ({ status }: WorkflowRun) =>
  Object.entries(status?.jobs ?? {}).flatMap(([id, { artifacts = {} }]) =>
    Object.entries(artifacts).map(([artifact, ref]) => [`${id}/${artifact}`, ref] as const),
  );

const finishedSteps = (jobs: readonly JobNode[]): FinishedStep[] =>
  jobs.flatMap((job) =>
    job.steps.flatMap((step) => {
      const { runName, attempt = 1, phase, startTime } = step;
      const hasLog = runName !== undefined && startTime !== undefined && hasEnded(phase);
      return hasLog ? [{ job, step, log: { runName, attempt } }] : [];
    }),
  );

/** Takes clicks on links inside the run away from the router. */
function interceptLink(event: MouseEvent, base: string, navigate: (href: string) => void): void {
  const href = (event.target as Element).closest("a")?.getAttribute("href") ?? "";
  const isInside = href.startsWith(`${base}/`) || href.startsWith(`${base}?`);
  if (!isInside || event.ctrlKey || event.metaKey || event.shiftKey || event.altKey) return;

  event.preventDefault();
  event.stopPropagation();
  navigate(href);
}

function Graph({
  run,
  name,
  family,
}: {
  readonly run: WorkflowRun;
  readonly name: string;
  readonly family: LiveFamily;
}) {
  const { namespace = "" } = run.metadata;
  const planned = family.plans.get(planKey(run)) ?? [];
  const graph = useMemo(() => layOutJobs(jobsOf(planned, shownJobs(run.status)), planned), [family]);
  // Without the plan the jobs would appear in other positions for a moment.
  if (graph.jobs.length === 0 || (planned.length === 0 && !family.isLoaded)) return null;
  return <JobGraph graph={graph} selected={undefined} href={(id) => runPath(namespace, name, id)} />;
}

const jobStatecharts = { steps: "job", matrix: "job-matrix", workflow: "job-workflow" } as const;

function statechartsOf(run: WorkflowRun, job?: JobNode, step?: DisplayStep): [string, StatechartProps][] {
  const timeline = timelineOf("WorkflowRun", run);
  const statecharts: [string, StatechartProps][] = [
    ["workflow run", { chart: "workflow-run", state: run.status?.phase ?? "Pending", timeline }],
  ];
  if (job !== undefined)
    statecharts.push([`job ${job.id}`, { chart: jobStatecharts[job.kind], state: job.status.phase }]);
  if (step !== undefined) statecharts.push([`step ${step.path}`, { chart: step.chart, state: step.phase }]);
  return statecharts;
}
